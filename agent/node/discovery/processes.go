package discovery

import (
	"errors"
	"io/fs"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// fullScanInterval limits the age of what can change although no process of an instance runs, such as the name of its
// data directory.
const fullScanInterval = time.Minute

// knownProcess is what scans have read about a process. Only the process itself can change its executable, namespace
// or sockets, so it is read again only after it has run.
type knownProcess struct {
	// inode is that of its directory in procfs, which differs if the PID is reused (proc_pid_make_inode in
	// fs/proc/base.c).
	inode   uint64
	cpuTime time.Duration
	// scan is the number of the last scan that listed it.
	scan int
	// executable is empty for a kernel thread, after an exit, and if denied is true.
	executable string
	denied     bool
	netns      uint64
	// worker is true for a server's child with the same executable. PostgreSQL has one for each connection, so
	// workers are not read again even if they run.
	worker bool

	// The rest is read on demand. stat is valid while parent lives.
	stat   *procStat
	parent *knownProcess
	data   *dataDirectory
}

type dataDirectory struct {
	path   string
	device state.Device
}

// readProcesses lists the processes, and reads those that are new or have run.
func (v *view) readProcesses() error {
	entries, err := v.proc.list()
	if err != nil {
		return err
	}

	v.scans++
	for _, e := range entries {
		if err := v.ctx.Err(); err != nil {
			return err
		}
		v.updateProcess(e)
	}

	for pid, p := range v.table {
		if p.scan != v.scans {
			v.forgetProcess(pid)
		}
	}

	denied := 0
	v.processes = make([]userProcess, 0, len(entries))
	for _, e := range entries {
		p := v.table[e.pid]
		if p.parent != nil && p.parent.executable == "" {
			p.stat = nil
			p.parent = nil
			p.worker = false
			v.readProcess(e.pid, p)
		}
		if p.denied {
			denied++
		}

		if p.executable != "" {
			v.processes = append(v.processes, userProcess{pid: e.pid, executable: p.executable})
		}
	}

	if denied > 0 {
		v.problemf("could not inspect %d of %d processes, which may be databases: the agent needs root and CAP_SYS_PTRACE",
			denied, len(entries))
	}
	return nil
}

func (v *view) updateProcess(e processEntry) {
	p := v.table[e.pid]
	if p == nil || p.inode != e.inode || !v.incremental {
		v.forgetProcess(e.pid)
		p = &knownProcess{inode: e.inode}
		v.table[e.pid] = p
	}

	p.scan = v.scans
	if p.worker {
		return
	}

	// The clock comes first, so that the next scan sees whatever happens during this one.
	before := p.cpuTime
	if v.incremental {
		p.cpuTime = cpuTime(e.pid)
	}
	if v.full || p.cpuTime == 0 || p.cpuTime != before {
		v.readProcess(e.pid, p)
	}
}

func (v *view) readProcess(pid int, p *knownProcess) {
	name, err := v.proc.executable(v.ctx, pid)
	if v.full || name != p.executable {
		p.stat = nil
		p.parent = nil
	}

	delete(v.listening, p.netns)
	p.executable = name
	p.denied = errors.Is(err, fs.ErrPermission)
	p.netns = 0
	p.data = nil
	if err != nil && !vanished(err) {
		p.cpuTime = 0 // the next scan tries again
	}
	if err == nil {
		p.netns, _ = v.proc.netns(pid) // netnsOf reports the error
		delete(v.listening, p.netns)
	}
}

func (v *view) forgetProcess(pid int) {
	if p := v.table[pid]; p != nil {
		p.executable = "" // for its children
		delete(v.listening, p.netns)
		delete(v.table, pid)
	}
}

// stat returns the stat line of a process, which does not change during a scan.
func (v *view) stat(pid int) (procStat, error) {
	p := v.table[pid]
	if p != nil && p.stat != nil {
		return *p.stat, nil
	}
	if st, ok := v.stats[pid]; ok {
		return st, nil
	}

	st, err := v.proc.stat(pid)
	if err != nil {
		return st, err
	}
	if parent := v.table[st.parent]; p != nil && parent != nil && parent.executable != "" {
		p.stat = new(st)
		p.parent = parent
	} else {
		v.stats[pid] = st
	}
	return st, nil
}

func (v *view) netnsOf(pid int) (id uint64, err error) {
	p := v.table[pid]
	if p.netns == 0 {
		p.netns, err = v.proc.netns(pid)
	}
	return p.netns, err
}

func (v *view) dataDir(srv server) (string, state.Device, error) {
	p := v.table[srv.pid]
	if p.data == nil {
		path, device, err := v.proc.dataDir(v.ctx, srv.pid, srv.engine)
		if err != nil {
			return "", state.Device{}, err
		}
		p.data = &dataDirectory{path, device}
	}
	return p.data.path, p.data.device, nil
}

// markWorkers finds the workers of this scan's servers.
func (v *view) markWorkers() {
	for pid, p := range v.table {
		was := p.worker
		p.worker = p.stat != nil && v.mains[p.stat.parent] && p.parent.executable == p.executable
		if p.worker && !was {
			// The child could have run exec since it was read.
			name, _ := v.proc.executable(v.ctx, pid)
			p.worker = name == p.executable
		}
	}
}
