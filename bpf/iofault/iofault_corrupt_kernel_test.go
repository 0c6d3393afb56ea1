//go:build kernel || kernelv1

package iofault

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

// testIOAltered looks at reads that succeed and bring one wrong byte.
func testIOAltered(t *testing.T, f *IOFaults, lab *ioLab) {
	folder := filepath.Join(filepath.Dir(lab.victim), "pages")
	require.NoError(t, os.Mkdir(folder, 0o700))
	page := filepath.Join(folder, "page")
	outside := filepath.Join(filepath.Dir(folder), "outside")
	for _, path := range []string{page, outside} {
		require.NoError(t, os.WriteFile(path, make([]byte, 4096), 0o600))
	}
	var st unix.Stat_t
	require.NoError(t, unix.Stat(folder, &st))
	rule := lab.rule(time.Minute)
	rule.Write = false
	rule.Alter = true
	rule.Errno = 0
	rule.Inode = st.Ino
	wrong := func(n int) string { return fmt.Sprint(n, " ", int(unix.EBADMSG)) }

	t.Run("reads bring one wrong byte and the file is as it was", func(t *testing.T) {
		setIO(t, f, "alter", rule)
		require.Equal(t, wrong(50), lab.target.ask(t, "check %s 50", page))
		require.Equal(t, wrong(50), lab.target.ask(t, "check-vector %s 50", page))
		require.Equal(t, "0 0", lab.target.ask(t, "check-mapped %s 50", page), "the page cache has what is on the disk")
		require.Equal(t, "0 0", lab.neighbour.ask(t, "check %s 50", page), "another cgroup")
		require.Equal(t, "0 0", lab.target.ask(t, "check %s 50", outside), "another folder")
		got, hits, ok, err := f.Get("alter")
		require.NoError(t, err)
		require.True(t, ok)
		require.Equal(t, rule, got)
		require.Equal(t, uint64(100), hits)
		require.NoError(t, f.Clear("alter"))
		require.Equal(t, "0 0", lab.target.ask(t, "check %s 50", page))
		require.Empty(t, f.links, "nothing stays attached without a rule")
	})

	t.Run("of numbered files alone where the rule says so", func(t *testing.T) {
		only := rule
		only.Numbered = true
		setIO(t, f, "numbered", only)
		for name, want := range map[string]string{
			"5/16384.1":                           wrong(50),
			"5/pg_internal.init":                  "0 0",
			"pgsql_tmp/pgsql_tmp42.0":             "0 0",
			"pgsql_tmp/pgsql_tmp42.0.fileset/0.0": "0 0",
		} {
			path := filepath.Join(folder, name)
			require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
			require.NoError(t, os.WriteFile(path, make([]byte, 4096), 0o600))
			require.Equal(t, want, lab.target.ask(t, "check %s 50", path), name)
		}
		require.NoError(t, f.Clear("numbered"))
	})

	t.Run("reads are right from the deadline on", func(t *testing.T) {
		short := rule
		short.Deadline = kernel.BootTime() + 2*time.Second
		setIO(t, f, "alter", short)
		seen := false
		for before := kernel.BootTime(); before < short.Deadline; before = kernel.BootTime() {
			seen = lab.target.ask(t, "check %s 1", page) == wrong(1) || seen
		}
		require.True(t, seen)
		require.Equal(t, "0 0", lab.target.ask(t, "check %s 50", page))
	})

	t.Run("reads are right once the process that set the rule is dead", func(t *testing.T) {
		agent := startIOPeer(t, "agent", "", lab.ruleArgs(st.Ino))
		require.Equal(t, "armed", agent.line(t))
		require.Equal(t, wrong(50), lab.target.ask(t, "check %s 50", page))
		require.NoError(t, agent.cmd.Process.Kill())
		require.Eventually(t, func() bool { return lab.target.ask(t, "check %s 50", page) == "0 0" }, 45*time.Second, 10*time.Millisecond,
			"lease and deadline are a minute")
	})

	t.Run("the probe detects support", func(t *testing.T) {
		feature := ProbeReads(t.Context())
		require.True(t, feature.OK, feature.Detail)
		require.Equal(t, "disk-corruption", feature.Name)
	})
}
