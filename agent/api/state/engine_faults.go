package state

import "slices"

// The lists below name only faults that can do lasting harm: those that fail a server's own system calls, or kill it.
// A fault is listed for an engine if a test on a real server shows that it recovers by itself and keeps its data.
var (
	// kills are tested by TestRecoveryFromKills in cmd/test/scenarios, on servers with persistence.
	kills = []string{"process-kill", "container-kill"}
	// crashSuiteFaults are tested by cmd/test/vm/crash. It applies fileFaults only to temporary files.
	crashSuiteFaults = []string{"disk-fill", "disk-read-only", "descriptor-exhaustion", "thread-limit"}
	fileFaults       = []string{"io-error", "disk-full", "file-missing", "file-denied", "file-locked"}
)

// See event_listener.rs in TiKV's engine_rocks, and sst_recovery.rs in engine_rocks_helper.
const tikvDamage = "it treats a table file that it cannot read or write as damaged, " +
	"and after the third it refuses to start until the store is replaced"

var tikvDamagingFaults = map[string]string{
	"io-error": tikvDamage, "file-missing": tikvDamage, "file-denied": tikvDamage, "disk-read-only": tikvDamage,
	"descriptor-exhaustion": tikvDamage,
}

func (d EngineDescription) recoveringFrom(faults ...[]string) EngineDescription {
	d.RecoversFrom = slices.Concat(faults...)
	return d
}

func (d EngineDescription) onTemporaryFiles(faults []string) EngineDescription {
	d.RecoversOnTemporaryFiles = faults
	return d
}

func (d EngineDescription) optionallyPersistent() EngineDescription {
	d.OptionalPersistence = true
	return d
}
