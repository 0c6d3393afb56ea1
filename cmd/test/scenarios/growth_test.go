//go:build scenario

package scenarios

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// growthStatus returns a pod's row of status.autoscale as JSON.
func growthStatus(b *testbed.Bed, pod string) string {
	for _, row := range testbed.Get[v1alpha1.DatabasePolicy](b, pod[:strings.LastIndex(pod, "-")]).Status.Autoscale {
		if text, err := json.Marshal(row); row.Pod == pod && assert.NoError(b.T, err) {
			return string(text)
		}
	}
	return ""
}

func awaitGrowthStatus(b *testbed.Bed, pod, pattern string) {
	b.T.Helper()
	b.Eventually(pod+" reports "+pattern, func(c *assert.CollectT) { assert.Regexp(c, pattern, growthStatus(b, pod)) })
}

// storeMiB makes Redis hold that much data, in 128 keys per MiB.
func storeMiB(db *testbed.Database, size int) {
	db.Query(fmt.Sprintf(`EVAL "for i = 1, %d do redis.call('SETRANGE', i, 7999, 'x') end" 0`, 128*size))
}

// A node has 80m of unrequested CPU. A throttled Redis gets that, and its memory still grows. A Burstable pod's limits
// grow regardless of that pod's higher grade, with a warning.
func TestGrowthOnAFullNode(t *testing.T) {
	testbed.Run(t, testbed.Options{CPU: "2"}, func(b *testbed.Bed) {
		db := b.Redis("store-0", testbed.Spec{CPU: "100m", Memory: "128Mi"})
		burstable := b.Redis("carts-0", testbed.Spec{CPU: "500m", Edit: func(p *corev1.Pod) {
			p.Spec.Containers[0].Resources.Requests = corev1.ResourceList{
				"cpu":    resource.MustParse("250m"),
				"memory": resource.MustParse("256Mi"),
			}
		}})
		var pods corev1.PodList
		require.NoError(b.T, b.Client.List(b.T.Context(), &pods))
		free := int64(2000)
		for _, pod := range pods.Items {
			if pod.Spec.NodeName != "" {
				free -= pod.Spec.Containers[0].Resources.Requests.Cpu().MilliValue()
			}
		}
		b.StartPod("application", "sleep infinity", testbed.Spec{CPU: fmt.Sprint(free-80, "m")})
		b.Policy("store", "engine: redis, grade: Core, "+
			"autoscale: {mode: Grow, cpu: {min: 100m, max: 2}, memory: {min: 128Mi, max: 1Gi}}")

		b.Background("redis-cli -r -1 -h " + db.IP() + " EVAL 'for i = 1, 2000000 do end' 0")
		b.Until("the free CPU is used", func() bool { return db.Millicores() == 180 })
		storeMiB(db, 106)

		b.Until("memory has grown", func() bool { return db.MemoryMiB() > 128 })
		awaitGrowthStatus(b, db.Name, "NodeFull")
		require.Zero(b.T, db.OOMKills())
		require.Equal(b.T, "180m", testbed.Get[corev1.Pod](b, db.Name).Spec.Containers[0].Resources.Requests.Cpu().String())
		b.Policy("carts", "engine: redis, autoscale: {mode: Grow, cpu: {min: 1, max: 2}}")
		awaitGrowthStatus(b, burstable.Name, "the request stays at cpu 250m")
		b.T.Log(b.Admin().Await("Warning: default/carts-0: the request stays", "mooring", "instances"))
	})
}

func TestSizesOutlastPodsAndServers(t *testing.T) {
	testbed.Run(t, testbed.Options{}, func(b *testbed.Bed) {
		b.Together(map[string]func(*testbed.Bed){
			"recreated pod": recreatedPodGetsItsSize, "crash loop": crashLoopIsResized,
			"buffer pool": recreatedPodGetsItsBufferPool, "schedule start": scheduleStartsEarly, "schedule end": scheduleEndKeepsKeys,
		})
	})
}

func TestSizesOutlastServersUnderAnOldKubelet(t *testing.T) {
	testbed.Run(t, testbed.Options{Kubelet: "v1.32.0"}, func(b *testbed.Bed) {
		b.Together(map[string]func(*testbed.Bed){"recreated pod": recreatedPodGetsItsSize, "crash loop": crashLoopIsResized})
	})
}

// slowRedis loads its data for about ten seconds, like a server with a few gigabytes.
var slowRedis = testbed.Spec{Memory: "64Mi", Args: "--key-load-delay 1000"}

// Redis outgrows its template. Its next pod gets the size while it loads the data.
func recreatedPodGetsItsSize(b *testbed.Bed) {
	db := b.Redis("store-0", slowRedis)
	b.Policy("store", "engine: redis, autoscale: {mode: Grow, memory: {min: 64Mi, max: 1Gi}}")
	storeMiB(db, 51)
	b.Until("memory has grown", func() bool { return db.MemoryMiB() >= 80 })
	storeMiB(db, 66)
	require.Equal(b.T, "OK", db.Query("SAVE"))
	awaitGrowthStatus(b, db.Name, "raise memory in the pod template")

	db.Delete()
	db.Create()

	require.Equal(b.T, fmt.Sprint(66*128), db.AwaitUp().Query("DBSIZE"))
	require.Zero(b.T, db.OOMKills())
}

// Without autoscaling and reapply, a recreated pod is killed while it loads its data. A manual resize rescues it.
func crashLoopIsResized(b *testbed.Bed) {
	const resize = "target: {policy: queue}, resources: {memory: 256Mi}"
	db := b.Redis("queue-0", slowRedis)
	b.Policy("queue", "engine: redis, resize: {reapply: false}")
	b.Declare("InstanceResize", "first", resize)
	b.Until("memory has grown", func() bool { return db.MemoryMiB() == 256 })
	storeMiB(db, 80)
	require.Equal(b.T, "OK", db.Query("SAVE"))
	db.Delete()
	db.Create()
	b.Until("the server is killed", func() bool { return db.OOMKills() > 0 })
	db.Crash()

	b.Declare("InstanceResize", "rescue", resize)

	b.Eventually("the resize is complete", func(c *assert.CollectT) {
		z := testbed.Get[v1alpha1.InstanceResize](b, "rescue")
		assert.Equal(c, v1alpha1.ResizeDone, z.Status.Phase, "%+v", z.Status)
	})
	db.Resume()
	require.Equal(b.T, fmt.Sprint(80*128), db.AwaitUp().Query("DBSIZE"))
}

// The limit grows with the buffer pool, and then without it. A new pod gets both sizes.
func recreatedPodGetsItsBufferPool(b *testbed.Bed) {
	db := b.MariaDB("ledger-0", testbed.Spec{Args: "--innodb-buffer-pool-size=256M --loose-innodb-buffer-pool-size-max=1G"})
	b.Policy("ledger", "engine: mariadb, "+b.Probe("root")+", autoscale: {mode: Auto, cache: Follow, memory: {min: 768Mi, max: 2Gi}}")
	hasPool := func() bool { return db.Query("SELECT @@innodb_buffer_pool_size >> 20") == "384" }
	b.Until("the pool has grown", hasPool)
	b.Declare("InstanceResize", "headroom", "target: {policy: ledger}, resources: {memory: 944Mi}")
	awaitGrowthStatus(b, db.Name, "template to 944Mi, and the server's configured cache to 384Mi")

	db.Delete()
	db.Create()
	db.AwaitUp()

	b.Until("the pool is restored", hasPool)
	require.EqualValues(b.T, 944, db.MemoryMiB())
}

// Two servers fill the memory of a scheduled period, and keep it afterward.
func scheduleEndKeepsKeys(b *testbed.Bed) {
	policy := "engine: redis, " + b.Probe("default") + ", autoscale: {mode: Auto, cache: Follow, memory: {min: 256Mi, max: 1Gi}, " +
		"schedule: [{start: '2020-01-01T00:00:00Z', end: '%d-01-01T00:00:00Z', memory: 512Mi}]}"
	for rule, obstacle := range map[string]string{"allkeys-lru": "WouldEvict", "noeviction": "would reject writes"} {
		db := b.Redis(rule+"-0", testbed.Spec{Memory: "256Mi", Args: "--maxmemory 64mb --maxmemory-policy " + rule})
		b.Policy(rule, fmt.Sprintf(policy, 2100))
		b.Until("maxmemory has grown", func() bool { return strings.Contains(db.Query("CONFIG GET maxmemory"), fmt.Sprint(128<<20)) })
		storeMiB(db, 80)

		b.Policy(rule, fmt.Sprintf(policy, 2021))

		awaitGrowthStatus(b, db.Name, obstacle)
		require.Equal(b.T, fmt.Sprint(80*128), db.Query("DBSIZE"))
		require.Equal(b.T, "OK", db.Query("SET a b"))
	}
}
