//go:build scenario

package scenarios

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// A size must hold in the pod's cgroup and in the server's own settings, not only in the container's cgroup.
func TestSizeHoldsAtEveryLevel(t *testing.T) {
	testbed.Run(t, testbed.Options{}, func(b *testbed.Bed) {
		b.Together(map[string]func(*testbed.Bed){
			"tmpfs, kubelet": tmpfsOutlivesContainer("plain", smallPod(func(*corev1.Pod) {})),
			"tmpfs, agent":   tmpfsOutlivesContainer("owned", podOwnedBy("workloads.kubeblocks.io/v1", "InstanceSet")),
			"maxmemory":      cacheIsComparedWithItsLimit,
			"lock wait":      lockWaitUndoesNoDecrease,
			"dry runs":       dryRunsAreNoWorkload,
		})
	})
}

func tmpfsOutlivesContainer(name string, spec testbed.Spec) func(*testbed.Bed) {
	return func(b *testbed.Bed) {
		own := spec.Edit
		spec.Edit = func(p *corev1.Pod) {
			own(p)
			// The test bed has no emptyDir with the medium Memory, but its /run is a tmpfs.
			volume := corev1.Volume{Name: "shm"}
			c := &p.Spec.Containers[0]
			volume.HostPath = &corev1.HostPathVolumeSource{Path: "/run/shm-" + name}
			p.Spec.Volumes = append(p.Spec.Volumes, volume)
			c.VolumeMounts = append(c.VolumeMounts, corev1.VolumeMount{Name: "shm", MountPath: "/shm"})
		}
		spec.Memory = "512Mi"
		db := b.Redis(name+"-0", spec)
		b.Policy(name, "engine: redis, resize: {allowAgent: true}")
		fill := db.Exec("head -c 200M /dev/zero >/shm/file")
		b.Until("the volume is filled", func() bool { return fill.Exited() != nil })
		db.Crash()
		db.Resume()
		db.AwaitUp()
		b.Until("the limit is rejected for the volume", func() bool {
			out, err := b.Admin().Try("mooring", "resize", "--policy", name, "--memory", "200Mi", "--dry-run")
			return err != nil && strings.Contains(out, "memory-backed volumes")
		})
		b.Admin().Await("headroom", "mooring", "resize", "--policy", name, "--memory", "384Mi", "--dry-run",
			"--accept-risk", "unknown-cache")
	}
}

func cacheIsComparedWithItsLimit(b *testbed.Bed) {
	db := b.Redis("session-0", testbed.Spec{Memory: "128Mi", Args: "--maxmemory 64mb"})
	b.Policy("session", "engine: redis, "+b.Probe("default"))
	b.Admin().Await("maxmemory stays at 64Mi", "mooring", "resize", "--policy", "session", "--memory", "256Mi", "--dry-run")
	require.NotContains(b.T, resizeAndWatch(b, "session", "--memory=256Mi", "--cache"), "cannot use")
	require.Contains(b.T, db.Query("CONFIG GET maxmemory"), "134217728")
	conditions := []string{"get", "databasepolicy", "session", "-o=jsonpath={.status.conditions}"}
	b.Never("a cache that has its size is reported", 25*time.Second, func() bool {
		return strings.Contains(b.Kubectl(conditions...), "CacheFits")
	})
	db.Query("CONFIG SET maxmemory 64mb") // as its operator would
	b.Admin().Await("maxmemory was reset from 128Mi to 64Mi", conditions...)
}

// Each burst is throttled while a session has been waiting for long.
func lockWaitUndoesNoDecrease(b *testbed.Bed) {
	db := b.Postgres("leader-0", testbed.Spec{CPU: "200m"})
	defer db.Delete()
	b.Policy("leader", "engine: postgresql")
	b.Admin().Await(`yes +(ok|warning|unknown .*no client has sent)`, "mooring", "get", "instances", db.Name)
	db.Session("one", "SELECT pg_advisory_lock(1);")
	db.Session("two", "SELECT pg_advisory_lock(1);")
	db.Await("^1$", "SELECT count(*) FROM pg_locks WHERE NOT granted")
	db.Exec("while :; do timeout 0.5 gzip </dev/urandom >/dev/null; sleep 4; done")
	resizeAndWatch(b, "leader", "--cpu=160m")
	require.EqualValues(b.T, 160, db.Millicores())
}

// Each dry run logs in. If that counted as load, the idle server would get a latency guard and seem to stop answering.
func dryRunsAreNoWorkload(b *testbed.Bed) {
	db := b.Redis("quiet-0", testbed.Spec{CPU: "500m", Memory: "512Mi", Args: "--maxmemory 64mb"})
	b.Policy("quiet", "engine: redis, "+b.Probe("default"))
	plan := []string{"mooring", "resize", "--policy", "quiet", "--memory", "256Mi", "--dry-run"}
	b.Admin().Await("full server cache", plan...)
	for start := time.Now(); time.Since(start) < 25*time.Second; {
		b.Kubectl(plan...)
	}
	resizeAndWatch(b, "quiet", "--cpu=400m", "--soak=30s", "--guard=max-p99=1s")
	require.EqualValues(b.T, 400, db.Millicores())
}
