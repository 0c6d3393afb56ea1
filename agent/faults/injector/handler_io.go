package injector

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/system/safefile"
	"github.com/mooring-dev/mooring/bpf/iofault"
)

// ioHandler applies changes of class IO. Its BPF programs are attached while a rule exists, and detach
// when the agent exits.
type ioHandler struct {
	procRoot string
	files    safefile.Files
	mu       sync.Mutex
	f        *iofault.IOFaults
}

// Prepare resolves the rule's file and loads the programs. It saves no previous state, because a rule is
// only an entry in a BPF map that the agent owns.
func (h *ioHandler) Prepare(c *change.Change) error {
	if c.IO.Path != "" {
		if err := h.locate(c.IO); err != nil {
			return err
		}
	}
	return h.open()
}

// locate resolves the rule's path to a device and an inode number.
func (h *ioHandler) locate(r *change.IORule) error {
	st, err := h.files.Stat(h.procRoot, r.PID, r.Path)
	if err != nil {
		return err
	}
	if major, minor := unix.Major(st.Dev), unix.Minor(st.Dev); major != r.Major || minor != r.Minor {
		if !r.Elsewhere {
			return fmt.Errorf("%q is on device %d:%d, but the data directory is on %d:%d: specify a path on the data volume", r.Path, major,
				minor, r.Major, r.Minor)
		}

		var root unix.Stat_t
		if err := unix.Stat(filepath.Join(h.procRoot, strconv.Itoa(r.PID), "root"), &root); err != nil {
			return fmt.Errorf("inspect the root directory of process %d: %w", r.PID, err)
		}
		if root.Dev == st.Dev {
			return fmt.Errorf("%q is on the root file system, which the instance shares: use a dedicated volume", r.Path)
		}

		r.Major = major
		r.Minor = minor
	}

	r.Inode = st.Ino
	return nil
}

// open loads the programs once.
func (h *ioHandler) open() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.f != nil {
		return nil
	}
	f, err := iofault.OpenIOFaults()
	if err != nil {
		return fmt.Errorf("open I/O faults: %w", err)
	}
	h.f = f
	return nil
}

func (h *ioHandler) Apply(c change.Change) error {
	if err := h.open(); err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.f.Set(ioUID(c), *c.IO)
}

// Revert removes the rule. If the programs were never loaded, there is nothing to do: the rule
// disappeared when the previous agent exited.
func (h *ioHandler) Revert(c change.Change) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.f == nil {
		return nil
	}
	return h.f.Clear(ioUID(c))
}

// deactivate removes the rule, and returns a function that detaches the programs.
func (h *ioHandler) deactivate(c change.Change) (drain func() error, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.f != nil {
		_, err = h.f.Shut(ioUID(c))
	}
	return h.detach, err
}

// endedWith is false for a rule on the pod's cgroup, which outlives the container.
func (*ioHandler) endedWith(c change.Change, target container) bool {
	return target.removed && c.IO.CgroupID == target.cgroupID
}

// detach detaches the programs that no rule needs. That is slow, so it runs without mu and does not
// delay the end of other faults.
func (h *ioHandler) detach() error {
	h.mu.Lock()
	f := h.f
	h.mu.Unlock()
	if f == nil {
		return nil
	}
	return f.Detach()
}

// ioUID identifies a rule by its cgroup, device and slot (Place).
func ioUID(c change.Change) string {
	return fmt.Sprintf("%d/%d:%d/%d", c.IO.CgroupID, c.IO.Major, c.IO.Minor, c.IO.Place)
}

// Hits returns how many calls the rule made fail.
func (h *ioHandler) Hits(c change.Change) (uint64, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.f == nil {
		return 0, nil
	}
	_, hits, _, err := h.f.Get(ioUID(c))
	return hits, err
}

// Renew extends the lease of all armed rules.
func (h *ioHandler) Renew(lease time.Duration) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.f == nil {
		return nil
	}
	return h.f.Renew(lease)
}

// Close detaches the programs.
func (h *ioHandler) Close() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.f == nil {
		return nil
	}
	return h.f.Close()
}

// observe lists the kernel's rules in the change's cgroup and slot. There are none unless the programs
// are loaded.
func (h *ioHandler) observe(c change.Change) (subject string, lines []string, err error) {
	subject = fmt.Sprintf("file faults of cgroup %d", c.IO.CgroupID)
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.f == nil {
		return subject, nil, nil
	}

	rules, err := h.f.Rules(c.IO.CgroupID)
	if err != nil {
		return subject, nil, err
	}

	for _, r := range rules {
		if r.Place == c.IO.Place {
			lines = append(lines, change.Change{Class: change.IO, IO: &r}.String())
		}
	}

	slices.Sort(lines)
	return subject, lines, nil
}
