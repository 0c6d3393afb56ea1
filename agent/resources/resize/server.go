package resize

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/database/servercache"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/node/serverconfig"
	"github.com/mooring-dev/mooring/agent/node/snapshot"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

// serverInspector determines whether a database server can safely get less memory.
type serverInspector struct {
	host       *host.Host
	snapshots  *snapshot.Store
	statements Statements
	logins     Logins
	settings   serverconfig.Reader
	faults     Faults
	requests   requestLog
}

// Memory in use normally shows how much a server needs. The checks in this file cover the exceptions:
// startup, snapshots, backups and swap. They apply only to shrinks.

// shrinks reports whether limit is lower than the current limit. 0 means unlimited.
func shrinks(limit, has int64) bool { return limit > 0 && (has == 0 || limit < has) }

// statFor is g.Stat with everything that the memory floor depends on, if limit is a shrink.
func (si *serverInspector) statFor(in *state.Instance, g *cgroup.Group, limit int64) (cgroup.Stat, error) {
	s, err := g.Stat()
	if err != nil || !shrinks(limit, s.MemoryLimitBytes) || !ownsParent(in) {
		return s, err
	}

	s.InheritedBytes, err = g.InheritedMemory()
	if err != nil {
		return s, err
	}

	if _, faulted := si.faults.ActiveOn(in.ID); !faulted { // a fault can lower it for a while
		s.MemoryHighBytes, err = g.MemoryHigh()
	}
	return s, err
}

// checkShrink rejects a lower limit during a backup or snapshot, or if it would cause swapping.
func (si *serverInspector) checkShrink(in *state.Instance, g *cgroup.Group, s cgroup.Stat, limit int64, dryRun bool) error {
	if !shrinks(limit, s.MemoryLimitBytes) {
		return nil
	}
	why, err := si.backgroundJob(in, g)
	if err != nil {
		return err
	}
	if why != "" {
		return busyError(why, s.MemoryInUseBytes)
	}
	return si.avoidSwap(g, s, limit, dryRun)
}

func busyError(why string, inUse int64) error {
	return reject.Because(agentpb.Rejection_SERVER_BUSY, ": retry later, or use --force",
		reject.Later(fmt.Errorf("%s, so the server might need more than the %dMi in use", why, inUse>>20)))
}

// activity describes a server activity that might need extra memory, or returns "". It inspects
// processes and files, and needs no login.
func (si *serverInspector) activity(in *state.Instance, g *cgroup.Group) (string, error) {
	if why := si.startupState(in); why != "" {
		return why, nil
	}
	return si.backgroundJob(in, g)
}

// backgroundJob describes a running backup or snapshot, or returns "".
func (si *serverInspector) backgroundJob(in *state.Instance, g *cgroup.Group) (string, error) {
	pids, err := g.Procs()
	if err != nil {
		return "", fmt.Errorf("list processes: %w", err)
	}
	if why := si.runningBackup(in, pids); why != "" {
		return why, nil
	}
	if in.Engine.Wire() != state.WireRedis {
		return "", nil
	}

	// Redis forks to save a snapshot, and copy-on-write duplicates each modified page. Compare
	// the name too, because PID 1 of a container also adopts orphaned processes.
	server := si.process(in.MainPID)
	for _, pid := range pids {
		if p := si.process(pid); p.parent == in.MainPID && p.name == server.name {
			return fmt.Sprintf("a snapshot is being saved (process %d, %.100q)", pid, p.title), nil
		}
	}
	return "", nil
}

// process describes a process in procfs. It is empty if the process has exited.
type process struct {
	name, title string
	arguments   []string
	parent      int
}

func (si *serverInspector) process(pid int) (p process) {
	dir := filepath.Join(si.host.ProcRoot(), strconv.Itoa(pid))
	line, _ := safefile.Head(filepath.Join(dir, "cmdline"), 4096)
	words := strings.Split(string(line), "\x00")
	p.title = words[0]
	p.arguments = words[1:]
	stat, _ := os.ReadFile(filepath.Join(dir, "stat"))
	end := strings.LastIndexByte(string(stat), ')')
	if f := strings.Fields(string(stat[end+1:])); end > 0 && len(f) > 1 {
		_, p.name, _ = strings.Cut(string(stat[:end]), "(")
		p.parent, _ = strconv.Atoi(f[1])
	}
	return p
}

// startupState describes a server startup or shutdown in progress, or returns "". MySQL and MongoDB need no
// check: they listen, and are discovered, only after recovery.
func (si *serverInspector) startupState(in *state.Instance) string {
	if in.Engine.Wire() == state.WireRedis {
		return si.redisLoading(in)
	}
	return si.postmasterState(in)
}

// redisLoading returns a message if Redis is loading its data, at startup or during a replica sync. Only then
// does it have a read-only file open in its data directory.
func (si *serverInspector) redisLoading(in *state.Instance) string {
	if in.DataDir == "" {
		return ""
	}

	dir := filepath.Join(si.host.ProcRoot(), strconv.Itoa(in.MainPID))
	files, _ := os.ReadDir(filepath.Join(dir, "fd"))
	for _, f := range files {
		name, _ := os.Readlink(filepath.Join(dir, "fd", f.Name()))
		if !strings.HasPrefix(name, strings.TrimSuffix(in.DataDir, "/")+"/") || strings.HasPrefix(name, "/dev/") {
			continue
		}
		info, _ := os.ReadFile(filepath.Join(dir, "fdinfo", f.Name()))
		_, flags, _ := strings.Cut(string(info), "flags:\t")
		flags, _, _ = strings.Cut(flags, "\n")
		if mode, err := strconv.ParseUint(flags, 8, 64); err == nil && mode&unix.O_ACCMODE == unix.O_RDONLY {
			return fmt.Sprintf("data is being loaded (%.100q)", name)
		}
	}
	return ""
}

// postmasterState returns a message if PostgreSQL is starting or stopping, according to line 8 of
// postmaster.pid (AddToDataDirLockFile in src/backend/utils/init/miscinit.c). It returns "" if that is
// unknown, and for other engines.
func (si *serverInspector) postmasterState(in *state.Instance) string {
	if in.Engine != state.PostgreSQL {
		return ""
	}

	b, err := si.host.ReadFile(in.MainPID, path.Join(in.DataDir, "postmaster.pid"), 4096)
	lines := strings.Split(string(b), "\n")
	if err != nil || len(lines) < 8 {
		return ""
	}

	switch strings.TrimSpace(lines[7]) {
	case "starting":
		return "startup or recovery is in progress"
	case "stopping":
		return "shutdown is in progress"
	}
	return ""
}

// checkServerNow calls checkServer if limit is a shrink. It reads the cgroup again, because the cache
// may have shrunk since the last snapshot.
func (si *serverInspector) checkServerNow(ctx context.Context, in *state.Instance, limit int64, o Options) (least string, err error) {
	g, err := si.host.Open(in)
	if err != nil {
		return "", reject.Unopened(err)
	}

	s, err := si.statFor(in, g, limit)
	if err != nil {
		return "", fmt.Errorf("read cgroup: %w", err)
	}
	if !shrinks(limit, s.MemoryLimitBytes) {
		return "", nil
	}
	if o.GivesBack {
		limit = 0
	}
	return si.checkServer(ctx, in, s, limit, o.AcceptUnknownCache)
}

// reclaimTimeout is the timeout for reclaiming page cache before a limit is lowered.
const reclaimTimeout = 10 * time.Second

// avoidSwap prevents a shrink from swapping the server out. To meet a lower limit, the kernel swaps even
// if it could drop page cache. avoidSwap therefore reclaims page cache first, and rejects the limit if
// that is unsupported or not enough.
func (si *serverInspector) avoidSwap(g *cgroup.Group, s cgroup.Stat, limit int64, dryRun bool) error {
	over := s.MemoryUsageBytes - limit
	if over <= 0 {
		return nil
	}

	swaps, err := si.swapOn()
	if err == nil && swaps {
		swaps, err = g.MaySwap()
	}
	if err != nil || !swaps {
		return err
	}

	over += limit / 32 // margin for pages that are refaulted immediately
	if dryRun {
		over = 0 // only test whether reclaim is supported
	}

	err = g.Reclaim(over, reclaimTimeout)
	if err == nil && !dryRun {
		s, err = g.Stat()
	}
	if err == nil && (dryRun || s.MemoryUsageBytes <= limit) {
		return nil
	}
	if err != nil && !errors.Is(err, cgroup.ErrNoReclaim) {
		return err
	}

	return reject.Refused(fmt.Errorf("memory usage is %dMi including page cache, and the kernel might swap the server out to get below %dMi: "+
		"set memory.swap.max of its cgroup to 0 (memory.swappiness on cgroup v1), or use --force", s.MemoryUsageBytes>>20, limit>>20))
}

// swapOn reports whether the kernel can swap to enforce a cgroup's memory limit.
func (si *serverInspector) swapOn() (bool, error) {
	if v, err := os.ReadFile(filepath.Join(si.host.ProcRoot(),
		"sys/vm/swappiness")); err == nil && si.host.Cgroups().Version() == 2 && strings.TrimSpace(string(v)) == "0" {
		return false, nil
	}

	b, err := os.ReadFile(filepath.Join(si.host.ProcRoot(), "swaps"))
	if errors.Is(err, os.ErrNotExist) {
		return false, nil // the kernel has no swap support
	}
	if err != nil {
		return false, fmt.Errorf("read the swap status: %w", err)
	}
	return strings.Count(strings.TrimSpace(string(b)), "\n") > 0, nil // the first line is the header
}

// login opens a session with an instance whose engine supports cache resizing.
func (si *serverInspector) login(ctx context.Context, in *state.Instance) (*activeprobe.Session, error) {
	if err := servercache.Able(in.Engine); err != nil {
		return nil, err
	}
	return si.session(ctx, in)
}

// canLogIn reports whether the agent has credentials or a status port for an instance.
func (si *serverInspector) canLogIn(in *state.Instance) bool {
	return activeprobe.HasStatusPort(in.Engine) || si.logins.Asks(in.MainPID)
}

// session logs in to an instance as its active probe does, or connects to its status port.
func (si *serverInspector) session(ctx context.Context, in *state.Instance) (*activeprobe.Session, error) {
	if activeprobe.HasStatusPort(in.Engine) {
		return activeprobe.OpenStatus(ctx, si.host.ProcRoot(), activeprobe.Target{PID: in.MainPID, Ports: in.Ports})
	}
	d := activeprobe.LoginDialer{Logins: si.logins, ProcRoot: si.host.ProcRoot(), OnRequest: func() { si.requests.add(in.ID, time.Now()) }}
	s, user, err := d.Open(ctx, in, "")
	tried := user != "" // otherwise the error already says what to do
	if f, ok := errors.AsType[*activeprobe.Failure](err); ok && tried && f.Reason == activeprobe.ReasonAuth {
		err = fmt.Errorf("the server rejected the active probe's login, and the agent is not retrying it now: correct its secret (%w)", err)
	}
	return s, err
}
