package usage

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

// One read of all instances samples the state of statesPerRead threads, and the run queue delay of about
// delaysPerRead. Each sample reads one small file.
const (
	statesPerRead = 512
	delaysPerRead = 16384
)

// tasks is the sampling state of an instance's threads.
type tasks struct {
	threads  map[int]*thread
	round    uint32
	next     int // thread ID at which the next round starts
	runDelay time.Duration
}

// thread is the last sample of a thread.
type thread struct {
	runDelay        uint64
	uninterruptible bool
	round           uint32 // last round that listed the thread
	// old is true until the first sample of a thread that existed when the instance was discovered. That
	// sample only sets the baseline.
	old bool
}

// readTasks counts an instance's processes and threads, and samples some of the threads.
func (r *Reader) readTasks(in *state.Instance, list string) (state.TaskUsage, error) {
	use := state.TaskUsage{Processes: len(in.PIDs)}
	t := r.tasks[in.ID]
	if t == nil {
		t = &tasks{threads: map[int]*thread{}}
		r.tasks[in.ID] = t
	}

	ids, err := r.threads(in, list)
	if err != nil {
		return use, err
	}

	t.round++
	for _, id := range ids {
		if t.threads[id] == nil {
			t.threads[id] = &thread{old: t.round == 1}
		}
		t.threads[id].round = t.round
	}

	for id, th := range t.threads {
		if th.round != t.round {
			delete(t.threads, id)
		}
	}

	err = errors.Join(r.sampleDelays(t), r.sampleStates(t, ids))
	use.Threads = len(ids)
	use.RunDelay = t.runDelay
	for _, th := range t.threads {
		if th.uninterruptible {
			use.Uninterruptible++
		}
	}
	return use, err
}

// sampleStates reads the state of up to r.share threads, starting at t.next.
func (r *Reader) sampleStates(t *tasks, ids []int) error {
	slices.Sort(ids)
	ids = slices.Compact(ids) // the kernel can list a thread twice if the cgroup changes during the read
	start, _ := slices.BinarySearch(ids, t.next)
	for i := range min(r.share, len(ids)) {
		id := ids[(start+i)%len(ids)]
		t.next = id + 1
		// /proc/TID/stat would cover the whole process.
		data, err := safefile.ReadKernelFile(fmt.Sprintf("%s/%d/task/%[2]d/stat", r.root, id))
		if ended(err) {
			continue
		}
		if err != nil {
			return fmt.Errorf("read state of thread %d: %w", id, err)
		}

		letter, err := parseState(data)
		if err != nil {
			return err
		}
		t.threads[id].uninterruptible = letter == 'D'
	}
	return nil
}

// sampleDelays adds each thread's run queue delay since its last sample, or all of it for a new thread. A decrease
// means that the thread ID was reused.
func (r *Reader) sampleDelays(t *tasks) error {
	stride := max(1, (len(t.threads)+r.delays-1)/r.delays)
	for id, th := range t.threads {
		// Busy threads often have adjacent IDs, so those are read in different rounds.
		if (id+int(t.round))%stride != 0 {
			continue
		}

		data, err := safefile.ReadKernelFile(r.root + "/" + strconv.Itoa(id) + "/schedstat")
		if ended(err) {
			continue
		}
		if err != nil {
			return fmt.Errorf("read schedstat of thread %d: %w", id, err)
		}

		delay, err := parseSchedstat(data)
		if err != nil {
			return err
		}

		switch {
		case th.old:
		case delay >= th.runDelay:
			t.runDelay += time.Duration(delay - th.runDelay)
		default:
			t.runDelay += time.Duration(delay)
		}

		th.runDelay = delay
		th.old = false
	}
	return nil
}

// parseSchedstat returns the run queue delay in nanoseconds, which is the second of three fields
// (proc_pid_schedstat in fs/proc/base.c).
func parseSchedstat(data []byte) (uint64, error) {
	f := bytes.Fields(data)
	if len(f) != 3 {
		return 0, fmt.Errorf("schedstat %q has not three fields", data)
	}
	n, err := strconv.ParseUint(string(f[1]), 10, 64)
	if err != nil || n > math.MaxInt64 {
		return 0, fmt.Errorf("schedstat %q has no time of waiting", data)
	}
	return n, nil
}

// parseState returns the state letter of a stat file. It follows the command name, which can contain any
// character.
func parseState(data []byte) (byte, error) {
	end := bytes.LastIndexByte(data, ')')
	if end < 0 || len(data) < end+3 || data[end+1] != ' ' {
		return 0, fmt.Errorf("stat %q has no state", data)
	}
	return data[end+2], nil
}

// threads lists an instance's thread IDs from its cgroup. If the cgroup is shared or has no threads
// directly in it, it lists the threads of each process instead.
func (r *Reader) threads(in *state.Instance, list string) ([]int, error) {
	if list != "" {
		data, err := safefile.ReadKernelFile(list)
		if err != nil && !absent(err) {
			return nil, fmt.Errorf("list threads: %w", err)
		}
		ids, err := parseIDs(data)
		if err != nil || len(ids) > 0 {
			return ids, err
		}
	}

	var ids []int
	for _, pid := range in.PIDs {
		names, err := readNames(filepath.Join(r.root, strconv.Itoa(pid), "task"))
		if ended(err) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("list threads: %w", err)
		}

		for _, name := range names {
			id, err := strconv.Atoi(name)
			if err != nil {
				return nil, fmt.Errorf("list threads of process %d: %q is no thread", pid, name)
			}
			ids = append(ids, id)
		}
	}
	return ids, nil
}

func parseIDs(data []byte) ([]int, error) {
	var ids []int
	err := lines(data, func(f [][]byte) error {
		id, err := strconv.Atoi(string(f[0]))
		if err != nil || len(f) != 1 || id < 0 {
			return errors.New("not a thread")
		}
		// 0 is a thread outside our pid namespace.
		if id > 0 {
			ids = append(ids, id)
		}
		return nil
	})
	return ids, err
}

func readNames(dir string) ([]string, error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return f.Readdirnames(-1)
}

// ended reports whether an error means that the thread or process has exited.
func ended(err error) bool {
	return errors.Is(err, os.ErrNotExist) || errors.Is(err, unix.ESRCH)
}
