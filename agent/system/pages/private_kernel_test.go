//go:build kernel

package pages

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// server starts a process that keeps writing to private memory of its own that lies
// on node 0, in small pages or in transparent huge ones.
func server(t *testing.T, mib int, huge bool) int {
	t.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), "PAGES_SERVER="+strconv.Itoa(mib), "PAGES_HUGE="+strconv.FormatBool(huge), "GOMAXPROCS=1")
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()
	})
	_, err = out.Read(make([]byte, 8))
	require.NoError(t, err)
	return cmd.Process.Pid
}

// serve is that process.
func serve(size string) {
	mib, err := strconv.Atoi(size)
	if err != nil {
		panic(err)
	}

	var first unix.CPUSet
	first.Set(0)
	if err := unix.SchedSetaffinity(0, &first); err != nil {
		panic(err)
	}

	mem, err := unix.Mmap(-1, 0, mib<<20, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS)
	if err != nil {
		panic(err)
	}

	advice := unix.MADV_NOHUGEPAGE
	if os.Getenv("PAGES_HUGE") == "true" {
		advice = unix.MADV_HUGEPAGE
	}
	if err := unix.Madvise(mem, advice); err != nil {
		panic(err)
	}

	const bindTo = 2 // MPOL_BIND
	nodes := uint64(1)
	if _, _, errno := unix.Syscall6(unix.SYS_MBIND, uintptr(unsafe.Pointer(&mem[0])), uintptr(len(mem)), bindTo,
		uintptr(unsafe.Pointer(&nodes)), 64, 0); errno != 0 {
		panic(errno)
	}

	write := func() {
		for i := 0; i < len(mem); i += os.Getpagesize() {
			mem[i]++
		}
	}
	// To read first would map the huge zero page, which a write breaks into small ones.
	for i := 0; i < len(mem); i += os.Getpagesize() {
		mem[i] = 1
	}

	// Where it would like to have its memory is for the cpuset to say from now on.
	if _, _, errno := unix.Syscall6(unix.SYS_MBIND, uintptr(unsafe.Pointer(&mem[0])), uintptr(len(mem)), 0, 0, 0, 0); errno != 0 {
		panic(errno)
	}

	os.Stdout.WriteString("ready\n")
	for {
		write()
		// Balancing goes by processor time, and what it has hidden stays so until
		// it is used.
		for began := time.Now(); time.Since(began) < 3*time.Second; {
			mem[0]++
		}
	}
}

// onNode counts the bytes that /proc/PID/numa_maps has for a node. It sees pages that
// move_pages does not.
func onNode(t *testing.T, pid, node int) int {
	t.Helper()
	b, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/numa_maps")
	require.NoError(t, err)
	pages := 0
	for word := range bytes.FieldsSeq(b) {
		if n, ok := bytes.CutPrefix(word, []byte("N"+strconv.Itoa(node)+"=")); ok {
			count, err := strconv.Atoi(string(n))
			require.NoError(t, err)
			pages += count
		}
	}
	return pages * os.Getpagesize()
}

func TestMemoryIsFoundWhereItWasMoved(t *testing.T) {
	pid := server(t, 96, false)
	for node := range 2 {
		_, err := (&Mover{ProcRoot: "/proc", To: node}).Private(t.Context(), []int{pid})
		require.NoError(t, err)
		shares, err := Where(t.Context(), "/proc", []int{pid})
		require.NoError(t, err)
		require.Greater(t, shares[node], 0.95, "%v", shares)
	}
}

func TestMemoryThatBalancingHidesMovesToo(t *testing.T) {
	require.NoError(t, os.WriteFile("/proc/sys/kernel/numa_balancing", []byte("1"), 0))
	t.Cleanup(func() { require.NoError(t, os.WriteFile("/proc/sys/kernel/numa_balancing", []byte("0"), 0)) })
	for name, huge := range map[string]bool{"in small pages": false, "in transparent huge pages": true} {
		t.Run(name, func(t *testing.T) { hiddenMemoryMoves(t, huge) })
	}
}

func hiddenMemoryMoves(t *testing.T, huge bool) {
	const mib = 96
	pid := server(t, mib, huge)
	hidden := func() int {
		areas, err := mapped("/proc/" + strconv.Itoa(pid))
		require.NoError(t, err)
		f, err := os.Open("/proc/" + strconv.Itoa(pid) + "/pagemap")
		require.NoError(t, err)
		defer f.Close()
		n := 0
		for _, a := range areas {
			if a.end-a.start < mib<<20 || !a.writable() {
				continue
			}
			for at := a.start; at < a.end; at += window {
				r := residentPages{copyOnWrite: map[uintptr]bool{}}
				require.NoError(t, r.read(f, at, min(at+window, a.end)))
				nodes, err := nodesOf(pid, append(r.exclusive, r.common...))
				require.NoError(t, err)
				for _, node := range nodes {
					if node < 0 {
						n++
					}
				}
			}
		}
		return n
	}
	// A process that stands still leaves hidden what is hidden.
	var most int
	require.Eventually(t, func() bool {
		require.NoError(t, syscall.Kill(pid, syscall.SIGSTOP))

		most = hidden()
		if most >= 1000 || !hides(t) {
			return true
		}

		require.NoError(t, syscall.Kill(pid, syscall.SIGCONT))
		return false
	}, time.Minute, 100*time.Millisecond)
	t.Logf("%d pages are hidden from move_pages", most)
	m := &Mover{ProcRoot: "/proc", To: 1}
	began := time.Now()
	left, err := m.Move(t.Context(), []int{pid})
	require.NoError(t, err)
	t.Logf("moved in %v, batches of %d pages", time.Since(began), m.batch)
	require.LessOrEqual(t, left, int64(1<<20))
	require.Greater(t, onNode(t, pid, 1), mib<<20*99/100)
	require.Less(t, onNode(t, pid, 0), mib<<20/100)
	require.NoError(t, syscall.Kill(pid, syscall.SIGCONT))
}

// hides says whether this kernel is one that hides pages.
func hides(t *testing.T) bool {
	t.Helper()
	var u unix.Utsname
	require.NoError(t, unix.Uname(&u))
	return bytes.HasPrefix(u.Release[:], []byte("6.1."))
}

func TestHugePagesThatStayAreCountedInFull(t *testing.T) {
	const (
		pool = "/proc/sys/vm/nr_hugepages"
		huge = 3
	)
	require.NoError(t, os.WriteFile(pool, []byte("8"), 0))
	t.Cleanup(func() { require.NoError(t, os.WriteFile(pool, []byte("0"), 0)) })
	mem, err := unix.Mmap(-1, 0, huge*hugeStride, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS|unix.MAP_HUGETLB)
	require.NoError(t, err)
	defer func() { require.NoError(t, unix.Munmap(mem)) }()
	r, w, err := os.Pipe()
	require.NoError(t, err)
	defer r.Close()
	defer w.Close()
	for at := 0; at < len(mem); at += hugeStride {
		mem[at] = 1
		// A page that a pipe refers to cannot move.
		n, err := unix.Vmsplice(int(w.Fd()), []unix.Iovec{{Base: &mem[at], Len: 1}}, 0)
		require.NoError(t, err)
		require.Equal(t, 1, n)
	}

	areas, err := mapped("/proc/self")
	require.NoError(t, err)
	i := slices.IndexFunc(areas, area.hugetlb)
	require.GreaterOrEqual(t, i, 0)
	nodes, err := nodesOf(0, areas[i].huge(areas[i].start))
	require.NoError(t, err)
	for to := range 2 {
		var there int64
		for _, node := range nodes {
			if int(node) == to {
				there++
			}
		}
		left, err := (&Mover{ProcRoot: "/proc", To: to}).area(t.Context(), nil, areas[i], &residentPages{pid: os.Getpid()})
		require.NoError(t, err)
		require.Equal(t, (huge-there)*hugeStride, left)
	}
}

func TestAProcessThatEndsMeanwhileIsNoError(t *testing.T) {
	pid := server(t, 64, false)
	require.NoError(t, syscall.Kill(pid, syscall.SIGSTOP)) // a busy one takes long here
	m := &Mover{ProcRoot: "/proc", To: 1}
	there := 0
	m.Before = func(context.Context) error {
		if !ended("/proc", pid) {
			there = onNode(t, pid, 1)
			if there > 8<<20 {
				require.NoError(t, syscall.Kill(pid, syscall.SIGKILL))
				require.Eventually(t, func() bool { return ended("/proc", pid) }, 45*time.Second, 10*time.Millisecond)
			}
		}
		return nil
	}
	_, err := m.Move(t.Context(), []int{pid, os.Getpid()})
	require.NoError(t, err)
	require.Greater(t, there, 8<<20)
	require.Less(t, there, 64<<20)
}

func TestAMoveEndsWhenItIsTold(t *testing.T) {
	enough := errors.New("enough")
	batches := 0
	m := &Mover{ProcRoot: "/proc", To: 1, Before: func(context.Context) error {
		batches++
		if batches > 3 {
			return enough
		}

		return nil
	}}
	_, err := m.Move(t.Context(), []int{os.Getpid()})
	require.ErrorIs(t, err, enough)
	require.Equal(t, 4, batches)
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(enough)
	_, err = (&Mover{ProcRoot: "/proc", To: 1}).Move(ctx, []int{os.Getpid()})
	require.ErrorIs(t, err, enough)
}

func TestTheProbeMovesAPage(t *testing.T) {
	detail, err := Probe()
	require.NoError(t, err)
	require.Contains(t, detail, "located and migrated")
}
