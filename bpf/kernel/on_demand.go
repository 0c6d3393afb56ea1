package kernel

import (
	"errors"
	"fmt"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/btf"
	"golang.org/x/sys/unix"
)

// AllocatesOnDemand reports whether tracing programs can safely use a hash map with BPF_F_NO_PREALLOC. That takes
// the allocator of Linux 6.1 (kernel/bpf/memalloc.c).
func AllocatesOnDemand() bool {
	var allocator *btf.Struct
	types, err := Types().Kernel()
	return err == nil && types.TypeByName("bpf_mem_alloc", &allocator) == nil
}

// Create adds an entry to a map, unless it exists.
//
// The allocator of a map with BPF_F_NO_PREALLOC never reclaims memory, so it fails when page cache fills the
// cgroup's limit. Create then causes reclaim and retries.
func Create(m *ebpf.Map, key, value any) error {
	const retries = 4
	err := m.Update(key, value, ebpf.UpdateNoExist)
	for i := 0; i < retries && errors.Is(err, unix.ENOMEM); i++ {
		if err := reclaim(); err != nil {
			return err
		}
		err = m.Update(key, value, ebpf.UpdateNoExist)
	}
	if errors.Is(err, ebpf.ErrKeyExist) {
		return nil
	}
	return err
}

// reclaim frees memory in the caller's cgroup by allocating and releasing it.
func reclaim() error {
	const (
		size  = 1 << 20
		flags = unix.MAP_PRIVATE | unix.MAP_ANONYMOUS | unix.MAP_POPULATE
	)
	memory, err := unix.Mmap(-1, 0, size, unix.PROT_READ|unix.PROT_WRITE, flags)
	if err != nil {
		return fmt.Errorf("reclaim memory: %w", err)
	}
	return unix.Munmap(memory)
}
