//go:build kernel || kernelv1

package runqueue

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

// spin runs a busy loop on one CPU in the container of a new pod. It returns the pod's cgroup.
func spin(t testing.TB, name string, cpu int) (id uint64, dir string) {
	dir = filepath.Dir(kerneltest.CgroupFile(kerneltest.CgroupDir(fmt.Sprint("runqueue-", name, os.Getpid())), "cpu.stat"))
	require.NoError(t, os.MkdirAll(dir+"/main", 0o755))
	if !kerneltest.CgroupV1() {
		write(t, dir+"/../cgroup.subtree_control", "+cpu")
		write(t, dir+"/cgroup.subtree_control", "+cpu")
	}

	cmd := exec.Command("/bin/sh", "-c", "while :; do :; done")
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		require.NoError(t, cmd.Process.Kill())
		require.Error(t, cmd.Wait())
		require.Eventually(t, func() bool { return os.RemoveAll(dir) == nil }, time.Minute, 10*time.Millisecond)
	})
	write(t, dir+"/main/cgroup.procs", fmt.Sprint(cmd.Process.Pid)) // this can reset the affinity
	var only unix.CPUSet
	only.Set(cpu)
	require.NoError(t, unix.SchedSetaffinity(cmd.Process.Pid, &only))
	var stat unix.Stat_t
	require.NoError(t, unix.Stat(dir, &stat))
	return stat.Ino, dir
}

func write(t testing.TB, file, value string) {
	require.NoError(t, os.WriteFile(file, []byte(value), 0))
}

func open(t testing.TB) *Sampler {
	s, err := Open()
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Close()) })
	return s
}

func testSampler(t *testing.T, quotaFile string) {
	s := open(t)
	db, _ := spin(t, "db", 0)
	job, _ := spin(t, "job", 0)
	elsewhere, _ := spin(t, "elsewhere", 1)
	spin(t, "service", 0)
	limited, dir := spin(t, "limited", 0)
	write(t, dir+"/"+quotaFile, "1000")
	require.NoError(t, s.Watch(map[uint64]bool{db: true, limited: true, job: false, elsewhere: false}, []int{0, 1}))

	total := map[Pair]time.Duration{}
	require.Eventually(t, func() bool {
		waits, err := s.Take()
		for pair, wait := range waits {
			total[pair] += wait
		}
		return err == nil && min(total[Pair{db, job}], total[Pair{db, 0}]) > time.Second
	}, 5*time.Minute, 100*time.Millisecond)
	require.Less(t, total[Pair{db, elsewhere}], total[Pair{db, job}]/20, "a pod on another CPU")
	require.Less(t, total[Pair{limited, job}], total[Pair{db, job}]/2, "a thread at its own limit")
	require.Zero(t, total[Pair{db, db}], "the only thread")
	require.Zero(t, total[Pair{job, db}], "a pod that is not watched")

	require.NoError(t, s.Watch(map[uint64]bool{db: true}, nil))
	_, err := s.Take()
	require.NoError(t, err)
	time.Sleep(10 * period)
	waits, err := s.Take()
	require.NoError(t, err)
	require.Empty(t, waits, "after the timers have stopped")
}
