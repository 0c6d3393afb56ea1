//go:build scenario

package scenarios

import (
	"fmt"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Mooring is installed from rendered manifests, as with GitOps, and no policy has a setting that protects it.
func TestDefaultsProtectData(t *testing.T) {
	testbed.Run(t, testbed.Options{CPU: "32", Memory: "64Gi", NoInstall: true}, func(b *testbed.Bed) {
		manifests, err := exec.Command(b.Bin+"/kubectl-mooring", "install", "--registry=registry.invalid/mooring", "--tag=test",
			"--pod-kill-namespaces=default", "--dry-run", "-o", "yaml").Output()
		require.NoError(t, err)
		b.Kubectl("mooring", "install", "--certificates-only")
		out, err := b.Admin().Pipe(string(manifests), "apply", "--server-side", "-f", "-")
		require.NoError(t, err, out)
		b.AwaitMooring()

		b.Together(map[string]func(*testbed.Bed){
			"persistence":    killsNeedPersistence,
			"template":       templateAcceptsNoDamage,
			"cold cache":     decreaseNeedsACacheThatFits,
			"unknown cache":  decreaseNeedsAKnownCache,
			"recreated pod":  manualGrowthLasts,
			"recreated pool": cacheGrowthLasts,
		})
	})
}

// awaitRejection repeats a command of the plugin until it fails for a reason.
func awaitRejection(b *testbed.Bed, reason string, args ...string) {
	b.T.Helper()
	b.Eventually("the request is rejected", func(c *assert.CollectT) {
		out, err := b.Admin().Try(append([]string{"mooring"}, args...)...)
		assert.Error(c, err, out)
		assert.Contains(c, out, reason)
	})
}

func killsNeedPersistence(b *testbed.Bed) {
	b.Redis("carts-0", testbed.Spec{})
	appendOnlyRedis(b, "orders-0", testbed.Spec{})
	b.Policy("carts", "engine: redis, chaos: {allow: true, maxAffected: 1}")
	b.Policy("orders", "engine: redis, chaos: {allow: true, maxAffected: 1}")
	for _, fault := range [][]string{{"--fault=container-kill"}, {"--fault=pod-kill", "--set=unowned=yes"}} {
		run := append([]string{"chaos", "run", "--duration=1m", "--dry-run"}, fault...)
		awaitRejection(b, "writes no append-only file", append(run, "--policy=carts")...)
		b.Admin().Await("orders-0", append(append([]string{"mooring"}, run...), "--policy=orders")...)
	}
}

func templateAcceptsNoDamage(b *testbed.Bed) {
	b.Redis("logins-0", testbed.Spec{})
	b.Policy("logins", "engine: redis, chaos: {allow: true, maxAffected: 1}")
	awaitRejection(b, "accept", "chaos", "run", "--policy=logins", "--template=clock-skew")
}

func decreaseNeedsACacheThatFits(b *testbed.Bed) {
	// Without a login, the buffers of MyISAM and Aria cannot be told apart from the pool.
	const args = "--innodb-buffer-pool-size=512M --innodb-buffer-pool-size-max=1G " +
		"--key-buffer-size=8M --aria-pagecache-buffer-size=8M"
	db := b.MariaDB("loans-0", testbed.Spec{Memory: "1Gi", Args: args})
	b.Policy("loans", "engine: mariadb")
	awaitRejection(b, "cache can grow to 512Mi", "resize", "--policy=loans", "--memory=256Mi", "--watch")
	require.EqualValues(b.T, 1024, db.MemoryMiB())
	b.Admin().Await("full server cache of 512Mi", "mooring", "resize", "--policy=loans", "--memory=896Mi", "--dry-run")

	db.Query("SET GLOBAL innodb_buffer_pool_size = 896 * 1024 * 1024")
	awaitRejection(b, "only a login shows the current size", "resize", "--policy=loans", "--memory=896Mi", "--dry-run")
}

func decreaseNeedsAKnownCache(b *testbed.Bed) {
	b.Redis("open-0", testbed.Spec{})
	b.Redis("bounded-0", testbed.Spec{Args: "--maxmemory 64mb"})
	b.Policy("open", "engine: redis")
	b.Policy("bounded", "engine: redis")
	awaitRejection(b, "--accept-risk unknown-cache", "resize", "--policy=open", "--memory=256Mi", "--dry-run")
	b.Admin().Await("accepted risk", "mooring", "resize", "--policy=open", "--memory=256Mi", "--dry-run", "--accept-risk=unknown-cache")
	awaitRejection(b, "may have raised the 64Mi", "resize", "--policy=bounded", "--memory=256Mi", "--dry-run")

	b.Policy("bounded", "engine: redis, "+b.Probe("default"))
	b.Admin().Await("full server cache of 64Mi", "mooring", "resize", "--policy=bounded", "--memory=256Mi", "--dry-run")
}

func awaitStoredSize(b *testbed.Bed, policy string) {
	b.Admin().Await(policy+"-0", "get", "databasesize/"+policy, "-o=jsonpath={.spec.pods[*].pod}")
}

func manualGrowthLasts(b *testbed.Bed) {
	db := b.Redis("quotes-0", slowRedis)
	b.Policy("quotes", "engine: redis")
	resizeAndWatch(b, "quotes", "--memory=256Mi")
	storeMiB(db, 80)
	require.Equal(b.T, "OK", db.Query("SAVE"))
	awaitStoredSize(b, "quotes")

	db.Delete()
	db.Create()

	db.Await(fmt.Sprint(80*128), "DBSIZE")
	require.EqualValues(b.T, 256, db.MemoryMiB())
	require.Zero(b.T, db.OOMKills())
}

func cacheGrowthLasts(b *testbed.Bed) {
	db := b.Redis("rates-0", testbed.Spec{Memory: "128Mi", Args: "--maxmemory 64mb"})
	b.Policy("rates", "engine: redis, "+b.Probe("default"))
	b.Admin().Await("full cache", "mooring", "resize", "--policy=rates", "--memory=256Mi", "--cache", "--dry-run")
	resizeAndWatch(b, "rates", "--memory=256Mi", "--cache")
	awaitStoredSize(b, "rates")
	require.NotNil(b.T, testbed.Get[v1alpha1.DatabaseSize](b, "rates").Spec.Pods[0].Cache)

	db.Delete()
	db.Create()

	db.Await(fmt.Sprint(128<<20), "CONFIG GET maxmemory")
	require.EqualValues(b.T, 256, db.MemoryMiB())
}

// The agent writes the limits of a pod whose operator would delete it, so the pod's spec keeps the small size.
func TestGrowthOutlivesAReboot(t *testing.T) {
	testbed.Run(t, testbed.Options{Nodes: 2}, func(b *testbed.Bed) {
		spec := podOwnedBy("workloads.kubeblocks.io/v1", "InstanceSet")
		spec.Node = testbed.Node2
		db := b.Redis("blocks-0", spec)
		b.Policy("blocks", "engine: redis, resize: {allowAgent: true}")
		require.Contains(t, resizeAndWatch(b, "blocks", "--memory=512Mi"), "after a reboot, the server has only 128Mi")
		storeMiB(db, 200)
		require.Equal(t, "OK", db.Query("SAVE"))

		b.LoseNode(testbed.Node2)
		b.RestoreNode(testbed.Node2)

		db.Await(fmt.Sprint(200*128), "DBSIZE")
		require.EqualValues(t, 512, db.MemoryMiB())
	})
}
