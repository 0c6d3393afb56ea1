package testbed

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// sandboxVariable holds the scenario's directory in the process that runs it.
const sandboxVariable = "MOORING_TEST_SANDBOX"

// enterScript joins the cgroups first, because they become the root of the new cgroup namespace.
const enterScript = `set -e
for dir in $CGROUPS; do echo $$ >$dir/cgroup.procs; done
exec unshare --mount --net --ipc --cgroup "$@"`

// removeCgroupsScript kills the processes in the cgroup trees $CGROUPS, and removes the trees.
const removeCgroupsScript = `for _ in $(seq 600); do
	[ -n "$(ls -d $CGROUPS)" ] || exit 0
	for file in $(find $CGROUPS -name freezer.state); do echo THAWED >$file; done
	kill -9 $(find $CGROUPS -name cgroup.procs -exec cat {} +)
	sleep 0.1
	find $CGROUPS -depth -type d -delete
done
exit 1`

// cleanupScript starts its work when its input closes, so it also cleans up after a test that was killed.
const cleanupScript = `read -r _; (` + removeCgroupsScript + `) && rm -rf --one-file-system "$0"`

// sandboxCPUs is the CPU weight of a scenario, as a request. It keeps builds on the machine from starving it.
const sandboxCPUs = 16

// startInSandbox runs the calling test in a child process with its own namespaces and cgroup tree. The result waits for
// it, and removes the sandbox.
func startInSandbox(t *testing.T) (wait func()) {
	require.Zero(t, os.Geteuid(), "scenarios need root")
	dir, err := os.MkdirTemp(cmp.Or(os.Getenv("TMPDIR"), "/var/tmp"), "mooring-scenario-") // /tmp can be in memory
	require.NoError(t, err)
	root := cgroup(filepath.Base(dir))
	// Less garbage collection shortens the start of the control plane. Pods do not inherit this environment.
	env := append(os.Environ(), sandboxVariable+"="+dir, "CGROUPS="+strings.Join(root.dirs(), " "), "GOGC=300")

	cleanup := exec.Command("sh", "-c", cleanupScript, dir)
	cleanup.Env = env
	cleanup.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	trigger, err := cleanup.StdinPipe()
	require.NoError(t, errors.Join(err, cleanup.Start()))
	remove := sync.OnceFunc(func() { assert.NoError(t, errors.Join(trigger.Close(), cleanup.Wait()), "remove %s", root) })
	t.Cleanup(remove)
	require.NoError(t, errors.Join(root.create(), root.setWeight(1000*sandboxCPUs)))

	self, err := os.Executable()
	require.NoError(t, err)
	only := "-test.run=^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	child := exec.Command("sh", "-c", enterScript, "sh", self, only, "-test.v")
	child.Env = env
	child.Stdout = t.Output()
	child.Stderr = os.Stderr
	started := time.Now()
	require.NoError(t, child.Start())
	return func() {
		defer remove()
		err := child.Wait()
		t.Logf("%s took %.0f s, and %.0f s of CPU time", t.Name(), time.Since(started).Seconds(), root.cpuTime().Seconds())
		if keep := os.Getenv("MOORING_TEST_LOGS"); keep != "" {
			keep = filepath.Join(keep, t.Name())
			err = errors.Join(err, os.RemoveAll(keep), os.CopyFS(keep, os.DirFS(dir+"/logs")))
		}
		require.NoError(t, err)
		require.DirExists(t, dir+"/logs", "the child did not run the scenario")
	}
}

// becomeNode makes the sandbox look like a machine. The PID namespace stays shared, because BPF programs report the
// machine's process IDs. The agent ignores other servers, because they are outside its cgroup namespace.
func becomeNode(dir string) error {
	err := errors.Join(
		unix.Mount("tmpfs", "/run", "tmpfs", 0, ""),
		unix.Mount(fmt.Sprint("/proc/", os.Getpid()), "/proc/1", "", unix.MS_BIND, ""), // defines the host's namespaces
		os.Mkdir(dir+"/logs", 0o755), sandboxNetwork.createBridge())
	for _, root := range cgroup(filepath.Base(dir)).dirs() {
		err = errors.Join(err, bindDir(root, filepath.Dir(root)), moveToSystemCgroup(filepath.Dir(root), os.Getpid()))
	}
	return err
}

// moveToSystemCgroup moves a process below its cgroup. On cgroup v2, a cgroup with processes cannot give controllers
// to its children.
func moveToSystemCgroup(parent string, pid int) error {
	return errors.Join(createCgroupDir(parent+"/system"), os.WriteFile(parent+"/system/cgroup.procs", fmt.Append(nil, pid), 0))
}
