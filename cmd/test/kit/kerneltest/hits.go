package kerneltest

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"

	"github.com/cilium/ebpf"
)

// This file reads from the kernel how often faults took hold, whoever began them and
// whether or not that process still lives: of an agent that is killed, its own word is no proof.

// HitsOf is what faults take hold of, and the map in which that is counted.
type HitsOf string

// See netfault.bpf.c and iofault.bpf.c.
const (
	Packets HitsOf = "net_hits"
	Files   HitsOf = "io_rules"
)

// HitCounter counts what the faults that were in force at Open take hold of.
type HitCounter struct {
	of   HitsOf
	maps []*ebpf.Map
}

// OpenHitCounter finds the counters that are in the kernel now. The caller closes them.
func OpenHitCounter(of HitsOf) (*HitCounter, error) {
	c := &HitCounter{of: of}
	for id := ebpf.MapID(0); ; {
		var err error

		id, err = ebpf.MapGetNextID(id)
		if errors.Is(err, os.ErrNotExist) {
			break
		} else if err != nil {
			return nil, errors.Join(fmt.Errorf("list maps: %w", err), c.Close())
		}

		m, err := ebpf.NewMapFromID(id)
		if errors.Is(err, os.ErrNotExist) {
			continue // it has gone since
		}
		if err != nil {
			return nil, errors.Join(fmt.Errorf("open map %d: %w", id, err), c.Close())
		}
		if info, err := m.Info(); err != nil || info.Name != string(of) {
			_ = m.Close() // somebody else's
			continue
		}
		c.maps = append(c.maps, m)
	}
	if len(c.maps) == 0 {
		return nil, fmt.Errorf("no fault has a map %s", of)
	}
	return c, nil
}

// Now returns the sum. It falls when a fault of files is taken back.
func (c *HitCounter) Now() (sum uint64, err error) {
	for _, m := range c.maps {
		n, merr := c.read(m)
		sum = sum + n
		err = errors.Join(err, merr)
	}
	return sum, err
}

func (c *HitCounter) read(m *ebpf.Map) (sum uint64, err error) {
	if c.of == Packets {
		var processors []uint64
		if err := m.Lookup(uint32(0), &processors); err != nil {
			return 0, fmt.Errorf("read %s: %w", c.of, err)
		}
		for _, n := range processors {
			sum += n
		}
		return sum, nil
	}

	var key [16]byte
	var rule [40]byte // the deadline, then the hits
	rules := m.Iterate()
	for rules.Next(&key, &rule) {
		sum += binary.NativeEndian.Uint64(rule[8:])
	}
	if err := rules.Err(); err != nil {
		return 0, fmt.Errorf("read %s: %w", c.of, err)
	}
	return sum, nil
}

// Close lets go of the counters. One of nothing has none.
func (c *HitCounter) Close() error {
	if c == nil {
		return nil
	}
	var errs []error
	for _, m := range c.maps {
		errs = append(errs, m.Close())
	}
	return errors.Join(errs...)
}
