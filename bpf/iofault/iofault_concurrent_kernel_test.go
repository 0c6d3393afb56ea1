//go:build kernel

package iofault

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

// TestFileFaultsOfOneInstanceEndOneByOne has several on the files of one cgroup on one device.
func TestFileFaultsOfOneInstanceEndOneByOne(t *testing.T) {
	f, err := OpenIOFaults()
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, f.Close()) })
	lab := newIOLab(t)
	folder := filepath.Join(filepath.Dir(lab.victim), "log")
	require.NoError(t, os.Mkdir(folder, 0o700))
	log := filepath.Join(folder, "segment")
	require.NoError(t, os.WriteFile(log, make([]byte, 4096), 0o600))
	var st unix.Stat_t
	require.NoError(t, unix.Stat(folder, &st))
	failed := func(n int, with unix.Errno) string { return fmt.Sprintf("%d %d", n, int(with)) }
	hits := func(uid string) uint64 {
		_, hits, ok, err := f.Get(uid)
		require.NoError(t, err)
		require.True(t, ok)
		return hits
	}

	full := lab.rule(time.Minute)
	reads := lab.rule(time.Minute)
	writes := lab.rule(time.Minute)
	full.Inode = st.Ino
	full.Errno = int(unix.ENOSPC)
	reads.Place = change.Places
	reads.Read = true
	reads.Write = false
	writes.Place = 2*change.Places - 1
	writes.Errno = int(unix.EROFS)
	setIO(t, f, "full", full)
	setIO(t, f, "reads", reads)
	setIO(t, f, "writes", writes)
	require.Equal(t, failed(10, unix.ENOSPC), lab.target.ask(t, "write %s 10", log), "the lowest place has it")
	require.Equal(t, failed(20, unix.EROFS), lab.target.ask(t, "write %s 20", lab.victim))
	require.Equal(t, failed(30, unix.EIO), lab.target.ask(t, "read %s 30", lab.victim))
	require.Equal(t, "0 0", lab.neighbour.ask(t, "write %s 10", log))
	require.Equal(t, []uint64{10, 20, 30}, []uint64{hits("full"), hits("writes"), hits("reads")})

	require.NoError(t, f.Clear("full"))
	require.Equal(t, failed(10, unix.EROFS), lab.target.ask(t, "write %s 10", log))
	require.Equal(t, failed(10, unix.EIO), lab.target.ask(t, "read %s 10", lab.victim))
	require.NoError(t, f.Clear("writes"))
	require.Equal(t, "0 0", lab.target.ask(t, "write %s 10", log))
	require.Equal(t, failed(10, unix.EIO), lab.target.ask(t, "read %s 10", lab.victim))
	require.EqualValues(t, 50, hits("reads"), "it counts on")

	// Each has a deadline of its own.
	full.Deadline = kernel.BootTime() + 10*time.Second
	setIO(t, f, "soon", full)
	kerneltest.SleepUntil(t, full.Deadline)
	require.Equal(t, "0 0", lab.target.ask(t, "write %s 10", log))
	require.Equal(t, failed(10, unix.EIO), lab.target.ask(t, "read %s 10", lab.victim))
	require.NoError(t, f.Clear("soon"))
	require.NoError(t, f.Clear("reads"))
	require.Equal(t, "0 0", lab.target.ask(t, "read %s 10", lab.victim))
	require.Empty(t, f.links)
}

// TestFileFaultsAnswerWhileTheirProgramsAreDetached stands in for a kernel that takes its time by holding the lock of the links.
func TestFileFaultsAnswerWhileTheirProgramsAreDetached(t *testing.T) {
	f, err := OpenIOFaults()
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, f.Close()) })
	lab := newIOLab(t)
	first := lab.rule(time.Minute)
	second := lab.rule(time.Minute)
	second.Place = 1
	setIO(t, f, "first", first)
	setIO(t, f, "second", second)
	held, err := f.Shut("first")
	require.NoError(t, err)
	require.True(t, held)
	require.NoError(t, f.Detach())
	require.Equal(t, fmt.Sprintf("10 %d", int(unix.EIO)), lab.target.ask(t, "write %s 10", lab.victim), "the other rule keeps the programs")

	f.linksMu.Lock()
	answered := make(chan error, 1)
	go func() {
		_, shut := f.Shut("second")
		_, _, _, got := f.Get("second")
		_, listed := f.Rules(second.CgroupID)
		answered <- errors.Join(shut, got, listed, f.Renew(kernel.Lease), f.Clear("second"))
	}()
	select {
	case err = <-answered:
	case <-time.After(time.Minute):
		err = errors.New("one of them waits for the links")
	}
	f.linksMu.Unlock()
	require.NoError(t, err)
	require.Equal(t, "0 0", lab.target.ask(t, "write %s 10", lab.victim))
	require.NotEmpty(t, f.links)
	require.NoError(t, f.Detach())
	require.Empty(t, f.links)
}
