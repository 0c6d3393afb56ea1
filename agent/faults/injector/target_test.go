package injector

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestTheFirstProcessOfAContainer(t *testing.T) {
	f := newFixture(t)
	a := f.agent(t)
	for pid, numbers := range map[string]string{"4242": "4242", "4243": "4243\t7", "4244": "4244\t1", "4245": "4245\t9\t1"} {
		f.started(t, pid, "300")
		fakenode.Write(t, filepath.Join(f.Root, "proc", pid, "status"), "Name:\tpostgres\nNSpid:\t"+numbers+"\nNSpgid:\t1\n")
	}
	require.Equal(t, chaos.FirstProcess{}, a.inspector.namespaceInit([]int{4242, 4243, 9999}),
		"one on the host, one that another has started, one that has ended")
	require.Equal(t, chaos.FirstProcess{PID: 4244, Started: 300}, a.inspector.namespaceInit([]int{4242, 4243, 4244}))
	require.Equal(t, chaos.FirstProcess{PID: 4245, Started: 300}, a.inspector.namespaceInit([]int{4245}),
		"in a node that is a container itself")
}

func TestTheSandboxIsFoundAmongProcessesOfTheSameAge(t *testing.T) {
	f := newFixture(t)
	a := f.agent(t)
	pod := t.TempDir()
	// The server's cgroup is listed first, and its PID is the lowest after a wraparound.
	for container, pid := range map[string]string{"a-server": "310", "b-exporter": "4244", "c-sandbox": "4243"} {
		f.started(t, pid, "300")
		fakenode.Write(t, filepath.Join(pod, container, "cgroup.procs"), pid+"\n")
	}
	require.Equal(t, 4243, a.inspector.oldestProcess(pod, []int{310}))
	f.started(t, "310", "299")
	require.Equal(t, 310, a.inspector.oldestProcess(pod, []int{310}), "a pod without a sandbox process")
}

func TestLocalPlaintextDoesNotHideEncryptedApplicationTraffic(t *testing.T) {
	sealed := func(each func(n uint64) state.Statements) bool {
		a := &Inspector{trends: trendbook.NewBook()}
		at := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
		for n := range uint64(2 * trend.Step / time.Second) {
			s := each(n)
			// A health check is always there, and sends far more than the application.
			s.Digests = []state.Digest{{ID: "00c0ffee", Duration: state.Distribution{Count: 100 * n}}}
			in := state.InstanceStatus{Instance: state.Instance{ID: "orders", MainPID: 7}, Statements: &s}
			in.Operations = []state.Operation{{Name: "select", Count: 1000 * n}}
			at = at.Add(time.Second)
			a.trends.Add(&state.Snapshot{Time: at, Instances: []state.InstanceStatus{in}})
		}
		return a.usesTLS("orders")
	}
	require.False(t, sealed(func(uint64) state.Statements { return state.Statements{} }), "no client uses TLS")
	require.True(t, sealed(func(n uint64) state.Statements {
		return state.Statements{Unread: state.Unread{Encrypted: n}}
	}), "unread TLS")
	require.True(t, sealed(func(uint64) state.Statements {
		return state.Statements{EncryptedConnections: 1}
	}), "tlsText does not decrypt packets")
	mixed := func(encrypted uint64, pool int) bool {
		return sealed(func(n uint64) state.Statements {
			return state.Statements{Unread: state.Unread{Encrypted: encrypted * n}, EncryptedConnections: pool, RemotePlainConnections: 5}
		})
	}
	require.True(t, mixed(500, 2), "half of the requests use TLS")
	require.True(t, mixed(0, 20), "a pool uses TLS with tlsText, and exporters use plaintext")
	require.False(t, mixed(1, 1), "only an administrator's session uses TLS")
}

func TestSidecarGatewayDoesNotLimitTheFaultsOfItsDatabase(t *testing.T) {
	snap := &state.Snapshot{Instances: []state.InstanceStatus{
		{Instance: state.Instance{ID: "db", Engine: state.PostgreSQL}}, {Instance: state.Instance{ID: "pooler", Engine: state.PgBouncer}},
	}}
	kind, err := chaos.Find("net-delay")
	require.NoError(t, err)
	require.Empty(t, new(Inspector).inspect(kind, snap, &snap.Instances[0]).Others)
	require.Len(t, new(Inspector).inspect(kind, snap, &snap.Instances[1]).Others, 1)
}
