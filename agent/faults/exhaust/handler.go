package exhaust

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

// effectTimeout is how long to wait for a load to take effect.
const effectTimeout = 2 * time.Second

// Handler applies and reverts changes of class Load. Create it with New. Its methods are safe for
// concurrent use, and block while a process starts or exits.
type Handler struct {
	// Logins provides database credentials. If it is nil, lock and statement loads are rejected. Set it
	// before the first load.
	Logins Logins
	// Leave, if set, moves a load out of the agent's cgroups, so that it can exit even if the agent is
	// frozen. Set it before the first load.
	Leave func(pid int) error

	procRoot string
	files    safefile.Files

	mu sync.Mutex
	// running contains the loads that this agent started, by encoded rule.
	running map[string]*runningLoad
}

// runningLoad is a running load process and its peak usage.
type runningLoad struct {
	*process
	read func() (uint64, error)
	used uint64
	// failed is the last known number of failed statements.
	failed uint64
	// loan identifies the load's credentials, with the secret erased. The sync.Once ensures that a
	// rejected login is reported only once.
	loan       *activeprobe.Loan
	reportOnce sync.Once
}

var _ change.Handler = (*Handler)(nil)

// New returns a Handler. procRoot is the mount point of the host's proc file system.
func New(procRoot string) *Handler {
	return &Handler{procRoot: procRoot, running: map[string]*runningLoad{}}
}

// encodeRule encodes a rule for the load's command line, which also identifies the process. It omits Before,
// which varies between calls to Prepare.
func encodeRule(r change.LoadRule) string {
	r.Before = 0
	b, err := json.Marshal(r)
	if err != nil {
		panic(err) // encoding a rule cannot fail
	}
	return string(b)
}

// Prepare checks that the load can run and sets Before.
func (h *Handler) Prepare(c *change.Change) error {
	r := c.Load
	for _, g := range r.Groups {
		if err := checkCgroupID(g); err != nil {
			return err
		}
	}

	switch r.Resource {
	case change.Memory:
		return prepareMemory(r, h.procRoot)
	case change.Space:
		file, err := h.openSpace(r)
		if err != nil {
			return err
		}
		return file.Close()
	case change.Reads:
		volume, err := h.openVolume(*r)
		if err != nil {
			return err
		}
		return volume.Close()
	case change.Opens:
		files, err := h.openDenied(*r)
		return errors.Join(err, closeAll(files))
	case change.Connections:
		if r.LogIn {
			if err := h.prepareSessions(*r); err != nil {
				return err
			}
		}
		return prepareConnections(r, h.procRoot)
	case change.Lock, change.Statements:
		loan, err := h.credentials(*r)
		if err != nil {
			return err
		}
		loan.Wipe()
	}
	return nil
}

// openFiles opens the files that the load process inherits. Only that process keeps them open, so their
// effect ends when it exits. loan is nil unless the load logs in.
func (h *Handler) openFiles(r *change.LoadRule, loan *activeprobe.Loan) ([]*os.File, error) {
	switch r.Resource {
	case change.Space:
		file, err := h.openSpace(r)
		return []*os.File{file}, err
	case change.Reads:
		volume, err := h.openVolume(*r)
		if err != nil {
			return nil, err
		}
		return withGroup(volume)
	case change.Opens:
		marked, err := h.openDenied(*r)
		if err != nil {
			return nil, err
		}
		return withGroup(marked...)
	case change.Connections, change.Port:
		return h.openNetworkFiles(*r, loan)
	case change.Lock, change.Statements:
		return openSession(loan)
	}
	return nil, nil
}

// checkCgroupID checks that a cgroup has not been removed or recreated since planning.
func checkCgroupID(g change.Group) error {
	fi, err := os.Stat(g.Path)
	if err != nil {
		return fmt.Errorf("look at cgroup: %w", err)
	}
	if st, ok := fi.Sys().(*syscall.Stat_t); !ok || st.Ino != g.ID {
		return fmt.Errorf("cgroup %s was recreated: retry in a few seconds", g.Path)
	}
	return nil
}

// Apply starts the load process, moves it to its cgroups and starts the load. It does not wait for a
// database login, so that an unresponsive server cannot block other changes. Use AwaitLogin for that.
func (h *Handler) Apply(c change.Change) error {
	r := *c.Load
	if bootTime() >= r.Deadline {
		return errors.New("the load's deadline has passed")
	}
	var loan *activeprobe.Loan
	if needsLogin(r) {
		var err error

		loan, err = h.credentials(r)
		if err != nil {
			return err
		}

		defer loan.Wipe()
	}
	files, err := h.openFiles(&r, loan)
	if err != nil {
		return err
	}
	p, err := start(encodeRule(r), r.Life, files...)
	for _, f := range files {
		_ = f.Close() // nothing was written through this descriptor
	}
	if err != nil {
		return err
	}
	h.mu.Lock()
	h.running[encodeRule(r)] = &runningLoad{process: p, read: usage(r, p), loan: loan}
	h.mu.Unlock()
	// After a failure below, Revert stops the process.
	if err := h.joinCgroups(r, p.os.Pid); err != nil {
		return err
	}
	if err := p.renew(); err != nil {
		return fmt.Errorf("have a load begin: %w", err)
	}
	switch r.Resource {
	case change.Reads:
		volume, err := h.openVolume(r)
		if err != nil {
			return err
		}
		defer volume.Close()
		return h.awaitMarks(c, func() (bool, error) { return mountMarked(p.os.Pid, volume) })
	case change.Opens:
		return h.awaitMarks(c, func() (bool, error) { return hasMarks(p.os.Pid, len(files)) })
	case change.Port:
		return nil // the server still has the port
	}
	if needsLogin(r) {
		return nil
	}
	return h.awaitEffect(c)
}

// awaitMarks waits until the fanotify marks are in place. It does not wait for the database to access a file.
func (h *Handler) awaitMarks(c change.Change, marked func() (bool, error)) error {
	for deadline := time.Now().Add(effectTimeout); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
		if why := h.Ended(c); why != "" {
			return fmt.Errorf("the load exited immediately: %s", why)
		}
		if done, err := marked(); err != nil || done {
			return err
		}
	}
	return fmt.Errorf("file accesses are still not intercepted after %v: the node may be overloaded", effectTimeout)
}

// awaitEffect waits until the load's usage is above zero.
func (h *Handler) awaitEffect(c change.Change) error {
	for deadline := time.Now().Add(effectTimeout); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
		if why := h.Ended(c); why != "" {
			return fmt.Errorf("the load exited immediately: %s", why)
		}
		if n, err := h.Hits(c); err != nil || n > 0 {
			return err
		}
	}
	return fmt.Errorf("the load got no CPU time for %v: the node is overloaded, or the instance is at its CPU limit", effectTimeout)
}

// write writes a control file, which must exist.
func write(path, value string) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.WriteString(value)
	return err
}

// usage returns a function that measures a load. The unit depends on the resource: CPU milliseconds
// since startup, MiB of memory or disk space, blocked or denied accesses, open connections, listening
// sockets, or completed statements. For a lock, it is one plus the number of blocked statements.
func usage(r change.LoadRule, p *process) func() (uint64, error) {
	switch r.Resource {
	case change.Processor:
		ready, _ := p.cpuTime() // the next call reports any error
		return func() (uint64, error) {
			t, err := p.cpuTime()
			return uint64(max(0, t-ready).Milliseconds()), err
		}
	case change.Memory:
		return func() (uint64, error) { return groupUsage(r.Groups[0].Path) }
	}

	return func() (uint64, error) {
		// fileFD is the file that fills the disk, or the counter for other loads.
		st, err := p.file(fileFD)
		if err != nil {
			return 0, err
		}
		if r.Resource != change.Space {
			return uint64(st.Size), nil
		}
		return uint64(st.Blocks) * 512 >> 20, nil
	}
}

// Revert stops the process, checks that the resource is released and removes the load's cgroup. If a
// previous agent started the process, Revert waits for it to exit by itself.
func (h *Handler) Revert(c change.Change) error {
	r := *c.Load
	h.mu.Lock()
	p := h.running[encodeRule(r)]
	h.mu.Unlock()
	if p != nil {
		if err := h.release(r, p); err != nil {
			return err
		}
		h.report(p)
		h.mu.Lock()
		delete(h.running, encodeRule(r))
		h.mu.Unlock()
	} else if err := h.await(encodeRule(r)); err != nil {
		return err
	}

	if r.Resource == change.Memory {
		return removeGroup(r.Groups[0])
	}
	return nil
}

// release stops a process. For a disk space load, it verifies that at least half of the space is free
// again. The database may already have used the rest.
func (h *Handler) release(r change.LoadRule, p *runningLoad) error {
	if r.Resource != change.Space || p.ended() {
		return p.stop()
	}

	dir, err := h.openDataDir(r, unix.O_PATH)
	if err != nil {
		return p.stop() // the instance is gone, so free space cannot be checked
	}
	defer unix.Close(dir)
	holds, herr := p.read()
	before, _, berr := spaceRoom(dir, 0)
	if err := errors.Join(herr, berr, p.stop()); err != nil {
		return err
	}

	for deadline := time.Now().Add(effectTimeout); ; time.Sleep(time.Millisecond) {
		now, _, err := spaceRoom(dir, 0)
		if err != nil || now-before >= int64(holds)<<20/2 {
			return err
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%dMi of disk space was released, but only %dMi became free: check for processes that keep deleted files open", holds, (now-before)>>20)
		}
	}
}

// await waits for a load that a previous agent started to exit.
func (h *Handler) await(rule string) error {
	for deadline := time.Now().Add(Lease + grace); ; time.Sleep(pollInterval / 2) {
		left, err := findProcesses(h.procRoot, rule)
		if err != nil {
			return err
		}
		if len(left) == 0 {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf(
				"load process %d of an earlier agent has not exited: it is blocked in the kernel; see its stack in /proc", left[0])
		}
	}
}

// Hits returns the load's peak usage. See usage for the units.
func (h *Handler) Hits(c change.Change) (uint64, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	p := h.running[encodeRule(*c.Load)]
	if p == nil {
		return 0, nil
	}

	n, err := p.read()
	p.used = max(p.used, n)
	if c.Load.Resource == change.Statements && err == nil {
		var st unix.Stat_t
		st, err = p.file(failedFD)
		p.failed = max(p.failed, uint64(st.Size))
	}
	if p.ended() {
		err = nil // the counters disappear with the process
	}
	return p.used, err
}

// Failed returns the number of statements that had failed at the last call to Hits.
func (h *Handler) Failed(c change.Change) uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	if p := h.running[encodeRule(*c.Load)]; p != nil {
		return p.failed
	}
	return 0
}

// Ended returns the reason why a load started by this handler exited, or "" if it has not.
func (h *Handler) Ended(c change.Change) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	if p := h.running[encodeRule(*c.Load)]; p != nil && p.ended() {
		return p.why
	}
	return ""
}

// Remains lists the load's existing processes and cgroup, one per line. The list should be empty before
// Apply and after Revert.
func (h *Handler) Remains(c change.Change) ([]string, error) {
	left, err := findProcesses(h.procRoot, encodeRule(*c.Load))
	if err != nil {
		return nil, err
	}

	var lines []string
	for _, pid := range left {
		lines = append(lines, fmt.Sprintf("process %d", pid))
	}
	if c.Load.Resource == change.Memory {
		own := filepath.Join(c.Load.Groups[0].Path, groupName)
		if _, err := os.Stat(own); err == nil {
			lines = append(lines, "cgroup "+own)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return lines, nil
}

// Renew extends the lease of all running loads.
func (h *Handler) Renew() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	var errs []error
	for _, p := range h.running {
		if !p.ended() {
			errs = append(errs, p.renew())
		}
	}
	return errors.Join(errs...)
}

// Owns reports whether pid is a running load of this agent.
func (h *Handler) Owns(pid int) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, p := range h.running {
		if p.os.Pid == pid && !p.ended() {
			return true
		}
	}
	return false
}

// Close stops all remaining loads.
func (h *Handler) Close() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	var errs []error
	for _, p := range h.running {
		errs = append(errs, p.stop())
	}
	return errors.Join(errs...)
}
