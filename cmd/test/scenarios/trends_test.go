//go:build scenario

package scenarios

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/resources/admission"
	"github.com/mooring-dev/mooring/agent/resources/autoscale"
	"github.com/mooring-dev/mooring/agent/resources/profile"
	"github.com/mooring-dev/mooring/agent/resources/trendfile"
	"github.com/mooring-dev/mooring/cmd/test/kit/browser"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	// pastDays is the period of the generated usage.
	pastDays = 8
	// The volumes have volumeMiB, and reach that 30 days from now.
	volumeMiB       = 400
	volumeMiBPerDay = 4
	volumeUsedMiB   = volumeMiB - 30*volumeMiBPerDay
)

// pastUsage is what a server is said to have used before the scenario.
type pastUsage struct {
	pod        string
	busyHour   int
	millicores int64
	operation  string
	// growing is true if its volume is the one that fills.
	growing bool
}

// writePastUsage replaces the state files of the first node's agent with those of one that has run for days.
func writePastUsage(b *testbed.Bed, servers ...pastUsage) {
	random := rand.New(rand.NewPCG(1, 1))
	instances := make([]state.InstanceStatus, len(servers))

	for i, server := range servers {
		container := testbed.Get[corev1.Pod](b, server.pod).Spec.Containers[0].Name
		instances[i].ID = "default/" + server.pod + "/" + container
		instances[i].Statements = &state.Statements{}
		instances[i].Operations = []state.Operation{{Name: server.operation}}
	}

	book := profile.NewBook()
	now := time.Now()

	for at := now.AddDate(0, 0, -pastDays); at.Before(now); at = at.Add(time.Minute) {
		for i, server := range servers {
			server.advance(&instances[i], at, now, random)
		}

		book.Add(&state.Snapshot{
			Time:      at,
			Instances: instances,
		})
	}

	b.Agent().Crash()

	file := trendfile.File{
		StateDir: b.HostPath("/var/lib/mooring"),
		Book:     book,
		Volumes:  &autoscale.Volumes{},
	}
	require.NoError(b.T, file.Save())

	profiles, err := book.Encode()
	require.NoError(b.T, err)
	require.NoError(b.T, os.WriteFile(filepath.Join(file.StateDir, admission.ProfilesFile), profiles, 0o600))

	b.Agent().Resume()
}

// advance adds a minute of usage.
func (p pastUsage) advance(in *state.InstanceStatus, at, now time.Time, random *rand.Rand) {
	millicores := p.millicores/8 + random.Int64N(p.millicores/20)
	if at.UTC().Hour() == p.busyHour {
		millicores += p.millicores * 7 / 8
	}

	in.Resources.CPUUsage += time.Duration(millicores) * time.Minute / 1000
	in.Resources.MemoryInUseBytes = 300<<20 + random.Int64N(4<<20)
	in.Operations[0].Count += 6000

	if !p.growing {
		return
	}

	used := int64((volumeUsedMiB - volumeMiBPerDay*now.Sub(at).Hours()/24) * (1 << 20))
	in.Usage = &state.Usage{Survey: &state.Survey{Directories: []state.Directory{{
		Name:      "data",
		SizeBytes: volumeMiB << 20,
		UsedBytes: used,
		Contents: &state.Contents{
			Time:  at,
			Bytes: used,
		},
	}}}}
}

// growingVolume provides a claim. Its result fills the volume to the current usage.
func growingVolume(b *testbed.Bed, claim string) (fill func()) {
	b.Apply(fmt.Sprintf(`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: %s}, spec: {volumeName: %[1]s,
		storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: %dMi}}}}`, claim, volumeMiB))
	require.NoError(b.T, os.MkdirAll(b.Volume(claim), 0o755))
	mountClaim(b, claim, volumeMiB, 0)

	return func() {
		var space unix.Statfs_t
		require.NoError(b.T, unix.Statfs(b.Volume(claim), &space))

		used := int64(space.Blocks-space.Bfree) * space.Bsize
		require.NoError(b.T, os.WriteFile(b.Volume(claim)+"/filler", make([]byte, volumeUsedMiB<<20-used), 0o600))
	}
}

// awaitVolumeDates waits until the user sees that the volume of each pod fills in about 30 days.
func awaitVolumeDates(b *testbed.Bed, user testbed.User, nodes map[string]string) {
	b.Eventually("the volumes have their dates", func(c *assert.CollectT) {
		out, err := user.Try("mooring", "capacity", "-o", "json")
		require.NoError(c, err, out)

		var reply query.Capacity
		require.NoError(c, json.Unmarshal([]byte(out), &reply))

		dated := map[string]string{}
		for _, volume := range reply.Volumes {
			days := time.Until(volume.Storage.Outlook.Expected).Hours() / 24
			if days > 24 && days < 36 {
				dated[volume.Claim] = volume.Node
			}
		}

		assert.Equal(c, nodes, dated, out)
	})
}

// Only one agent has seen a shard grow. Its forecast reaches a member on another node, and outlives that agent's files
// and the controllers. With MOORING_TEST_LOGS, the test keeps a picture of the page.
func TestTrendsOutliveNodesAndControllers(t *testing.T) {
	testbed.Run(t, testbed.Options{Nodes: 2, CPU: "8", Memory: "8Gi"}, func(b *testbed.Bed) {
		fillPrimary := growingVolume(b, "orders-0")
		fillReplica := growingVolume(b, "orders-1")

		orders := b.Postgres("orders-0", testbed.Spec{CPU: "2"})
		b.PostgresReplica("orders-1", orders, testbed.Spec{CPU: "2", Node: testbed.Node2})
		b.Redis("cache-0", testbed.Spec{CPU: "2"})
		b.Redis("batch-0", testbed.Spec{CPU: "2"})
		b.Redis("salaries-0", testbed.Spec{Namespace: "payroll", Node: testbed.Node2})
		fillPrimary()
		fillReplica()

		b.Declare("NodePool", "databases", "nodeSelector: {matchLabels: {kubernetes.io/os: linux}}")
		b.Policy("orders", "engine: postgresql, clusterLabel: app, autoscale: {mode: Recommend, cpu: {min: 100m, max: 4}}")
		b.Policy("cache", "engine: redis")
		b.Policy("batch", "engine: redis")

		dba := b.User("dba", "mooring-diagnose")
		dba.Await("(?s)No advice yet.*Less than a week of data", "mooring", "advise")

		writePastUsage(b,
			pastUsage{pod: "orders-0", busyHour: 14, millicores: 1300, operation: "update", growing: true},
			pastUsage{pod: "cache-0", busyHour: 14, millicores: 400, operation: "read"},
			pastUsage{pod: "batch-0", busyHour: 2, millicores: 1100, operation: "write"},
		)

		awaitVolumeDates(b, dba, map[string]string{"orders-0": testbed.NodeName, "orders-1": testbed.Node2})
		dba.Await(`cache-0 +node +2 +\d+m`, "mooring", "advise")

		own := dba.Await(`(?s)collide.*orders-0.*write-heavy.*cache-0.*read-heavy.*complement.*batch-0`, "mooring", "capacity")
		require.NotRegexp(t, "salaries|payroll|Pools", own)

		out, err := dba.Try("mooring", "capacity", "-A")
		require.Error(t, err)
		require.Contains(t, out, "forbidden")

		out, err = dba.Try("mooring", "capacity", "--fail-within", "45d")
		require.Error(t, err)
		require.Contains(t, out, "the first is the storage of volume default/orders-")

		t.Log(b.Admin().Await(`(?s)databases +CPU +16 .*payroll/salaries-0`, "mooring", "capacity", "--pool", "databases"))

		tab := browser.NewTab(t)
		tab.Resize(1280, 1000)
		tab.Open(startUI(b, dba))
		tab.Click("nav a", "Capacity")
		tab.Await(`one(".chart", "storage").querySelector("path.expected")`)
		tab.Screenshot(filepath.Join(b.Dir, "logs", "capacity.png"))

		orders.MoveTo(testbed.Node2)
		writePastUsage(b)

		for _, controller := range b.Controllers() {
			controller.Crash()
			controller.Resume()
		}

		awaitVolumeDates(b, dba, map[string]string{"orders-0": testbed.Node2, "orders-1": testbed.Node2})
		dba.Await(`disk-space.*full in (2[6-9]|3[0-4])\.\d days`, "mooring", "inspect", "--policy", "orders")

		b.Eventually("the policy's status has the dates", func(c *assert.CollectT) {
			rows := testbed.Get[v1alpha1.DatabasePolicy](b, "orders").Status.Autoscale
			require.Len(c, rows, 2)

			for _, row := range rows {
				require.NotNil(c, row.VolumeFullAt, row.Pod)
				assert.InDelta(c, 30, time.Until(row.VolumeFullAt.Time).Hours()/24, 6, row.Pod)
			}
		})
	})
}
