//go:build kernel

package cgroup

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"
	"unsafe"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// lower applies a value to a control file as a fault does. The function returned
// takes it back and says how often the kernel held the cgroup to it.
func lower(t *testing.T, file change.FileChange, value string) (undo func() uint64) {
	t.Helper()
	file.New = value
	start, err := Held(file)
	require.NoError(t, err)
	c := change.Change{Class: change.File, File: &file}
	h := Files{Yield: true}
	require.NoError(t, h.Prepare(&c))
	before := get(t, file.Path)
	require.NoError(t, h.Apply(c))
	require.NotEqual(t, before, get(t, file.Path))
	return func() uint64 {
		held, err := Held(file)
		require.NoError(t, err)
		require.NoError(t, h.Revert(c))
		require.Equal(t, before, get(t, file.Path), "%s is as it was", filepath.Base(file.Path))
		var sum uint64
		for name, n := range held {
			sum += n - start[name]
		}
		return sum
	}
}

// The kubelet gives a pod the quota of its only container. Chance decides which of the two the kernel throttles.
func TestThrottlingUnderTwoEqualQuotasCounts(t *testing.T) {
	for i := range 4 {
		t.Run(fmt.Sprint("pod ", i), func(t *testing.T) {
			g := group2(t)
			startIn(t, 1, child2)
			put(t, parent2+"/cpu.max", "10000 100000")
			put(t, child2+"/cpu.max", "10000 100000")
			var longest time.Duration
			require.Eventually(t, func() bool {
				for _, dir := range []string{parent2, child2} {
					keys, _ := readKeys(dir + "/cpu.stat")
					longest = max(longest, time.Duration(keys["throttled_usec"])*time.Microsecond)
				}
				return longest > 2*time.Second
			}, eventually, often)
			above, _, err := g.ThrottledAbove()
			require.NoError(t, err)
			require.Greater(t, max(stat(t, g).CPUThrottled, above), longest*3/4)
		})
	}
}

func TestLoweredLimitsHoldAndAreCounted(t *testing.T) {
	g := group2(t)
	put(t, parent2+"/cgroup.subtree_control", "+pids +io")
	t.Run("CPU time", func(t *testing.T) {
		startIn(t, 8, child2)
		file, period, has, err := g.CPUControl()
		require.NoError(t, err)
		require.EqualValues(t, 2000, has)
		undo := lower(t, file, fmt.Sprintf("%d %d", period/5, period))
		require.Eventually(t, func() bool { n, err := Held(file); return err == nil && n["cpu.stat nr_throttled"] > 3 }, eventually, often)
		require.Greater(t, undo(), uint64(3))
	})
	t.Run("memory", func(t *testing.T) {
		startIn(t, 64, child2)
		file, limit, used, err := g.HighControl()
		require.NoError(t, err)
		require.Zero(t, limit)
		require.Greater(t, used, 60*mib)
		// A little only: the kernel slows down by the square of what is missing.
		undo := lower(t, file, strconv.FormatInt(used/100*97/4096*4096, 10))
		startIn(t, 8, child2)
		require.Positive(t, undo())
		require.Zero(t, stat(t, g).OOMKills)
	})
	t.Run("memory that the kernel does not find", func(t *testing.T) {
		startIn(t, 64, child2)
		file, _, _, err := g.HighControl()
		require.NoError(t, err)
		file.New = strconv.FormatInt(32*mib, 10)
		c := change.Change{Class: change.File, File: &file}
		require.NoError(t, Files{}.Prepare(&c))
		_, err = interruptAfter(0, func() (int, error) { return 0, Files{}.Apply(c) })
		require.NoError(t, err, "whoever is interrupted has set the limit all the same")
		require.NoError(t, Files{}.Revert(c))
	})
	t.Run("threads", func(t *testing.T) {
		startIn(t, 8, child2)
		file, limit, running, err := g.ThreadControl()
		require.NoError(t, err)
		require.Zero(t, limit)
		undo := lower(t, file, strconv.FormatInt(running+1, 10))
		within(t, func() {
			// This process has more threads than there is room for.
			_, err := os.StartProcess("/bin/true", []string{"true"}, &os.ProcAttr{})
			require.ErrorIs(t, err, unix.EAGAIN)
		})
		require.Positive(t, undo())
	})
	t.Run("disk", func(t *testing.T) {
		var st unix.Stat_t
		require.NoError(t, unix.Stat("/scratch", &st))
		files, err := g.DiskControls()
		require.NoError(t, err)
		device := fmt.Sprintf("%d:%d", unix.Major(st.Dev), unix.Minor(st.Dev))
		put(t, child2+"/io.max", device+" rbps=104857600")
		undo := lower(t, files["wiops"], device+" wiops=20")
		var took time.Duration
		within(t, func() { took = writeDirectly(t, 40) })
		require.GreaterOrEqual(t, undo(), uint64(40))
		require.Greater(t, took, 1500*time.Millisecond, "40 writes at 20 a second")
		require.Equal(t, device+" rbps=104857600 wbps=max riops=max wiops=max", get(t, child2, "io.max"))

		f := files["wiops"]
		f.New = device + " riops=20 wiops=20"
		c := change.Change{Class: change.File, File: &f}
		h := Files{Yield: true}
		require.NoError(t, h.Prepare(&c))
		require.NoError(t, h.Apply(c))
		put(t, child2+"/io.max", device+" wiops=500")
		require.NoError(t, h.Revert(c))
		require.Equal(t, device+" rbps=104857600 wbps=max riops=max wiops=500", get(t, child2, "io.max"),
			"what somebody else has set stays, and nothing else")
	})
}

// within runs f while this process is in the child.
func within(t *testing.T, f func()) {
	t.Helper()
	put(t, child2+"/cgroup.procs", strconv.Itoa(os.Getpid()))
	defer put(t, root2+"/cgroup.procs", strconv.Itoa(os.Getpid()))
	f()
}

// writeDirectly writes blocks past the page cache and returns how long it took.
func writeDirectly(t *testing.T, blocks int) time.Duration {
	t.Helper()
	path := filepath.Join("/scratch", "direct")
	fd, err := unix.Open(path, unix.O_CREAT|unix.O_WRONLY|unix.O_DIRECT, 0o600)
	require.NoError(t, err)
	defer os.Remove(path)
	defer unix.Close(fd)
	const block = 4096
	room := make([]byte, 2*block)
	skip := block - int(uintptr(unsafe.Pointer(&room[0]))%block)
	begun := time.Now()
	for i := range blocks {
		_, err := unix.Pwrite(fd, room[skip:skip+block], int64(i*block))
		require.NoError(t, err)
	}
	return time.Since(begun)
}
