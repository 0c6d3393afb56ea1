package pods

import "golang.org/x/sys/unix"

// worker is a child of a server that runs the same executable. PostgreSQL has one for each connection, so a scan reads
// each only once, and later just checks that it is still the same process.
type worker struct {
	incarnation incarnation
	executable  string
	stat        procStat
	serverStart uint64
}

// incarnation identifies the directory of a process. procfs creates a new inode if a PID is reused
// (proc_pid_make_inode in fs/proc/base.c). The zero value means that the process is gone.
type incarnation struct {
	inode   uint64
	created unix.Timespec
}

func (p procFS) incarnation(pid int) incarnation {
	var st unix.Stat_t
	if unix.Stat(p.path(pid, ""), &st) != nil {
		return incarnation{}
	}
	return incarnation{st.Ino, st.Ctim}
}

// isUnchanged reports whether a worker of the previous scan and its server are still running.
func (v *view) isUnchanged(pid int, w worker) bool {
	server, err := v.stat(w.stat.parent)
	return err == nil && server.start == w.serverStart && v.proc.incarnation(pid) == w.incarnation
}

// rememberWorkers records the workers of this scan's servers.
func (v *view) rememberWorkers() {
	executables := map[int]string{}
	for _, srv := range v.servers {
		executables[srv.pid] = srv.executable
	}
	for _, p := range v.processes {
		st := v.stats[p.pid]
		if !v.mains[st.parent] || executables[st.parent] != p.executable {
			delete(v.workers, p.pid)
		} else if _, known := v.workers[p.pid]; !known {
			w := worker{v.proc.incarnation(p.pid), p.executable, st, v.stats[st.parent].start}
			// The PID could have been reused, or the child could have run exec, since it was read.
			if again, err := v.proc.stat(p.pid); err == nil && again == st {
				v.workers[p.pid] = w
			}
		}
	}
}
