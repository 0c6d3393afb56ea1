package kernel

import (
	"errors"
	"fmt"

	"github.com/cilium/ebpf"
	"golang.org/x/sys/unix"
)

// ErrMapFull is the kernel's error for a full hash map.
const ErrMapFull = unix.E2BIG

// Contents reads a whole map, as Each does.
func Contents[K comparable, V any](m *ebpf.Map) (map[K]V, error) {
	all := map[K]V{}
	err := Each(m, func(k K, v *V) { all[k] = *v })
	return all, err
}

// BatchSize is how many map entries one system call reads. It must exceed the size of any hash bucket.
const BatchSize = 128

// Each calls f for every entry of a hash map. f may delete the entry, and must not keep the value. Entries that
// are added or deleted concurrently may be missed.
func Each[K comparable, V any](m *ebpf.Map, f func(K, *V)) error {
	size := min(BatchSize, m.MaxEntries())
	keys := make([]K, size)
	values := make([]V, size)
	var cursor ebpf.MapBatchCursor
	for {
		n, err := m.BatchLookup(&cursor, keys, values, nil)
		if errors.Is(err, ebpf.ErrNotSupported) {
			return eachByKey(m, f)
		}

		last := errors.Is(err, ebpf.ErrKeyNotExist)
		if err != nil && !last {
			return fmt.Errorf("read %s: %w", m, err)
		}

		for i := range n {
			f(keys[i], &values[i])
		}
		if last {
			return nil
		}
	}
}

// eachByKey implements Each before Linux 5.6, with two system calls per entry. Deleting the current key would
// restart the iteration, so f is called afterward.
func eachByKey[K comparable, V any](m *ebpf.Map, f func(K, *V)) error {
	all := map[K]V{}
	var k K
	var v V
	it := m.Iterate()
	for it.Next(&k, &v) {
		all[k] = v
	}
	if err := it.Err(); err != nil && !errors.Is(err, ebpf.ErrIterationAborted) {
		return fmt.Errorf("read %s: %w", m, err)
	}

	for k, v := range all {
		f(k, &v)
	}
	return nil
}

// DeleteFunc deletes the entries for which gone returns true.
func DeleteFunc[K comparable, V any](m *ebpf.Map, gone func(K, *V) bool) error {
	var errs []error
	err := Each(m, func(k K, v *V) {
		if !gone(k, v) {
			return
		}
		if err := m.Delete(new(k)); err != nil && !errors.Is(err, ebpf.ErrKeyNotExist) {
			errs = append(errs, fmt.Errorf("delete from %s: %w", m, err))
		}
	})
	return errors.Join(append(errs, err)...)
}

// Take reads and deletes an entry, if it exists. That is atomic from Linux 5.14 on, so that no count is lost.
func Take[K, V any](m *ebpf.Map, key *K, value *V) error {
	err := m.LookupAndDelete(key, value)
	if errors.Is(err, ebpf.ErrNotSupported) || errors.Is(err, unix.EINVAL) { // the latter before Linux 4.20
		if err = m.Lookup(key, value); err == nil {
			err = m.Delete(key)
		}
	}
	if errors.Is(err, ebpf.ErrKeyNotExist) {
		return nil
	}
	return err
}

// Sum adds up counters, such as the values of a per-CPU map.
func Sum(counts []uint64) uint64 {
	var sum uint64
	for _, n := range counts {
		sum += n
	}
	return sum
}
