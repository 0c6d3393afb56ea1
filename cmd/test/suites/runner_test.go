package main

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// project is a Git repository whose suites note their runs in the ignored file "ran".
type project struct {
	*testing.T
	tree    checkout
	results string
	suites  []suite
}

func newProject(t *testing.T) *project {
	p := &project{T: t, tree: checkout(t.TempDir()), results: t.TempDir()}
	p.git("init")
	p.write(".gitignore", "/ran\n/switch\n")
	p.write("agent/agent.go", "1")
	p.write("agent/agent_test.go", "1")
	p.write("controller/controller.go", "1")
	p.commit()
	return p
}

func (p *project) git(args ...string) string {
	out, err := p.tree.git(append([]string{"-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgSign=false"},
		args...)...)
	require.NoError(p, err)
	return out
}

func (p *project) commit() string {
	p.git("add", "--all")
	p.git("commit", "--allow-empty", "--message", "change")
	return p.git("rev-parse", "--short=8", "HEAD")
}

func (p *project) path(name string) string { return filepath.Join(string(p.tree), name) }

func (p *project) write(name, content string) {
	require.NoError(p, os.MkdirAll(filepath.Dir(p.path(name)), 0o755))
	require.NoError(p, os.WriteFile(p.path(name), []byte(content), 0o644))
}

func (p *project) add(name, command string, covers coverage, needs ...need) {
	p.suites = append(p.suites, suite{name, release, "echo " + name + " >>ran; " + command, 45, needs, covers})
}

// execute returns the output with single spaces, and the suites that ran.
func (p *project) execute(ctx context.Context, o options) (output string, ran []string, err error) {
	p.write("ran", "")
	o.dir = p.results
	var out strings.Builder
	err = execute(ctx, o, p.tree, p.suites, &out)
	noted, readErr := os.ReadFile(p.path("ran"))
	require.NoError(p, readErr)
	return strings.Join(strings.Fields(out.String()), " "), strings.Fields(string(noted)), err
}

func (p *project) status() string {
	output, ran, err := p.execute(p.Context(), options{})
	require.NoError(p, err)
	require.Empty(p, ran)
	return output
}

func (p *project) mustRun(o selection) []string {
	output, ran, err := p.execute(p.Context(), options{run: true, selection: o})
	require.NoError(p, err, output)
	return ran
}

func TestStatusShowsValidSuitesAndTheRemainingTime(t *testing.T) {
	p := newProject(t)
	head := p.commit()
	for _, name := range []string{"a", "b", "c"} {
		p.add(name, "true", code("agent"))
	}
	require.Contains(t, p.status(), "0 of 3 suites have a valid pass for "+head+". The rest will take about 2 h 15 min.")
	require.Equal(t, []string{"b"}, p.mustRun(selection{names: []string{"b"}}))
	require.Contains(t, p.status(), "a release not run - 45 min - b release passed "+head)
	require.Contains(t, p.status(), "1 of 3 suites have a valid pass for "+head+". The rest will take about 1 h 30 min.")
}

func TestRunContinuesAfterAFailureAndRemembersIt(t *testing.T) {
	p := newProject(t)
	p.add("flaky", "echo the reason; test -e switch", code("agent"))
	p.add("steady", "true", code("agent"))
	output, ran, err := p.execute(t.Context(), options{run: true})
	require.ErrorIs(t, err, errIncomplete)
	require.Equal(t, []string{"flaky", "steady"}, ran)
	require.Contains(t, output, "flaky release FAILED")
	results, err := store(p.results).load()
	require.NoError(t, err)
	log, err := os.ReadFile(results[0].Log)
	require.NoError(t, err)
	require.Equal(t, "the reason\n", string(log))

	p.add("new", "true", code("agent"))
	p.write("switch", "")
	require.Equal(t, []string{"new", "flaky"}, p.mustRun(selection{}))
	require.Contains(t, p.status(), "earlier failures with the same files: 1")
}

func TestInterruptedRunResumes(t *testing.T) {
	p := newProject(t)
	p.add("first", "true", code("agent"))
	// Like a rig, it cleans up after the signal, and may then exit with 0.
	p.add("second", "test -e switch && exit; trap 'echo cleaned >>ran; exit 0' INT; touch switch; while :; do sleep 0.1; done",
		code("agent"))
	p.add("third", "true", code("agent"))
	ctx, interrupt := context.WithCancel(t.Context())
	go func() {
		defer interrupt()
		for ctx.Err() == nil {
			if _, err := os.Stat(p.path("switch")); err == nil {
				return
			}
			time.Sleep(10 * time.Millisecond)
		}
	}()
	output, ran, err := p.execute(ctx, options{run: true})
	require.ErrorIs(t, err, errIncomplete)
	require.Equal(t, []string{"first", "second", "cleaned"}, ran)
	require.Contains(t, output, "second release not run")
	require.Equal(t, []string{"second", "third"}, p.mustRun(selection{}))
	require.Empty(t, p.mustRun(selection{}))
}

func TestResultIsValidUntilACoveredPathChanges(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*project)
		rerun  []string
	}{
		"other folder":   {func(p *project) { p.write("agents/new.go", "") }, nil},
		"empty commit":   {func(p *project) { p.commit() }, nil},
		"edited code":    {func(p *project) { p.write("agent/agent.go", "2") }, []string{"code", "tests"}},
		"edited test":    {func(p *project) { p.write("agent/agent_test.go", "2") }, []string{"tests"}},
		"new test data":  {func(p *project) { p.write("agent/testdata/订单 1", "") }, []string{"tests"}},
		"new file":       {func(p *project) { p.write("agent/new.go", "") }, []string{"code", "tests"}},
		"deleted file":   {func(p *project) { require.NoError(p, os.Remove(p.path("agent/agent.go"))) }, []string{"code", "tests"}},
		"moved out":      {func(p *project) { p.git("mv", "agent/agent.go", "controller") }, []string{"code", "tests"}},
		"new permission": {func(p *project) { require.NoError(p, os.Chmod(p.path("agent/agent.go"), 0o755)) }, []string{"code", "tests"}},
		"new command":    {func(p *project) { p.suites[0].command += " again" }, []string{"code"}},
	} {
		t.Run(name, func(t *testing.T) {
			p := newProject(t)
			p.add("code", "true", code("agent"))
			p.add("tests", "true", tests("agent"))
			p.mustRun(selection{})
			c.change(p)
			require.ElementsMatch(t, c.rerun, p.mustRun(selection{}))
			p.commit()
			require.Empty(t, p.mustRun(selection{}), "committing the tested files keeps their results")
		})
	}
}

func TestOutdatedResultNamesTheChangeAndReturnsWithItsFiles(t *testing.T) {
	p := newProject(t)
	p.add("a", "grep -q 1 agent/agent.go", code("agent"))
	p.mustRun(selection{})
	p.write("agent/agent.go", "2")
	p.write("controller/controller.go", "2")
	require.Regexp(t, `a release outdated \w+ \d+ s agent/agent.go changed`, p.status())
	_, _, err := p.execute(t.Context(), options{run: true})
	require.ErrorIs(t, err, errIncomplete)
	p.write("agent/agent.go", "1")
	require.Contains(t, p.status(), "a release passed")
}

func TestChangeDuringARunLeavesNoValidResult(t *testing.T) {
	p := newProject(t)
	p.add("a", "printf 2 >agent/agent.go", code("agent"))
	_, _, err := p.execute(t.Context(), options{run: true})
	require.ErrorIs(t, err, errIncomplete)
	p.write("agent/agent.go", "1")
	require.Contains(t, p.status(), "0 of 1 suites")
}

func TestSinceSelectsWhatAChangeTouches(t *testing.T) {
	p := newProject(t)
	p.add("agent", "true", code("agent"))
	p.add("controller", "true", code("controller"))
	base := p.commit()
	require.Empty(t, p.mustRun(selection{since: base}))
	p.write("controller/controller.go", "2")
	p.commit()
	require.Equal(t, []string{"controller"}, p.mustRun(selection{since: base}))
	p.write("agent/untracked.go", "")
	require.Equal(t, []string{"agent"}, p.mustRun(selection{since: base}))
}

func TestVariantRunsOnlyWhenItsCodeChangesOrByName(t *testing.T) {
	p := newProject(t)
	p.add("always", "true", code("controller"))
	p.add("slow", "true", code("agent/*.go"))
	p.suites[1].stage = variant
	base := p.commit()

	require.Equal(t, []string{"always"}, p.mustRun(selection{}))
	require.Empty(t, p.mustRun(selection{since: base}))

	p.write("agent/agent.go", "2")
	require.Equal(t, []string{"slow"}, p.mustRun(selection{since: base}))

	p.write("agent/agent.go", "3")
	require.Equal(t, []string{"slow"}, p.mustRun(selection{names: []string{"slow"}}))
}

func TestSuiteWithAMissingNeedDoesNotPass(t *testing.T) {
	p := newProject(t)
	p.add("old", "true", code("agent"), oldKernel)
	p.add("other", "true", code("agent"))
	t.Setenv(kernelFolderVariable, "")
	output, ran, err := p.execute(t.Context(), options{run: true})
	require.ErrorIs(t, err, errIncomplete)
	require.Equal(t, []string{"other"}, ran)
	require.Contains(t, output, "needs KERNEL_4_19=FOLDER")

	t.Setenv(kernelFolderVariable, p.path("kernel"))
	for _, image := range []string{"upstream", "vendor"} {
		p.write("kernel/boot/vmlinuz-4.19.90", image)
		require.Equal(t, []string{"old"}, p.mustRun(selection{}), "each kernel needs its own pass")
	}
}

func TestSuitesRunWholeWithoutCachedResultsOrReruns(t *testing.T) {
	p := newProject(t)
	t.Setenv("RUN", "OneTest")
	t.Setenv("FLAKY", "pass")
	p.add("a", `test "$FLAKY $TESTCACHE $RUN" = "fail off "`, code("agent"))
	require.Equal(t, []string{"a"}, p.mustRun(selection{}))
}

func TestBadInputRunsNothing(t *testing.T) {
	p := newProject(t)
	p.add("a", "true", code("agent"))
	rejected := func(o selection, want string) {
		t.Helper()
		_, ran, err := p.execute(t.Context(), options{run: true, selection: o})
		require.ErrorContains(t, err, want)
		require.Empty(t, ran)
	}
	rejected(selection{names: []string{"a", "typo"}}, `no suite matches "typo"`)
	rejected(selection{names: []string{"["}}, `no suite matches "["`)
	rejected(selection{since: "--all"}, `no revision "--all"`)

	lock, err := store(p.results).lock()
	require.NoError(t, err)
	rejected(selection{}, "another run uses")
	require.NoError(t, lock.Close())

	require.NoError(t, os.WriteFile(store(p.results).file(), []byte("{}\n{\"suite\n"), 0o644))
	rejected(selection{}, "line 2 of")
}
