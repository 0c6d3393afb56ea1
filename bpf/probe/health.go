package probe

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/cilium/ebpf"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

// Health describes the probe itself.
type Health struct {
	// Events counts the events that ReadEvents has received, by kind.
	Events map[string]uint64
	// Maps has the usage of the maps that can fill up. The capacity of one with reserves is the number of entries
	// at which a server first gets no more.
	Maps map[string]Fill
	// RunTime is the time spent in each program since it was loaded, while the
	// kernel measures it (sysctl kernel.bpf_stats_enabled, or MeasureRunTime); else it
	// is empty.
	RunTime map[string]time.Duration
}

// Fill is the usage of a map.
type Fill struct{ Entries, Capacity int }

// MeasureRunTime enables run time statistics for all BPF programs on the machine until the result is closed. That
// adds some tens of nanoseconds to each run.
func MeasureRunTime() (io.Closer, error) {
	c, err := ebpf.EnableStats(unix.BPF_STATS_RUN_TIME)
	if err != nil {
		return nil, fmt.Errorf("measure the run time of programs: %w", err)
	}
	return c, nil
}

// Health reads the probe's health.
func (s *Statements) Health() (Health, error) {
	h := Health{Events: map[string]uint64{}, Maps: map[string]Fill{}, RunTime: map[string]time.Duration{}}
	for number, name := range eventKinds() {
		if name != "" {
			h.Events[name] = s.events[number].Load()
		}
	}

	digests := 0
	s.mu.RLock()
	for _, server := range s.servers {
		digests += len(server.digests) + len(kernelDigests())
	}

	histograms := len(queryCoreServerTraffic{}.Used)
	h.Maps["operations"] = Fill{len(s.servers) * histograms, MaxInstances * histograms}
	s.mu.RUnlock()
	transactions := 0
	errorCodes := 0
	if err := errors.Join(
		s.refreshUse(),
		kernel.Each(s.coll.Maps["transactions"], func(queryCoreDigestKey, *queryCoreDistribution) { transactions++ }),
		kernel.Each(s.coll.Maps["errors"], func(queryCoreErrorKey, *uint64) { errorCodes++ }),
	); err != nil {
		return Health{}, err
	}

	for name, n := range map[string]int{"digests": digests, "transactions": transactions, "errors": errorCodes} {
		h.Maps[name] = Fill{n, int(s.coll.Maps[name].MaxEntries())}
	}

	for _, t := range []sharedTable{tableConnections, tablePrepared, tablePIDs} {
		h.Maps[t.String()] = s.fill(t)
	}
	if err := errors.Join(
		kernel.RunTimes(h.RunTime, "", s.coll), kernel.RunTimes(h.RunTime, "waits/", s.waits.coll),
		kernel.RunTimes(h.RunTime, "outcomes/", s.outcomes.coll), s.tls.runTimes(h.RunTime),
	); err != nil {
		return Health{}, err
	}
	return h, nil
}
