//go:build kernel

package main

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

// TestAFaultLogsInAsTheActiveProbe gives one server of two an account, and nobody but
// the probe's file of logins its password.
func TestAFaultLogsInAsTheActiveProbe(t *testing.T) {
	n := newNode(t)
	const password = "known-to-few"
	ask := func(db *dbserver.Database, words ...string) string {
		out, err := exec.CommandContext(t.Context(), "redis-cli", append([]string{"-s", db.Socket}, words...)...).CombinedOutput()
		require.NoError(t, err, "%s", out)
		return string(out)
	}
	for _, db := range []*dbserver.Database{n.orders, n.ledger} {
		require.Equal(t, "OK\n", ask(db, "ACL", "SETUSER", "mooring", "on", ">"+password, "+auth", "+ping", "+role", "+info"))
	}
	sessions := func(db *dbserver.Database) int { return strings.Count(ask(db, "CLIENT", "LIST"), "user=mooring") }
	logins := filepath.Join(t.TempDir(), "logins")
	require.NoError(t, os.WriteFile(logins,
		fmt.Appendf(nil, `{%q: {"username": "mooring", "password": %q, "read": "1s"}}`, id(n.orders), password), 0o600))
	n.agent.Args = []string{noProbe, "--probe-logins", logins}
	n.start()

	params := map[string]string{"rate": "50", "sessions": "2"}
	uid := ""
	require.Eventually(t, func() bool {
		uid += "a"
		_, err := n.load(uid, "query-burst", params)
		if err != nil {
			require.ErrorContains(t, err, "active probe", "it waits for the probe's own login")
		}
		return err == nil
	}, 45*time.Second, 500*time.Millisecond, "%s", n.log())
	require.Equal(t, 3, sessions(n.orders), "the probe's and two")
	require.Zero(t, sessions(n.ledger))
	require.Eventually(t, func() bool { return n.fault(uid).GetHits() > 50 }, 45*time.Second, 100*time.Millisecond)

	require.Error(t, n.end(syscall.SIGKILL))
	require.LessOrEqual(t, kerneltest.Overrun(time.Now(), func() bool { return sessions(n.orders) > 0 }), 3*time.Second)
	n.start()
	f := n.fault(uid)
	require.Equal(t, "recovered", f.GetReason())
	require.True(t, f.GetVerified())
	require.Empty(t, f.GetResidue())
	require.NoError(t, filepath.WalkDir(n.dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		text, err := os.ReadFile(path)
		require.NotContains(t, string(text), password, path)
		return err
	}), "neither journal nor log")

	n.orders, n.ledger = n.ledger, n.orders
	_, err := n.load("stranger", "query-burst", params)
	require.ErrorContains(t, err, "Mooring has no credentials")
	n.orders, n.ledger = n.ledger, n.orders
}
