package injector

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/chaos"
)

// checkChecksums checks that the target has data checksums, if the fault kind requires them. It can block on
// the instance's volume, so the caller must hold no lock.
func (ma *Manager) checkChecksums(spec chaos.Spec, podUID string) checksumResult {
	kind, err := chaos.Find(spec.Kind)
	if err != nil || !needsChecksums(kind) {
		return checksumResult{}
	}
	_, in, err := ma.snapshots.Target(spec.Instance, podUID)
	if err != nil {
		return checksumResult{} // plan reports this error
	}
	return checksumResult{in.MainPID, ma.inspector.checksums(&in.Instance)}
}

// checksums returns an error if an instance cannot detect a corrupted page, or if that is unknown. It
// checks only PostgreSQL, the only engine whose data checksums have long been disabled by default.
func (ins *Inspector) checksums(in *state.Instance) error {
	if in.Engine.Wire() != state.WirePostgreSQL {
		return nil
	}
	control, err := ins.host.ReadFile(in.MainPID, path.Join(in.DataDir, "global/pg_control"), controlSize)
	if err == nil && len(control) < controlSize {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return fmt.Errorf("read pg_control: %w", err)
	}
	return checkDataChecksums(control)
}

// checksumResult is the result of checkChecksums for one server process.
type checksumResult struct {
	pid int
	err error
}

// needsChecksums reports whether a fault kind corrupts reads, which the server might write back to disk.
func needsChecksums(kind chaos.Kind) bool { return kind.Family == chaos.IO && kind.Damage != "" }

// of returns the result of the check, or an error if the server has restarted since.
func (c checksumResult) of(kind chaos.Kind, in *state.Instance) error {
	if needsChecksums(kind) && c.pid != in.MainPID {
		return errors.New("the server has just started: retry in a few seconds")
	}
	return c.err
}

// controlSize is PG_CONTROL_MAX_SAFE_SIZE. PostgreSQL keeps the contents of pg_control within this size
// so that writes are atomic.
const controlSize = 512

// checksumVersionOffset maps each pg_control version to the distance in bytes from data_checksum_version to the
// final CRC. Between them are a nonce and, since PostgreSQL 18, the char signedness flag
// (src/include/catalog/pg_control.h).
var checksumVersionOffset = map[uint32]int{1002: 36, 1100: 36, 1201: 36, 1300: 36, 1700: 36, 1800: 40}

// checkDataChecksums returns an error unless pg_control shows that data checksums are enabled. The offset of the
// file's CRC depends on the version, so it tries each offset until the CRC matches.
func checkDataChecksums(control []byte) error {
	version := binary.NativeEndian.Uint32(control[8:])
	before, known := checksumVersionOffset[version]
	if !known {
		return fmt.Errorf("cannot read the data checksum setting from pg_control version %d", version)
	}

	for end := 64; end+4 <= len(control); end += 4 {
		if crc32.Checksum(control[:end], castagnoli) != binary.NativeEndian.Uint32(control[end:]) {
			continue
		}
		switch sums := binary.NativeEndian.Uint32(control[end-before:]); sums {
		case 0:
			return errors.New("data checksums are disabled: enable them with pg_checksums, or use io-error")
		case 1: // PG_DATA_CHECKSUM_VERSION of src/include/storage/bufpage.h
			return nil
		default:
			return fmt.Errorf("data checksum version %d is unknown", sums)
		}
	}
	return errors.New("pg_control is being written or is corrupted: retry, and run pg_controldata if the error persists")
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)
