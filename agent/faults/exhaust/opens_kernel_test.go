//go:build kernel || kernelv1

package exhaust

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
)

func TestOpensOfTheInstanceAreDenied(t *testing.T) {
	dir := volume(t)
	second := t.TempDir()
	table := filepath.Join(dir, "base/5/table")
	log := filepath.Join(dir, "log")
	sibling := filepath.Join(dir, "base2")
	require.NoError(t, os.MkdirAll(filepath.Dir(table), 0o755))
	for _, file := range []string{table, log, sibling} {
		require.NoError(t, os.WriteFile(file, []byte("rows"), 0o644))
	}
	require.NoError(t, unix.Mount(dir, second, "", unix.MS_BIND, ""))
	t.Cleanup(func() { require.NoError(t, unix.Unmount(second, unix.MNT_DETACH)) })
	n := newNode(t, 1<<30, 2000, dir)
	// denied runs a script in the instance's cgroup.
	denied := func(script, file string) bool {
		procs := filepath.Join(n.dirs[""]+n.dirs["memory"], "cgroup.procs")
		out, err := exec.Command("sh", "-c", `echo $$ >"$1"; `+script, file, procs).CombinedOutput()
		require.Equal(t, err != nil, strings.Contains(string(out), "Operation not permitted"), "%v: %s", err, out)
		return err != nil
	}
	const read = `: <"$0"`
	rule := func(path string) *change.LoadRule {
		r := n.space(t, dir)
		r.Resource = change.Opens
		r.Path = path
		return &r
	}
	for path, want := range map[string][]bool{
		"":                         {true, true, true, true},
		filepath.Join(dir, "base"): {true, false, false, false},
		log:                        {false, true, false, true},
	} {
		h, fault := begin(t, rule(path))
		count := 0
		for i, file := range []string{table, log, sibling, filepath.Join(second, "log")} {
			require.Equal(t, want[i], denied(read, file), "%s during a fault on %q", file, path)
			require.FileExists(t, file)
			_, err := os.ReadFile(file)
			require.NoError(t, err, "other processes are not affected")
			if want[i] {
				count++
			}
		}
		require.False(t, denied(`ls "$0"`, filepath.Dir(table)), "directories can be listed")
		hits, err := h.Hits(fault)
		require.NoError(t, err)
		require.EqualValues(t, count, hits)
		require.NoError(t, h.Revert(fault))
		require.False(t, denied(read, table) || denied(read, log))
	}

	t.Run("a new subdirectory is covered, and a denied open truncates nothing", func(t *testing.T) {
		begin(t, rule(filepath.Join(dir, "base")))
		require.True(t, denied(`mkdir "$0" && : >"$0/new"`, filepath.Join(dir, "base/6")))
		require.True(t, denied(`: >"$0"`, table))
		content, err := os.ReadFile(table)
		require.NoError(t, err)
		require.Equal(t, "rows", string(content))
	})
	t.Run("with an agent that is killed", func(t *testing.T) {
		a := run(t, "agent", encode(t, *rule(log)), "")
		require.True(t, denied(read, log))
		a.kill()
		require.Eventually(t, func() bool { return !denied(read, log) }, atLength, 10*time.Millisecond)
	})
	t.Run("rejections", func(t *testing.T) {
		prepare := func(path string, shared bool) error {
			r := rule(path)
			r.SharedMount = shared
			return New("/proc").Prepare(&change.Change{Class: change.Load, Load: r})
		}
		require.NoError(t, prepare(log, true))
		require.ErrorContains(t, prepare(filepath.Join(dir, "base"), true), "set path to one file")
		require.ErrorContains(t, prepare("", true), "set path to one file")
		require.ErrorContains(t, prepare("/etc/hosts", false), "specify a path on the data volume")
		require.ErrorIs(t, prepare(filepath.Join(dir, "missing"), false), os.ErrNotExist)

		logs := rule("/run") // another file system of the node
		logs.Elsewhere = true
		require.ErrorContains(t, New("/proc").Prepare(&change.Change{Class: change.Load, Load: logs}), "set path to one file")
	})
}
