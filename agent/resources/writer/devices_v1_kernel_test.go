//go:build kernelv1

package writer

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/keeper"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/bpf/kernel"
)

func TestMain(m *testing.M) {
	if os.Args[0] != "mooring-agent" {
		os.Exit(m.Run())
	}
	if keeper.Main(os.Args[2]) != nil {
		os.Exit(1)
	}
}

func TestV1DeviceRulesSurviveAnUpdate(t *testing.T) {
	const (
		root    = "/sys/fs/cgroup"
		scope   = "/db.scope"
		devices = root + "/devices" + scope + "/devices."
		freezer = root + "/freezer" + scope + "/freezer.state"
		rule    = "c 1:3 rwm\n"
	)
	write := func(file, text string) { require.NoError(t, os.WriteFile(file, []byte(text), 0)) }
	read := func(file string) string {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		return string(text)
	}
	require.NoError(t, os.Mkdir(root+"/devices", 0o755))
	require.NoError(t, unix.Mount("cgroup", root+"/devices", "cgroup", 0, "devices"))
	require.NoError(t, os.Mkdir(filepath.Dir(devices), 0o755))
	require.NoError(t, os.Mkdir(filepath.Dir(freezer), 0o755))
	write(devices+"deny", "a")
	write(devices+"allow", rule)
	fs, err := cgroup.New(root)
	require.NoError(t, err)
	h := host.New(host.Config{
		ProcRoot: "/proc", CgroupRoot: root, StateDir: t.TempDir(), BootID: "boot", Cgroups: fs, Clock: kernel.BootTime,
	})
	wr := New(h, markerOnly{}, cgroup.Files{}, slog.New(slog.DiscardHandler))
	restored := func() bool { return read(freezer) == "THAWED\n" && read(devices+"list") == rule }

	for _, reset := range []string{"deny", "allow"} {
		start := time.Now()
		require.NoError(t, wr.protectDevices(scope, func() error {
			require.True(t, read(freezer) == "FROZEN\n" || time.Since(start) > maxFreeze)
			write(devices+reset, "a")
			return nil
		}))
		require.True(t, restored(), "after %s", reset)
	}

	require.NoError(t, wr.protectDevices(scope, func() error {
		write(devices+"deny", "a")
		require.Eventually(t, restored, 2*time.Minute, 50*time.Millisecond, "the watchdog must act while the agent hangs")
		return nil
	}))

	start := time.Now()
	require.NoError(t, wr.protectDevices(scope, func() error { return nil }))
	write(freezer, "FROZEN") // as an old runc does
	inTime := time.Since(start) < maxFreeze
	wr.Close()
	require.True(t, restored() || !inTime)

	write(freezer, "FROZEN")
	require.ErrorContains(t, wr.protectDevices(scope, nil), "another program has frozen")
	require.Equal(t, "FROZEN\n", read(freezer))
	markers, err := os.ReadDir(filepath.Join(h.StateDir(), "keepers"))
	require.NoError(t, err)
	require.Empty(t, markers)
}
