package exhaust

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/node/keeper"
	"github.com/mooring-dev/mooring/agent/system/safefile"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

func TestAVolumeThatDoesNotAnswerIsNotWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := New("/proc")
		r := change.LoadRule{Resource: change.Reads, PID: os.Getpid()}
		back := make(chan struct{})
		go func() {
			_, _ = safefile.Await(&h.files, time.Hour, "open data directory "+h.dataDir(r),
				func() (*os.File, error) { <-back; return nil, nil })
		}()
		synctest.Wait()
		require.ErrorContains(t, h.Prepare(&change.Change{Class: change.Load, Load: &r}), "no response within 2s")
		close(back)
	})
}

// TestMain lets the test binary stand in for the agent's: Apply starts it again as
// a load. It also is an agent that can be killed, and a database.
func TestMain(m *testing.M) {
	if len(os.Args) == 3 {
		switch os.Args[1] {
		case Command:
			if Main(os.Args[2]) != nil {
				os.Exit(1)
			}
			os.Exit(0)
		case "agent":
			agent(os.Args[2])
		case "database":
			database()
		}
	}
	os.Exit(m.Run())
}

// logins are those of the tests' agents; kernel tests have servers to log in to.
var logins Logins = &account{password: secret}

// leaves is the variable that has an agent's loads leave its cgroups, which are at that path.
const leaves = "LOADS_LEAVE"

// agent carries out a rule, says so, and renews its lease until it is killed, or
// until something comes on its standard input: then it goes silent.
func agent(rule string) {
	var r change.LoadRule
	if err := json.Unmarshal([]byte(rule), &r); err != nil {
		panic(err)
	}

	h := New("/proc")
	c := change.Change{Class: change.Load, Load: &r}
	h.Logins = logins
	if root := os.Getenv(leaves); root != "" {
		h.Leave = func(pid int) error { return keeper.Leave(root, pid) }
	}
	if err := h.Prepare(&c); err != nil {
		panic(err)
	}

	if err := h.Apply(c); err != nil {
		panic(err)
	}

	silent := make(chan struct{})
	go func() {
		_, _ = os.Stdin.Read(make([]byte, 1)) // its end counts as well
		close(silent)
	}()
	go func() { // a login can take longer than a lease
		if err := h.AwaitLogin(c); err != nil {
			panic(err)
		}
		fmt.Println("applied")
	}()
	for {
		select {
		case <-silent:
			time.Sleep(time.Hour)
		case <-time.After(Lease / 3):
			if err := h.Renew(); err != nil {
				panic(err)
			}
		}
	}
}

// database takes as many MiB as each line of its standard input says.
func database() {
	var mine [][]byte
	fmt.Println("serving")
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		mib, err := strconv.Atoi(lines.Text())
		if err != nil {
			panic(err)
		}
		more := make([]byte, mib<<20)
		for i := 0; i < len(more); i += os.Getpagesize() {
			more[i] = 1
		}
		mine = append(mine, more)
		fmt.Println("has", len(mine))
	}
}

// child is a process of the test's.
type child struct {
	*exec.Cmd
	in  *os.File
	out *bufio.Reader
}

// run starts this program in a role, in a directory, and waits for its first line.
func run(t *testing.T, role, argument, dir string) *child {
	t.Helper()
	r, w, err := os.Pipe()
	require.NoError(t, err)
	c := &child{Cmd: exec.Command("/proc/self/exe", role, argument), in: w}
	c.Stdin = r
	c.Stderr = os.Stderr
	c.Dir = dir
	out, err := c.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, c.Start())
	require.NoError(t, r.Close())
	t.Cleanup(func() {
		c.kill()
		require.NoError(t, w.Close())
	})
	c.out = bufio.NewReader(out)
	c.line(t)
	return c
}

func (c *child) line(t *testing.T) string {
	t.Helper()
	line, err := c.out.ReadString('\n')
	require.NoError(t, err)
	return strings.TrimSpace(line)
}

// kill ends the process as the kernel does, and waits for it.
func (c *child) kill() {
	if c.ProcessState == nil {
		_ = c.Process.Kill()
		_ = c.Wait()
	}
}

// busy is a load that needs no privilege: it stays in the test's own cgroups.
func busy(life int, d time.Duration) change.LoadRule {
	return change.LoadRule{Resource: change.Processor, PID: life, Life: life, Millicores: 50, Deadline: bootTime() + d}
}

func encode(t *testing.T, r change.LoadRule) string {
	t.Helper()
	b, err := json.Marshal(r)
	require.NoError(t, err)
	return string(b)
}

// requireGone waits until nothing carries out the rule.
func requireGone(t *testing.T, r change.LoadRule, within time.Duration) {
	t.Helper()
	require.LessOrEqual(t, kerneltest.Overrun(time.Now(), func() bool {
		left, err := findProcesses("/proc", encodeRule(r))
		require.NoError(t, err)
		return len(left) > 0
	}), within)
}

func TestALoadUsesWhatItIsToldAndEndsWhenTold(t *testing.T) {
	h := New("/proc")
	c := change.Change{Class: change.Load}
	r := busy(os.Getpid(), time.Minute)
	c.Load = &r
	require.NoError(t, h.Prepare(&c))
	require.NoError(t, h.Apply(c))
	left, err := h.Remains(c)
	require.NoError(t, err)
	require.Len(t, left, 1)
	pid, err := strconv.Atoi(strings.TrimPrefix(left[0], "process "))
	require.NoError(t, err)
	require.True(t, h.Owns(pid))
	require.False(t, h.Owns(os.Getpid()))
	adj, err := os.ReadFile(fmt.Sprintf("/proc/%d/oom_score_adj", pid))
	require.NoError(t, err)
	require.Equal(t, "1000\n", string(adj))
	n, err := h.Hits(c)
	require.NoError(t, err)
	require.Positive(t, n)
	require.NoError(t, h.Renew())
	require.Empty(t, h.Ended(c))
	require.NoError(t, h.Revert(c))
	left, err = h.Remains(c)
	require.NoError(t, err)
	require.Empty(t, left)
	require.NoError(t, h.Revert(c), "twice is fine")
}

func TestALoadEndsByItself(t *testing.T) {
	apply := func(t *testing.T, r change.LoadRule) (*Handler, change.Change) {
		h := New("/proc")
		c := change.Change{Class: change.Load, Load: &r}
		require.NoError(t, h.Apply(c))
		t.Cleanup(func() { require.NoError(t, h.Close()) })
		return h, c
	}
	t.Run("at its deadline", func(t *testing.T) {
		h, c := apply(t, busy(os.Getpid(), 5*time.Second))
		require.Eventually(t, func() bool { return h.Renew() != nil || h.Ended(c) != "" }, 10*time.Second, 10*time.Millisecond)
		require.Equal(t, "deadline", h.Ended(c))
		require.GreaterOrEqual(t, bootTime(), c.Load.Deadline)
	})
	t.Run("with the process it lives with", func(t *testing.T) {
		db := run(t, "database", "", "")
		h, c := apply(t, busy(db.Process.Pid, time.Minute))
		db.kill()
		require.Eventually(t, func() bool { return h.Ended(c) != "" }, 5*time.Second, time.Millisecond)
		require.Contains(t, h.Ended(c), "target process has exited")
		require.False(t, h.Owns(h.running[encodeRule(*c.Load)].os.Pid), "the next process of that number is another's")
		n, err := h.Hits(c)
		require.NoError(t, err)
		require.Positive(t, n, "what it used is known afterwards")
	})
	t.Run("with an agent that is killed", func(t *testing.T) {
		r := busy(os.Getpid(), time.Minute)
		a := run(t, "agent", encode(t, r), "")
		a.kill()
		requireGone(t, r, 5*time.Second)
		require.NoError(t, New("/proc").Revert(change.Change{Class: change.Load, Load: &r}), "the next agent finds nothing to undo")
	})
	t.Run("with an agent that is stuck", func(t *testing.T) {
		r := busy(os.Getpid(), time.Minute)
		a := run(t, "agent", encode(t, r), "")
		time.Sleep(Lease + time.Second)
		left, err := findProcesses("/proc", encodeRule(r))
		require.NoError(t, err)
		require.Len(t, left, 1, "it goes on while its lease is renewed")
		_, err = a.in.Write([]byte("x"))
		require.NoError(t, err)
		requireGone(t, r, Lease+5*time.Second)
	})
}

func TestLoadScanBoundsItsReads(t *testing.T) {
	proc := t.TempDir()
	line := "mooring-agent\x00" + Command + "\x00rule\x00"
	for pid, length := range map[string]int64{"7": int64(len(line)), "8": int64(len(line)) + 1, "9": 1 << 40} {
		require.NoError(t, os.Mkdir(filepath.Join(proc, pid), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(proc, pid, "cmdline"), []byte(line), 0o600))
		require.NoError(t, os.Truncate(filepath.Join(proc, pid, "cmdline"), length))
	}
	found, err := findProcesses(proc, "rule")
	require.NoError(t, err)
	require.Equal(t, []int{7}, found)
}

func TestALoadThatCannotBeginIsTold(t *testing.T) {
	_, err := start(`{"resource":"moon"}`, os.Getpid(), nil)
	require.ErrorContains(t, err, `unknown resource "moon"`)
	_, err = start(`{`, os.Getpid(), nil)
	require.ErrorContains(t, err, "read rule")
	db := run(t, "database", "", "")
	db.kill()
	_, err = start(encodeRule(busy(1, time.Minute)), db.Process.Pid, nil)
	require.ErrorContains(t, err, "has exited")
	r := busy(os.Getpid(), -time.Second)
	err = New("/proc").Apply(change.Change{Class: change.Load, Load: &r})
	require.ErrorContains(t, err, "deadline has passed")
}

func TestALoadBeginsOnlyOnceItHasLeftTheAgentsCgroups(t *testing.T) {
	h := New("/proc")
	r := busy(os.Getpid(), time.Minute)
	c := change.Change{Class: change.Load, Load: &r}
	left := 0
	h.Leave = func(pid int) error {
		left = pid
		return errors.New("no room")
	}
	require.ErrorContains(t, h.Apply(c), "out of the agent's cgroup: no room")
	require.Equal(t, h.running[encodeRule(r)].os.Pid, left)
	require.NoError(t, h.Revert(c))
}

func TestLoadUsesTheAgentsCPUs(t *testing.T) {
	var own, one, now unix.CPUSet
	require.NoError(t, unix.SchedGetaffinity(0, &own))
	for cpu := range 1024 {
		if own.IsSet(cpu) && one.Count() == 0 {
			one.Set(cpu)
		}
	}

	child := run(t, "database", "", "")
	require.NoError(t, unix.SchedSetaffinity(child.Process.Pid, &one)) // as its new cgroup has it
	require.NoError(t, restrictToAgentCPUs(child.Process.Pid))
	require.NoError(t, unix.SchedGetaffinity(child.Process.Pid, &now))
	require.Equal(t, own, now)
}

func TestALoadThatIsJustEndingHoldsNothing(t *testing.T) {
	child, err := os.StartProcess("/bin/true", []string{"true"}, &os.ProcAttr{})
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", child.Pid))
		return err == nil && strings.Contains(string(stat), ") Z ")
	}, 10*time.Second, time.Millisecond)
	n, err := usage(change.LoadRule{Resource: change.Space}, &process{os: child})()
	require.NoError(t, err, "its deadline is the agent's as well")
	require.Zero(t, n)
	_, err = child.Wait()
	require.NoError(t, err)
}

func TestBurningAllocatesNothing(t *testing.T) {
	x := uint64(1)
	require.Zero(t, testing.AllocsPerRun(100, func() {
		clock(unix.CLOCK_THREAD_CPUTIME_ID)
		spin(&x)
	}))
}

// pod makes files that look like a pod's cgroup.
func pod(t *testing.T, files map[string]string) change.LoadRule {
	t.Helper()
	dir := t.TempDir()
	for name, value := range files {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(value+"\n"), 0o644))
	}
	fi, err := os.Stat(dir)
	require.NoError(t, err)
	return change.LoadRule{
		Resource: change.Memory, PID: 1, Life: os.Getpid(), PPM: 900_000, FreeBytes: 16 << 20, Deadline: time.Hour,
		Groups: []change.Group{{Path: dir, ID: fi.Sys().(*syscall.Stat_t).Ino}},
	}
}

func TestAMemoryLoadFollowsTheDatabase(t *testing.T) {
	const mib = 1 << 20
	r := pod(t, map[string]string{"memory.max": fmt.Sprint(200 * mib)})
	use := func(database int64) {
		t.Helper()
		stat := fmt.Sprintf("anon %d\nfile %d\n", database, 50*mib)
		require.NoError(t, os.WriteFile(filepath.Join(r.Groups[0].Path, "memory.stat"), []byte(stat), 0o644))
	}
	b := &ballast{rule: r}
	held := func() (n int64) {
		for i := 0; i < len(b.area); i += os.Getpagesize() {
			n += int64(b.area[i]) * int64(os.Getpagesize())
		}
		return n
	}
	use(100 * mib)
	require.NoError(t, b.adjust())
	require.EqualValues(t, 80*mib, held(), "90 % of 200 MiB less what is in use; page cache is not")
	use(100*mib + held())
	require.NoError(t, b.adjust())
	require.EqualValues(t, 80*mib, held())
	use(130*mib + held())
	require.NoError(t, b.adjust())
	require.EqualValues(t, 50*mib, held(), "it gives back what the database took")
	use(500 * mib)
	require.NoError(t, b.adjust())
	require.Zero(t, held())

	// Of a larger pod a part is held beyond what the kernel may take.
	require.NoError(t, os.WriteFile(filepath.Join(r.Groups[0].Path, "memory.max"), fmt.Appendln(nil, 600*mib), 0o644))
	b = &ballast{rule: r}
	use(240 * mib)
	for range 2 {
		require.NoError(t, b.adjust())
		use(240*mib + held())
	}
	require.EqualValues(t, 300*mib, held())
	require.EqualValues(t, 44*mib, b.end-b.cushion)
	use(300*mib + held())
	require.NoError(t, b.adjust())
	require.EqualValues(t, 240*mib, held())
	require.NoError(t, os.WriteFile(filepath.Join(r.Groups[0].Path, "memory.max"), []byte("max\n"), 0o644))
	require.ErrorContains(t, b.adjust(), "no memory limit")
}

func TestAPodThatWouldSufferIsRefused(t *testing.T) {
	const (
		limit = "209715200"
		stat  = "anon 104857600\nfile 0"
	)
	for name, c := range map[string]struct {
		files map[string]string
		says  string
	}{
		"fit": {map[string]string{"memory.max": limit, "memory.stat": stat, "memory.oom.group": "0"}, ""},
		"fit on version 1": {
			map[string]string{
				"memory.limit_in_bytes": limit,
				"memory.stat":           "total_rss 104857600",
				"memory.oom_control":    "oom_kill_disable 0\nunder_oom 0",
			}, "",
		},
		"killed as a whole": {
			map[string]string{"memory.max": limit, "memory.stat": stat, "memory.oom.group": "1"}, "memory.oom.group",
		},
		"nobody is killed": {
			map[string]string{
				"memory.limit_in_bytes": limit,
				"memory.stat":           "total_rss 0",
				"memory.oom_control":    "oom_kill_disable 1\nunder_oom 0",
			}, "OOM killer is disabled",
		},
		"no limit": {map[string]string{"memory.max": "max", "memory.stat": stat}, "no memory limit"},
		"full already": {
			map[string]string{"memory.max": limit, "memory.stat": "anon 199999999"}, "the load would allocate nothing",
		},
		"more than the node can spare": {map[string]string{"memory.max": "1125899906842624", "memory.stat": stat}, "can spare only"},
	} {
		t.Run(name, func(t *testing.T) {
			r := pod(t, c.files)
			err := New("/proc").Prepare(&change.Change{Class: change.Load, Load: &r})
			if c.says != "" {
				require.ErrorContains(t, err, c.says)
				return
			}
			require.NoError(t, err)
			require.EqualValues(t, 100<<20, r.Before)
		})
	}

	r := pod(t, nil)
	r.Groups[0].ID++
	require.ErrorContains(t, New("/proc").Prepare(&change.Change{Class: change.Load, Load: &r}), "was recreated")
}

func TestConnectionsTakeNoMemoryThatOthersNeed(t *testing.T) {
	proc := t.TempDir()
	// A tenth of all and 100 MiB are not to spare, nor is page cache in use: 900 MiB are.
	const info = "MemTotal: 10240000 kB\nMemFree: 1024000 kB\nMemAvailable: 8192000 kB\nActive(file): 6144000 kB\nInactive(file): 1024000 kB\n"
	require.NoError(t, os.WriteFile(filepath.Join(proc, "meminfo"), []byte(info), 0o600))
	r := change.LoadRule{Resource: change.Connections, Count: 5000, NodeBytes: 900 << 20}
	require.NoError(t, New(proc).Prepare(&change.Change{Class: change.Load, Load: &r}))
	r.NodeBytes++
	require.ErrorContains(t, New(proc).Prepare(&change.Change{Class: change.Load, Load: &r}), "can spare only 900Mi")
}

func TestOnlyFileSystemsThatGiveAllBackAreFilled(t *testing.T) {
	h := New("/proc")
	db := run(t, "database", "", "/dev/shm")
	r := change.LoadRule{Resource: change.Space, PID: db.Process.Pid, Life: db.Process.Pid, Deadline: time.Hour}
	require.ErrorContains(t, h.Prepare(&change.Change{Class: change.Load, Load: &r}), "has moved to device")
	var st unix.Stat_t
	require.NoError(t, unix.Stat("/dev/shm", &st))
	r.Major = unix.Major(st.Dev)
	r.Minor = unix.Minor(st.Dev)
	require.ErrorContains(t, h.Prepare(&change.Change{Class: change.Load, Load: &r}), "only ext4 and XFS")
	db.kill()
	require.ErrorContains(t, h.Prepare(&change.Change{Class: change.Load, Load: &r}), "open data directory")
}

func TestADataDirectoryMayBeAnotherThanTheWorkingOne(t *testing.T) {
	h := New("/proc")
	var st unix.Stat_t
	require.NoError(t, unix.Stat("/dev/shm", &st))
	r := change.LoadRule{
		Resource:  change.Space,
		PID:       os.Getpid(),
		Major:     unix.Major(st.Dev),
		Minor:     unix.Minor(st.Dev),
		Directory: "/dev/shm",
	}
	_, err := h.openSpace(&r)
	require.ErrorContains(t, err, "only ext4 and XFS", "which is said of the right device alone")
	volume, err := h.findVolume(r)
	require.NoError(t, err)
	require.NoError(t, volume.Close())

	r.Directory = filepath.Join(t.TempDir(), "data")
	require.NoError(t, os.Symlink("/dev/shm", r.Directory))
	_, err = h.findVolume(r)
	require.ErrorIs(t, err, unix.ELOOP)
}
