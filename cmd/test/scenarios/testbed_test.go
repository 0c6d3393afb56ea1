//go:build scenario

package scenarios

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// The other scenarios rely on this: the agent sees only their servers, and the kubelet resizes, defers and restarts.
func TestBedIsolatesResizesAndRestarts(t *testing.T) {
	if os.Getenv("MOORING_TEST_SANDBOX") == "" {
		outsider := exec.Command("/usr/bin/redis-server", "--save", "")
		outside := rig.Group{Dir: t.TempDir()}
		outsider.Dir = "/"
		outsider.SysProcAttr = &syscall.SysProcAttr{Chroot: rig.Cached("rootfs"), Cloneflags: syscall.CLONE_NEWNET}
		_, err := outside.Start("redis", outsider)
		require.NoError(t, err)
		defer outside.Kill()
		defer func() { require.NoError(t, outside.Died()) }()
	}
	options := testbed.Options{CPU: "3", InstallFlags: []string{"--agent-only"}, AgentFlags: []string{"--probe=off"}}
	testbed.Run(t, options, func(b *testbed.Bed) {
		db := b.Redis("store-0", testbed.Spec{Memory: "32Mi"})
		other := b.StartPod("other", "sleep infinity", testbed.Spec{})
		b.Until("the agent sees only this server", func() bool {
			out, _ := b.Ctl("instances", "-o", "json")
			return strings.Contains(out, "/kubepods/") && strings.Count(out, `"engine"`) == 1
		})

		b.Kubectl("patch", "pod", "store-0", "--subresource=resize", "-p",
			fmt.Sprintf(`{"spec": {"containers": [{"name": "main", "resources": {"limits": %s, "requests": %[1]s}}]}}`, `{"cpu": 2}`))
		b.Admin().Await("Deferred", "get", "pod", "store-0", "-o", "yaml")
		require.EqualValues(t, 1000, db.Millicores())
		other.Delete()
		b.Until("the resize is applied", func() bool { return db.Millicores() == 2000 })

		db.Session("", "SETRANGE large 100000000 x")
		b.Until("the server has restarted", func() bool { return db.Status().RestartCount == 1 })
		require.Equal(t, "OOMKilled", db.AwaitUp().Status().LastTerminationState.Terminated.Reason)
	})
}
