package kernel

import (
	"errors"
	"fmt"

	"github.com/cilium/ebpf"
)

// ErrBusy is returned when another rule is active on the target.
var ErrBusy = errors.New("another rule is active on the target")

// PutUint64 writes one entry of an array map and reads it back.
func PutUint64(m *ebpf.Map, index uint32, value uint64) error {
	if err := m.Put(index, value); err != nil {
		return err
	}
	var got uint64
	if err := m.Lookup(index, &got); err != nil {
		return fmt.Errorf("read back: %w", err)
	}
	if got != value {
		return fmt.Errorf("read back: wrote %d, found %d", value, got)
	}
	return nil
}
