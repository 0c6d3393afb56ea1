package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// flakyJob runs one job of jobs.sh, whose test fails a given number of times before it passes.
const flakyJob = `set -euo pipefail
mode=test failures=$2 VMTEST_ARCH=amd64
mkdir bin
ln -s "$(type -P true)" bin/vmtest
. "$1"
run_package() {
	if ((failures-- > 0)); then
		echo '--- FAIL: TestLease (1s)'
		return 1
	fi
	echo '--- PASS: TestLease (1s)'
}
start vm ./bpf TestLease
finish`

func TestRerunPassesOnlyWhereFlakyTestsAreAllowed(t *testing.T) {
	script, err := filepath.Abs("jobs.sh")
	require.NoError(t, err)
	require.FileExists(t, script) // this also makes it an input of go test's cache
	for _, tc := range []struct {
		flaky    string
		failures int
		passes   bool
		output   string
	}{
		{"pass", 1, true, "TestLease passed only on the rerun"},
		{"pass", 2, false, "FAIL\tvm\t./bpf\tTestLease"},
		{"fail", 0, true, "1 of 1 jobs passed"},
		{"fail", 1, false, "TestLease passed only on the rerun"},
		{"fail", 2, false, "FAIL\tvm\t./bpf\tTestLease"},
	} {
		cmd := exec.CommandContext(t.Context(), "bash", "-c", flakyJob, "bash", script, fmt.Sprint(tc.failures))
		cmd.Dir = t.TempDir()
		cmd.Env = append(os.Environ(), "FLAKY="+tc.flaky)
		out, err := cmd.CombinedOutput()
		require.Equal(t, tc.passes, err == nil, "%+v: %s", tc, out)
		require.Contains(t, string(out), tc.output)
	}
}

// stoppedJob runs five tests in a guest that stops during its first boots, after it has started some of them.
const stoppedJob = `set -euo pipefail
mode=test stops=$2 begins=$3 VMTEST_ARCH=amd64
mkdir bin
ln -s "$(type -P true)" bin/vmtest
. "$1"
run_package() {
	if ((stops-- > 0)); then
		printf '=== RUN   %s\n' $begins
		return 1
	fi
	printf -- '--- PASS: %s (1s)\n' Test{A..E}
}
start vm ./bpf Test{A..E}
finish`

func TestOnlyTestsThatStartedCountAsFailed(t *testing.T) {
	script, err := filepath.Abs("jobs.sh")
	require.NoError(t, err)
	for _, tc := range []struct {
		flaky, stops, begins string
		passes               bool
	}{
		{"pass", "1", "TestA", true},
		{"pass", "2", "TestA", false},
		{"fail", "1", "TestA", false},
		{"pass", "1", "TestA TestB TestC TestD", false},
		{"pass", "1", "", false},
	} {
		cmd := exec.CommandContext(t.Context(), "bash", "-c", stoppedJob, "bash", script, tc.stops, tc.begins)
		cmd.Dir = t.TempDir()
		cmd.Env = append(os.Environ(), "FLAKY="+tc.flaky)
		out, err := cmd.CombinedOutput()
		require.Equal(t, tc.passes, err == nil, "%+v: %s", tc, out)
	}
}

// partJobs prints the tests that jobs.sh starts.
const partJobs = `set -euo pipefail
mode=test
. "$1"
job() { echo "${@:3}"; }
start vm ./bpf TestA TestB TestC TestD
start vm ./numa TestE
wait`

func TestPartsRunEveryTestOnce(t *testing.T) {
	script, err := filepath.Abs("jobs.sh")
	require.NoError(t, err)
	run := func(part string) (string, error) {
		cmd := exec.CommandContext(t.Context(), "bash", "-c", partJobs, "bash", script)
		cmd.Dir = t.TempDir()
		cmd.Env = append(os.Environ(), "PART="+part)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	for part, want := range map[string][]string{
		"":    {"TestA", "TestB", "TestC", "TestD", "TestE"},
		"1/3": {"TestA", "TestD"},
		"2/3": {"TestB", "TestE"},
		"3/3": {"TestC"},
	} {
		out, err := run(part)
		require.NoError(t, err, out)
		require.ElementsMatch(t, want, strings.Fields(out), part)
	}

	for _, part := range []string{"4/3", "0/3", "2"} {
		out, err := run(part)
		require.Error(t, err, part)
		require.Contains(t, out, "such as PART=1/3")
	}
}

// Make reports success for a phase that it has no recipe for, such as one that .PHONY lists.
func TestMakeStartsEveryPhase(t *testing.T) {
	const root = "../../../.."
	require.FileExists(t, filepath.Join(root, "Makefile"))
	for goal, phases := range map[string][]string{
		"test":             {"vm", "compile", "unit", "monitoring-test", "test-quick"},
		"test TEST_JOBS=1": {"vm", "compile", "unit", "monitoring-test", "test-quick"},
		"demo":             {"vm", "programs-demo"},
		"demo ARCH=arm64":  {"vm", "programs-demo"},
	} {
		args := append([]string{"-C", root, "--dry-run", "PHASE=echo started"}, strings.Fields(goal)...)
		cmd := exec.CommandContext(t.Context(), "make", args...)
		cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		for _, phase := range phases {
			require.Regexp(t, "(?m)^started "+phase+" .*make .* "+phase+"$", string(out), goal)
		}
	}
}

// The runner of the slow suites sets FLAKY=fail, which its own tests check.
func TestMakeTestAllowsARerunUnlessTheCallerForbidsIt(t *testing.T) {
	const root = "../../../.."
	require.FileExists(t, filepath.Join(root, "Makefile"))
	for want, env := range map[string][]string{"pass": nil, "fail": {"FLAKY=fail"}} {
		// A dry run executes only the recursive calls, which here print what they inherit.
		cmd := exec.CommandContext(t.Context(), "make", "-C", root, "--dry-run", "test", "MAKE=echo FLAKY=$$FLAKY", "PHASE=true")
		cmd.Env = append(env, "PATH="+os.Getenv("PATH"))
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		require.Contains(t, string(out), "FLAKY="+want)
	}
}
