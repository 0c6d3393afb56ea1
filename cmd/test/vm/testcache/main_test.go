package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func shell(t *testing.T, script string) {
	t.Helper()
	out, err := exec.Command("sh", "-ec", script).CombinedOutput()
	require.NoError(t, err, "%s", out)
}

// enterClone changes to a new directory with one input of each kind, and returns the test's command.
func enterClone(t *testing.T) []string {
	dir := t.TempDir()
	t.Chdir(dir)
	shell(t, `mkdir -p testdata/sub rootfs/bin 6.1.0 6.1.1
		printf '#!/bin/sh\nexec "$@"\n' >runner
		printf '#!/bin/sh\ntouch ran; echo PASS; eval "$DURING_TEST"\n' >pkg.test
		chmod +x runner pkg.test
		echo 1 | tee testdata/sub/case rootfs/bin/postgres 6.1.0/vmlinuz mooringctl
		echo 2 >6.1.1/vmlinuz
		ln -s 6.1.0 kernel
		ln -s /bin/dash rootfs/bin/sh`)
	t.Setenv("TESTCACHE_INPUTS", dir+"/rootfs\n"+dir+"/kernel\n"+dir+"/mooringctl\n")
	return []string{dir + "/runner", dir + "/pkg.test", "-test.run=A"}
}

func setUp(t *testing.T) []string {
	t.Setenv("MOORING_CACHE", t.TempDir())
	t.Setenv("TESTCACHE", "")
	return enterClone(t)
}

// executes reports whether the test binary ran, and checks that the output says the same.
func executes(t *testing.T, command []string) bool {
	t.Helper()
	require.NoError(t, os.RemoveAll("ran"))
	var out strings.Builder
	require.NoError(t, run(command, &out))
	if _, err := os.Stat("ran"); err != nil {
		require.Equal(t, "PASS\n"+cachedMarker, out.String())
		return false
	}
	require.Equal(t, "PASS\n", out.String())
	return true
}

func TestChangedInputRerunsTheTest(t *testing.T) {
	for name, change := range map[string]string{
		"test binary":        "echo >>pkg.test",
		"runner":             "echo >>runner",
		"data":               "echo 2 >testdata/sub/case",
		"new data":           "touch testdata/new",
		"renamed data":       "mv testdata/sub/case testdata/sub/other",
		"started program":    "echo 2 >mooringctl",
		"kernel":             "echo 2 >kernel/vmlinuz",
		"kernel release":     "ln -sfn 6.1.1 kernel",
		"guest file":         "echo 2 >rootfs/bin/postgres",
		"guest file mode":    "chmod +x rootfs/bin/postgres",
		"guest file removed": "rm rootfs/bin/postgres",
		"guest link":         "ln -sf /bin/bash rootfs/bin/sh",
	} {
		t.Run(name, func(t *testing.T) {
			command := setUp(t)
			require.True(t, executes(t, command))
			require.False(t, executes(t, command))
			shell(t, change)
			require.True(t, executes(t, command))
			require.False(t, executes(t, command))
		})
	}
}

func TestChangedSettingRerunsTheTest(t *testing.T) {
	command := setUp(t)
	require.True(t, executes(t, command))
	require.True(t, executes(t, append(command, "-test.skip=B")))
	for _, name := range []string{"VMTEST_CGROUP", "MOORING_TEST_MODES", "GOTRACEBACK"} {
		t.Setenv(name, "changed")
		require.True(t, executes(t, command), name)
	}
}

func TestStoredTreeHashNoticesAWriteThatKeepsSizeAndTime(t *testing.T) {
	command := setUp(t)
	time.Sleep(timestampResolution + 100*time.Millisecond)
	require.True(t, executes(t, command))
	stored, err := filepath.Glob(os.Getenv("MOORING_CACHE") + "/results/tree-*")
	require.NoError(t, err)
	require.Len(t, stored, 3)
	require.False(t, executes(t, command))
	shell(t, "f=rootfs/bin/postgres; touch -r $f time; echo 2 >$f; touch -r time $f")
	require.True(t, executes(t, command))
}

func TestClonesShareResults(t *testing.T) {
	require.True(t, executes(t, setUp(t)))
	require.False(t, executes(t, enterClone(t)))
}

func TestFailureIsNotCached(t *testing.T) {
	command := setUp(t)
	t.Setenv("DURING_TEST", "exit 3")
	require.EqualError(t, run(command, new(strings.Builder)), "exit status 3")
	t.Setenv("DURING_TEST", "")
	require.True(t, executes(t, command))
}

func TestPassIsNotCachedIfAnInputChangedDuringTheRun(t *testing.T) {
	command := setUp(t)
	t.Setenv("DURING_TEST", "echo 2 >mooringctl")
	require.True(t, executes(t, command))
	t.Setenv("DURING_TEST", "")
	require.True(t, executes(t, command))
	shell(t, "echo 1 >mooringctl")
	require.True(t, executes(t, command))
}

func TestOffNeitherReadsNorWrites(t *testing.T) {
	command := setUp(t)
	for _, mode := range []string{"off", "on", "off"} {
		t.Setenv("TESTCACHE", mode)
		require.True(t, executes(t, command), mode)
	}
	t.Setenv("TESTCACHE", "no")
	require.ErrorContains(t, run(command, new(strings.Builder)), "use on or off")
}

func TestMissingInputIsAnError(t *testing.T) {
	command := setUp(t)
	shell(t, "rm mooringctl")
	require.ErrorContains(t, run(command, new(strings.Builder)), "mooringctl")
	require.NoFileExists(t, "ran")
}
