// Package runqueue measures which cgroups run while the threads of others wait for the same CPU. It samples with a
// timer, so its cost does not depend on the rate of context switches. It needs Linux 5.10 with BTF.
package runqueue

import (
	"errors"
	"fmt"
	"slices"
	"time"
	"unsafe"

	"github.com/cilium/ebpf/rlimit"
	"golang.org/x/sys/unix"
)

//go:generate go tool bpf2go -target bpfel -no-global-types sampler sampler.bpf.c -- -O2 -g -Wall -Wextra -Werror -idirafter /usr/include/x86_64-linux-gnu -idirafter /usr/include/aarch64-linux-gnu

// period is out of step with the scheduler's tick and with CPU quotas.
const period = time.Second / 97

// Pair holds the inode numbers of two cgroups of the cpu controller. Running is 0 outside all known cgroups.
type Pair struct{ Waiting, Running uint64 }

// Sampler is not safe for concurrent use.
type Sampler struct {
	objects samplerObjects
	groups  map[uint64]bool
	// timers has the file descriptors by CPU.
	timers map[int]int
}

// Open loads the program. It samples nothing until Watch.
func Open() (*Sampler, error) {
	s := &Sampler{groups: map[uint64]bool{}, timers: map[int]int{}}
	limitErr := rlimit.RemoveMemlock() // the current limit may suffice
	if err := loadSamplerObjects(&s.objects, nil); err != nil {
		return nil, fmt.Errorf("load the CPU sampler, which needs Linux 5.10 with BTF: %w", errors.Join(err, limitErr))
	}
	return s, nil
}

// Watch replaces the known cgroups and the sampled CPUs. Waits are counted for the cgroups whose value is true.
// A thread belongs to its nearest known ancestor.
func (s *Sampler) Watch(groups map[uint64]bool, cpus []int) error {
	for cpu, fd := range s.timers {
		if !slices.Contains(cpus, cpu) {
			unix.Close(fd)
			delete(s.timers, cpu)
		}
	}
	if err := s.setGroups(groups); err != nil {
		return fmt.Errorf("select the cgroups to sample: %w", err)
	}

	for _, cpu := range cpus {
		if _, running := s.timers[cpu]; running {
			continue
		}
		if err := s.startTimer(cpu); err != nil && !errors.Is(err, unix.ENODEV) { // the CPU is offline
			return fmt.Errorf("open a perf event on CPU %d: %w", cpu, err)
		}
	}
	return nil
}

func (s *Sampler) setGroups(groups map[uint64]bool) error {
	for id := range s.groups {
		if _, keep := groups[id]; !keep {
			if err := s.objects.RqGroups.Delete(id); err != nil {
				return err
			}
			delete(s.groups, id)
		}
	}

	for id, watched := range groups {
		if was, known := s.groups[id]; !known || was != watched {
			if err := s.objects.RqGroups.Put(id, watched); err != nil {
				return err
			}
			s.groups[id] = watched
		}
	}
	return nil
}

func (s *Sampler) startTimer(cpu int) error {
	attr := unix.PerfEventAttr{Type: unix.PERF_TYPE_SOFTWARE, Config: unix.PERF_COUNT_SW_CPU_CLOCK, Sample: uint64(period)}
	attr.Size = uint32(unsafe.Sizeof(attr))
	fd, err := unix.PerfEventOpen(&attr, -1, cpu, -1, unix.PERF_FLAG_FD_CLOEXEC)
	if err != nil {
		return err
	}
	if err := unix.IoctlSetInt(fd, unix.PERF_EVENT_IOC_SET_BPF, s.objects.OnCpuTimer.FD()); err != nil {
		return errors.Join(err, unix.Close(fd))
	}
	s.timers[cpu] = fd
	return nil
}

// Take returns the waits since the previous call, summed over all threads.
func (s *Sampler) Take() (map[Pair]time.Duration, error) {
	var pair Pair
	var count uint64
	waits := map[Pair]time.Duration{}
	entries := s.objects.RqSamples.Iterate()
	for entries.Next(&pair, &count) {
		waits[pair] = time.Duration(count) * period
	}

	err := entries.Err()
	for pair := range waits {
		err = errors.Join(err, s.objects.RqSamples.Delete(&pair))
	}
	if err != nil {
		return nil, fmt.Errorf("read the CPU samples: %w", err)
	}
	return waits, nil
}

// Close stops the timers and unloads the program.
func (s *Sampler) Close() error { return errors.Join(s.Watch(nil, nil), s.objects.Close()) }
