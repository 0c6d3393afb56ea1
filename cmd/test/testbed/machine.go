package testbed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
	"k8s.io/apimachinery/pkg/util/uuid"

	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// bootScript joins the cgroups first, because they become the root of the new cgroup namespace.
const bootScript = `for dir; do echo $$ >$dir/cgroup.procs; done
exec nsenter --net="$0" unshare --cgroup sleep infinity`

// machine is what a node runs on. In a one-node cluster, that is the sandbox itself. Otherwise, it is a network
// namespace, and a cgroup subtree that is the root of its pods' cgroup namespace. The PID namespace stays shared.
type machine struct {
	name    string
	network *network
	root    cgroup
	// disk has the files that survive a reboot.
	disk string
	// volatile has the machine's /run, /proc and /sys/fs/cgroup. It is "" for the sandbox.
	volatile string
	// init is the process that the agent sees as PID 1. It is nil for the sandbox.
	init *rig.Process
}

// hostPath returns where a path of the machine is. Except for Mooring's own, directories in /run are shared, so that
// scenarios can offer programs to all nodes.
func (m *machine) hostPath(path string) string {
	switch {
	case strings.HasPrefix(path, "/sys/fs/cgroup"), strings.HasPrefix(path, "/run/mooring"), path == "/proc":
		return m.volatile + path
	case strings.HasPrefix(path, "/sys/"), strings.HasPrefix(path, "/run/"):
		return path
	}
	return filepath.Join(m.disk, path)
}

func (b *Bed) boot(m *machine) {
	b.T.Helper()
	b.check(cmp.Or(m.network.createForNode(), m.root.create()))
	m.init = b.start(exec.Command("sh", append([]string{"-ec", bootScript, m.network.path()}, m.root.dirs()...)...))
	b.check(m.init.Await(b.T.Context(), b.timeout, m.name+" to boot", func(context.Context) error {
		program, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", m.init.PID()))
		if string(program) != "sleep\n" {
			return cmp.Or(err, fmt.Errorf("its first process is %q", program))
		}
		return nil
	}))
	b.check(os.MkdirAll(m.volatile, 0o755))
	b.check(unix.Mount("tmpfs", m.volatile, "tmpfs", 0, ""))
	proc := m.hostPath("/proc")
	bootID := m.volatile + "/boot_id"
	b.check(cmp.Or(
		bindDir("/proc", proc),
		bindDir(fmt.Sprint("/proc/", m.init.PID()), proc+"/1"),
		os.WriteFile(bootID, fmt.Appendln(nil, uuid.NewUUID()), 0o444),
		unix.Mount(bootID, proc+"/sys/kernel/random/boot_id", "", unix.MS_BIND, "")))
	for _, dir := range m.root.dirs() {
		b.check(cmp.Or(bindDir(dir, m.hostPath(filepath.Dir(dir))), moveToSystemCgroup(dir, m.init.PID())))
	}
}

// powerOff ends all processes, including the agent's watchdogs, and drops the machine's kernel state.
func (b *Bed) powerOff(m *machine) {
	b.T.Helper()
	// The link goes first, so that no peer learns that a connection has ended.
	b.check(errors.Join(m.network.remove(), unix.Unmount(m.volatile, unix.MNT_DETACH)))
	kill := exec.Command("sh", "-c", removeCgroupsScript)
	kill.Env = append(os.Environ(), "CGROUPS="+strings.Join(m.root.dirs(), " "))
	_, err := rig.Run(kill)
	b.check(err)
}

func bindDir(source, target string) error {
	return cmp.Or(os.MkdirAll(target, 0o755), unix.Mount(source, target, "", unix.MS_BIND, ""))
}
