package usage

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

// hungAfter is how long statfs may take. A local file system answers from memory, and a network one asks its server.
const hungAfter = 10 * time.Second

// volumeReads has the start times of the agent's unfinished reads of an instance's data and log volumes.
type volumeReads struct {
	mu    sync.Mutex
	began []time.Time
}

func (v *volumeReads) time(read func()) {
	v.mu.Lock()
	began := time.Now()
	v.began = append(v.began, began)
	v.mu.Unlock()

	defer func() {
		v.mu.Lock()
		defer v.mu.Unlock()

		i := slices.Index(v.began, began)
		v.began = slices.Delete(v.began, i, i+1)
	}()
	read()
}

func (v *volumeReads) longest() time.Duration {
	v.mu.Lock()
	defer v.mu.Unlock()

	if len(v.began) == 0 {
		return 0
	}
	return time.Since(v.began[0])
}

// readVolumes sets the fields of out that come from an instance's volumes.
func (s *Surveyor) readVolumes(in *state.Instance, k *surveyed, out *state.Survey) (err error) {
	volumes := k.volumes
	volumes.time(func() {
		out.Directories, err = readDirectories(s.root, in)
		out.Standby = isStandby(s.root, in)
	})
	if len(declaredOf(in)) == 0 {
		return err
	}

	declared, declaredErr := k.background.read(in, func(in *state.Instance) ([]state.Directory, error) {
		return readDeclared(s.root, in, volumes)
	})
	out.Directories = append(out.Directories, declared...)
	return errors.Join(err, declaredErr)
}

// Unanswered returns how long a hung data or log volume of an instance has not responded, or 0. It does not block.
func (s *Surveyor) Unanswered(id string) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()

	k := s.kept[id]
	if k == nil || k.gone {
		return 0
	}

	waited := k.volumes.longest()
	if waited < hungAfter {
		return 0
	}
	return waited
}

// fileServerWaits has the prefixes of the kernel functions in which a thread waits for a file server without being in
// state D (request_wait_answer in fs/fuse/dev.c, rpc_wait_bit_killable in net/sunrpc/sched.c, and their callers).
var fileServerWaits = []string{"request_wait_answer", "fuse_", "__fuse_", "rpc_wait", "nfs", "ceph_"}

// WaitingForFiles counts the threads of an instance that wait for a file system, among those of the last reading.
func (r *Reader) WaitingForFiles(id string) (waiting int) {
	t := r.tasks[id]
	if t == nil {
		return 0
	}

	for tid, th := range t.threads {
		if th.uninterruptible || r.waitsForFileServer(tid) {
			waiting++
		}
		if waiting == statesPerRead {
			break
		}
	}
	return waiting
}

func (r *Reader) waitsForFileServer(tid int) bool {
	function, err := safefile.ReadKernelFile(fmt.Sprintf("%s/%d/wchan", r.root, tid))
	if err != nil {
		return false // the thread has ended, or the kernel has no symbols
	}
	return slices.ContainsFunc(fileServerWaits, func(prefix string) bool { return strings.HasPrefix(string(function), prefix) })
}
