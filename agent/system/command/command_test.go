package command

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
)

const valid = `[{
	"name": "stale-mount", "help": "It does not answer.", "timeout": "2s",
	"start": ["/bin/true", "block", "{volume}"], "revert": ["/bin/true", "free", "{volume}"],
	"parameters": [{"name": "volume", "pattern": "backup-[0-9]|-f|all", "help": "which one"}]
}, {"name": "plain", "start": ["/bin/true"], "revert": ["/bin/true"]}]`

func TestOnlyAllowedCommandsRun(t *testing.T) {
	l, err := parse([]byte(valid))
	require.NoError(t, err)
	require.Equal(t, []string{"stale-mount", "plain"}, l.Names())
	got, err := l.Resolve("stale-mount", map[string]string{"volume": "backup-1"})
	require.NoError(t, err)
	require.Equal(t, change.CommandRun{
		Name:    "stale-mount",
		Start:   []string{"/bin/true", "block", "backup-1"},
		Revert:  []string{"/bin/true", "free", "backup-1"},
		Timeout: 2 * time.Second,
	}, got)
	again, err := l.Resolve("stale-mount", map[string]string{"volume": "backup-2"})
	require.NoError(t, err)
	require.Equal(t, "backup-2", again.Start[2], "the list itself keeps its places")
	got, err = l.Resolve("plain", nil)
	require.NoError(t, err)
	require.Equal(t, DefaultTimeout, got.Timeout)
	for name, c := range map[string]struct {
		command   string
		arguments map[string]string
		says      string
	}{
		"another command":      {"rm", nil, `does not allow command "rm"; allowed commands: stale-mount, plain`},
		"no argument":          {"stale-mount", nil, `requires the argument "volume" (which one backup-`},
		"another value":        {"stale-mount", map[string]string{"volume": "root"}, `is "root" and must match`},
		"a value with a tail":  {"stale-mount", map[string]string{"volume": "backup-1; reboot"}, "must match"},
		"a value with a line":  {"stale-mount", map[string]string{"volume": "all\n"}, "must match"},
		"a value with a head":  {"stale-mount", map[string]string{"volume": "not all"}, "must match"},
		"an option":            {"stale-mount", map[string]string{"volume": "-f"}, "would read as an option"},
		"an unknown argument":  {"stale-mount", map[string]string{"volume": "all", "force": "1"}, `has no argument "force"`},
		"any argument at all":  {"plain", map[string]string{"volume": "all"}, `has no argument "volume"`},
		"a command of no name": {"", nil, "does not allow command"},
	} {
		t.Run(name+" is refused", func(t *testing.T) {
			_, err := l.Resolve(c.command, c.arguments)
			require.ErrorContains(t, err, c.says)
		})
	}
}

func TestAListIsReadStrictly(t *testing.T) {
	for name, c := range map[string]struct{ old, fresh, says string }{
		"an unknown field":   {`"help"`, `"shell"`, `unknown field "shell"`},
		"a relative program": {`"/bin/true", "block"`, `"true", "block"`, "start must start with the absolute path"},
		"no way back":        {`, "revert": ["/bin/true", "free", "{volume}"]`, ``, "revert must start with the absolute path"},
		"a part of an argument": {
			`"free", "{volume}"`, `"free", "--on={volume}"`,
			`revert has the argument "--on={volume}", but a parameter must be a whole argument`,
		},
		"an unknown parameter":      {`"free", "{volume}"`, `"free", "{disk}"`, `"{disk}", but a parameter must be a whole argument`},
		"a long timeout":            {`"2s"`, `"1m"`, `timeout "1m" must be a duration of at most 10s`},
		"no pattern":                {`"backup-[0-9]|-f|all"`, `""`, `parameter "volume" has no valid pattern`},
		"a pattern that breaks out": {`"backup-[0-9]|-f|all"`, `"a)|(b"`, `parameter "volume" has no valid pattern`},
		"two of one name":           {`"plain"`, `"stale-mount"`, `"stale-mount" is defined twice`},
		"a name with blanks":        {`"plain"`, `"plain text"`, "lowercase letters"},
		"something behind":          {`["/bin/true"]}]`, `["/bin/true"]}] []`, "content after the list"},
	} {
		t.Run(name+" is refused", func(t *testing.T) {
			require.Contains(t, valid, c.old)
			_, err := parse([]byte(strings.Replace(valid, c.old, c.fresh, 1)))
			require.ErrorContains(t, err, c.says)
		})
	}

	_, err := parse([]byte("[]"))
	require.ErrorContains(t, err, "contains no command")
}

func TestTheListThatIsDocumentedIsTaken(t *testing.T) {
	text, err := os.ReadFile("../../../docs/reference/experiments.md")
	require.NoError(t, err)
	_, list, _ := strings.Cut(string(text), "```json\n")
	list, _, _ = strings.Cut(list, "```")
	l, err := parse([]byte(list))
	require.NoError(t, err)
	_, err = l.Resolve("stale-mount", map[string]string{"volume": "backup-1"})
	require.NoError(t, err)
}

func TestCommandWritableByOthersIsRejected(t *testing.T) {
	list := filepath.Join(t.TempDir(), "folder", "commands.json")
	require.NoError(t, os.Mkdir(filepath.Dir(list), 0o755))
	require.NoError(t, os.WriteFile(list, []byte(valid), 0o644))
	_, err := Read(list)
	require.NoError(t, err)
	for _, path := range []string{list, filepath.Dir(list)} {
		info, err := os.Stat(path)
		require.NoError(t, err)
		for _, bit := range []os.FileMode{0o020, 0o002} {
			require.NoError(t, os.Chmod(path, info.Mode()|bit))
			_, err = Read(list)
			require.ErrorContains(t, err, "users other than root could change what runs as root: "+path)
			c := change.Change{Class: change.Command, Command: &change.CommandRun{Name: "x", Start: []string{list}, Revert: []string{list}}}
			require.ErrorContains(t, Handler{Dir: t.TempDir()}.Prepare(&c), "users other than root")
		}
		require.NoError(t, os.Chmod(path, info.Mode()))
	}

	_, err = Read(filepath.Dir(list))
	require.ErrorContains(t, err, "is not a regular file")
	require.ErrorContains(t, Handler{}.Prepare(&change.Change{Command: &change.CommandRun{Start: []string{list}, Revert: []string{list}}}),
		"cannot run")
}

func TestReadOnlyMountSkipsModeCheckButNotOwnerCheck(t *testing.T) {
	other := os.Geteuid() + 1000
	require.NoError(t, checkPermissions("/x", 0, 0o777, true), "as ConfigMaps are")
	require.ErrorContains(t, checkPermissions("/x", 0, 0o777, false), "/x has mode")
	for _, readOnly := range []bool{false, true} {
		require.ErrorContains(t, checkPermissions("/x", other, 0o755, readOnly), "/x belongs to user")
		require.NoError(t, checkPermissions("/x", os.Geteuid(), 0o755, readOnly))
	}
}

// faulty is a command whose programs write down what they were told.
func faulty(t *testing.T, start, revert string) (c change.Change, said func() string) {
	t.Helper()
	dir := t.TempDir()
	log := filepath.Join(dir, "log")
	program := func(name, body string) []string {
		path := filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(path, []byte("#!/bin/sh\n"+body+"\n"), 0o755))
		return []string{path, log}
	}
	group := filepath.Join(dir, "group")
	require.NoError(t, os.MkdirAll(filepath.Join(group, "below"), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(group, "below", "cgroup.procs"), []byte("41\n42\n"), 0o644))
	info, err := os.Stat(group)
	require.NoError(t, err)
	c = change.Change{Class: change.Command, Command: &change.CommandRun{
		Name: "x", Start: program("start", start), Revert: program("revert", revert), Timeout: 2 * time.Second,
		Instance: "shop/db-0", PodUID: "u-1", PID: 42, Group: change.Group{Path: group, ID: info.Sys().(*syscall.Stat_t).Ino},
	}}
	require.NoError(t, Handler{Dir: filepath.Join(dir, "debts")}.Prepare(&c))
	return c, func() string {
		b, err := os.ReadFile(log)
		if err != nil {
			return ""
		}
		return string(b)
	}
}

func TestAProgramIsToldItsTargetAndNothingElse(t *testing.T) {
	t.Setenv("SECRET", "of the agent")
	const tell = `/usr/bin/env | /usr/bin/grep -v -e ^PWD= -e ^_= -e ^SHLVL= | /usr/bin/sort >>$1`
	c, said := faulty(t, tell, tell)
	require.NoError(t, Handler{}.Apply(c))
	require.Equal(t, "MOORING_CGROUP="+c.Command.Group.Path+"\nMOORING_INSTANCE=shop/db-0\nMOORING_PID=42\nMOORING_POD_UID=u-1\n", said())
	before := said()
	// The container was started again meanwhile.
	c.Command.Group.ID++
	require.NoError(t, Handler{}.Revert(c))
	require.Equal(t, "MOORING_INSTANCE=shop/db-0\nMOORING_POD_UID=u-1\n", strings.TrimPrefix(said(), before))
}

func TestCommandDoesNotInheritAgentProtection(t *testing.T) {
	const score = "/proc/self/oom_score_adj"
	before, err := os.ReadFile(score)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, os.WriteFile(score, before, 0)) })
	want := "0\n"
	if os.WriteFile(score, []byte("0"), 0) != nil {
		want = "1000\n" // a desktop's session allows no less than its own
	}

	// To have less than 0, as the agent has, takes a capability; to have more does not.
	require.NoError(t, os.WriteFile(score, []byte("1000"), 0))
	c, said := faulty(t, "/usr/bin/cat "+score+" >>$1", "/usr/bin/cat "+score+" >>$1")
	require.NoError(t, Handler{}.Apply(c))
	require.NoError(t, Handler{}.Revert(c))
	require.Equal(t, want+want, said())
	own, err := os.ReadFile(score)
	require.NoError(t, err)
	require.Equal(t, "1000\n", string(own))
}

func TestRevertRunsOnce(t *testing.T) {
	c, said := faulty(t, "echo start >>$1", "sleep 0.1; echo revert >>$1")
	require.NoError(t, Handler{}.Revert(c))
	require.Empty(t, said(), "nothing was done, so nothing is owed")
	require.NoError(t, Handler{}.Apply(c))
	require.True(t, Owed(c.Command))
	// The agent and its keeper, at the deadline.
	var both sync.WaitGroup
	errs := make([]error, 2)
	for i := range errs {
		both.Go(func() { errs[i] = Handler{}.Revert(c) })
	}

	both.Wait()
	require.Equal(t, []error{nil, nil}, errs)
	require.Equal(t, "start\nrevert\n", said())
	require.False(t, Owed(c.Command))
}

func TestRevertWaitsForApply(t *testing.T) {
	c, said := faulty(t, "echo begin >>$1; sleep 0.5; echo end >>$1", "echo revert >>$1")
	var there sync.WaitGroup
	there.Go(func() { _ = Handler{}.Apply(c) })
	require.Eventually(t, func() bool { return said() != "" }, time.Minute, time.Millisecond)
	require.NoError(t, Handler{}.Revert(c))
	there.Wait()
	require.Equal(t, "begin\nend\nrevert\n", said())
}

func TestRevertWaitsForLeftoverApplyProcesses(t *testing.T) {
	const child = "(sleep 0.5; echo child >>$1) </dev/null >/dev/null 2>&1 &"
	c, said := faulty(t, child+" exit 1", "echo revert >>$1")
	require.ErrorContains(t, Handler{}.Apply(c), "exit status 1")
	require.NoError(t, Handler{}.Revert(c))
	require.Equal(t, "child\nrevert\n", said())

	// One that start leaves running on purpose is the fault itself.
	const untilReverted = "(timeout 60 sh -c 'until [ -s $0 ]; do sleep 0.1; done' $1; echo child >>$1)"
	c, said = faulty(t, untilReverted+" </dev/null >/dev/null 2>&1 &", "echo revert >>$1")
	require.NoError(t, Handler{}.Apply(c))
	require.NoError(t, Handler{}.Revert(c))
	require.Eventually(t, func() bool { return said() == "revert\nchild\n" }, time.Minute, 10*time.Millisecond)
}

func TestAProgramThatFailsSaysWhy(t *testing.T) {
	c, said := faulty(t, "exit 0",
		`echo tried >>$1; i=0; while [ $i -lt 2000 ]; do echo "line $i"; i=$((i+1)); done; echo no such volume >&2; exit 3`)
	require.NoError(t, Handler{}.Apply(c))
	for i := range 2 {
		err := Handler{}.Revert(c)
		require.ErrorContains(t, err, "exit status 3")
		require.ErrorContains(t, err, `no such volume\n"`)
		require.Less(t, len(err.Error()), 2*maxOutput)
		require.True(t, Owed(c.Command), "it is tried again")
		require.Equal(t, strings.Repeat("tried\n", i+1), said())
	}
}

func TestAProgramThatHangsIsKilledWithItsChildren(t *testing.T) {
	c, said := faulty(t, "echo $$ >>$1; sleep 600 & sleep 600", "exit 0")
	c.Command.Timeout = 300 * time.Millisecond
	begun := time.Now()
	require.ErrorContains(t, Handler{}.Apply(c), "timed out after 300ms and was killed")
	require.Less(t, time.Since(begun), 5*time.Second)
	var group int
	_, err := fmt.Sscan(said(), &group)
	require.NoError(t, err)
	require.Eventually(t, func() bool { return syscall.Kill(-group, 0) == syscall.ESRCH }, time.Minute, 10*time.Millisecond)
	require.True(t, Owed(c.Command), "it may have done a part")
}
