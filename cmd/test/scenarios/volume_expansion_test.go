//go:build scenario

package scenarios

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/cmd/test/testbed/expect"
)

const expandingVolumes = "autoscale: {mode: Grow, volume: {max: 2Gi}}"

// provision acts as the storage driver. The claim requests 50Mi, and gets a tmpfs of 100Mi with 2,000 inodes.
func provision(b *testbed.Bed, claim, class string) {
	b.Apply(fmt.Sprintf(`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: %s}, spec: {volumeName: %[1]s,
		storageClassName: %s, accessModes: [ReadWriteOnce], resources: {requests: {storage: 50Mi}}}}`, claim, class))
	require.NoError(b.T, os.MkdirAll(b.Volume(claim), 0o755))
	mountClaim(b, claim, 100, 0)
}

func mountClaim(b *testbed.Bed, name string, sizeMiB int64, flags uintptr) {
	require.NoError(b.T, unix.Mount("none", b.Volume(name), "tmpfs", flags, fmt.Sprintf("size=%dm,nr_inodes=2000", sizeMiB)))
	patch := fmt.Appendf(nil, `{"status":{"phase":"Bound","capacity":{"storage":"%dMi"}}}`, sizeMiB)
	claim := testbed.Get[corev1.PersistentVolumeClaim](b, name)
	require.NoError(b.T, b.Client.Status().Patch(b.T.Context(), claim, client.RawPatch(types.MergePatchType, patch)))
}

func awaitClaim(b *testbed.Bed, name, size string) {
	b.T.Helper()
	b.Eventually("claim "+name+" requests "+size, func(c *assert.CollectT) {
		assert.Equal(c, size, testbed.Get[corev1.PersistentVolumeClaim](b,
			name).Spec.Resources.Requests.Storage().String(), growthStatus(b, name))
	})
}

func TestVolumeExpansion(t *testing.T) {
	testbed.Run(t, testbed.Options{InstallFlags: []string{"--volume-expansion"}}, func(b *testbed.Bed) {
		b.Apply(`{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: example.invalid/disk,
			allowVolumeExpansion: true}`)
		b.Together(map[string]func(*testbed.Bed){
			"new member": newClaimFollowsItsCluster, "inodes": volumeWithoutInodesGrows,
			"stopped server": volumeOfStoppedServerGrows, "operator": operatorKeepsItsClaim,
			"log": logVolumeGrows, "log of a stopped server": logVolumeOfStoppedServerGrows,
		})

		provision(b, "fixed-0", "other")
		b.Redis("fixed-0", testbed.Spec{})
		b.Policy("fixed", "engine: redis, volume: {size: 1Gi}")
		awaitGrowthStatus(b, "fixed-0", "NotExpandable")
		b.Kubectl("delete", "clusterrolebinding", "mooring-volume-expansion")
		b.Policy("fixed", "engine: redis, volume: {size: 2Gi}")
		awaitGrowthStatus(b, "fixed-0", "NotPermitted")
	})
}

func newClaimFollowsItsCluster(b *testbed.Bed) {
	provision(b, "store-0", "disk")
	b.Redis("store-0", testbed.Spec{}).Exec("fallocate -l 95M /data/dump")
	b.Policy("store", "engine: redis, "+expandingVolumes)
	awaitClaim(b, "store-0", "1Gi")
	expectShown(b, "store-0", expect.Sizes, "volume grow")
	awaitGrowthStatus(b, "store-0", "Expanding")
	mountClaim(b, "store-0", 1024, unix.MS_REMOUNT)
	b.Until("the expansion is verified", func() bool { return strings.Contains(b.Events("VolumeExpanded"), "store-0") })

	provision(b, "store-1", "disk")
	b.StartPod("store-1", "sleep infinity", testbed.Spec{}) // it is still cloning

	awaitClaim(b, "store-1", "1Gi")
}

func volumeWithoutInodesGrows(b *testbed.Bed) {
	provision(b, "files-0", "disk")
	db := b.Postgres("files-0", testbed.Spec{})
	b.Policy("files", "engine: postgresql, "+expandingVolumes)
	awaitDemand(b, db.Name, "volume", "Steady")
	awaitClaim(b, db.Name, "50Mi")
	b.Expect(expect.Result{Pod: db.Name, View: expect.Sizes, Never: "volume grow"})

	out, _ := db.Try(`SELECT format('CREATE TABLE t%s ()', n) FROM generate_series(1, 2000) n \gexec`)

	require.Contains(b.T, out, "No space left")
	awaitClaim(b, db.Name, "1Gi")
	expectShown(b, db.Name, expect.Sizes, "volume grow")
	awaitDemand(b, db.Name, "volume", "inodes")
}

// The agent has never measured this volume with a server.
func volumeOfStoppedServerGrows(b *testbed.Bed) {
	provision(b, "bulk-0", "disk")
	db := b.Postgres("bulk-0", testbed.Spec{})
	out, _ := db.Try("CREATE TABLE t (a text); INSERT INTO t SELECT repeat('x', 1000) FROM generate_series(1, 100000);")
	require.Contains(b.T, out, "No space left")
	db.Crash()

	b.Declare("DatabasePolicy", "bulk", "selector: {matchLabels: {app: bulk}}, engine: postgresql, "+expandingVolumes)

	awaitClaim(b, db.Name, "1Gi")
	mountClaim(b, db.Name, 1024, unix.MS_REMOUNT)
	db.Resume()
	db.AwaitUp()
}

// startWithLogVolume links pg_wal to a second claim, as CloudNativePG does.
func startWithLogVolume(b *testbed.Bed, policy string) (db *testbed.Database, logClaim string) {
	name := policy + "-0"
	logClaim = name + "-wal"
	provision(b, name, "disk")
	provision(b, logClaim, "disk")

	db = b.Postgres(name, testbed.Spec{Edit: func(pod *corev1.Pod) {
		source := corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: logClaim}}
		pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: "wal", VolumeSource: source})

		c := &pod.Spec.Containers[0]
		c.VolumeMounts = append(c.VolumeMounts, corev1.VolumeMount{Name: "wal", MountPath: "/mnt"})
		c.Command[2] = "[ -L /data/db/pg_wal ] || { mv /data/db/pg_wal /mnt; ln -s /mnt/pg_wal /data/db; }; " + c.Command[2]
	}})
	b.Policy(policy, "engine: postgresql, "+expandingVolumes)
	awaitGrowthStatus(b, name, `"logVolume":{[^}]*Steady`)
	awaitClaim(b, logClaim, "50Mi")

	return db, logClaim
}

func logVolumeGrows(b *testbed.Bed) {
	db, logClaim := startWithLogVolume(b, "journal")

	db.Exec("fallocate -l 78M /mnt/pg_wal/retained")

	awaitClaim(b, logClaim, "1Gi")
	mountClaim(b, logClaim, 1024, unix.MS_REMOUNT)
	b.Until("the expansion is verified", func() bool { return strings.Contains(b.Events("VolumeExpanded"), logClaim) })
	awaitClaim(b, db.Name, "50Mi")
}

func logVolumeOfStoppedServerGrows(b *testbed.Bed) {
	db, logClaim := startWithLogVolume(b, "outbox")
	db.Crash()

	require.NoError(b.T, os.WriteFile(b.Volume(logClaim)+"/pg_wal/retained", make([]byte, 78<<20), 0o600))

	awaitClaim(b, logClaim, "1Gi")
	awaitClaim(b, db.Name, "50Mi")
}

func operatorKeepsItsClaim(b *testbed.Bed) {
	const policy = "selector: {matchLabels: {app: cards}}, engine: mongodb, volume: {size: 20Gi, ignoreOperator: %t}"
	provision(b, "cards-0", "disk")
	b.StartPod("cards-0", "sleep infinity", testbed.Spec{Labels: map[string]string{
		"app.kubernetes.io/name": "percona-server-mongodb", "app.kubernetes.io/component": "mongod",
	}})
	b.Declare("DatabasePolicy", "cards", fmt.Sprintf(policy, false))
	awaitGrowthStatus(b, "cards-0", "ManagedByOperator.*PerconaServerMongoDB")
	awaitClaim(b, "cards-0", "50Mi")

	b.Declare("DatabasePolicy", "cards", fmt.Sprintf(policy, true))

	awaitClaim(b, "cards-0", "20Gi")
}
