//go:build scenario

package scenarios

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Redis stands in for the servers of the operators.
func TestResizesBesideOtherWriters(t *testing.T) {
	testbed.Run(t, testbed.Options{}, func(b *testbed.Bed) {
		b.Together(map[string]func(*testbed.Bed){
			"KubeBlocks":       agentResizesPodOf("blocks", "workloads.kubeblocks.io/v1", "InstanceSet"),
			"ob-operator":      agentResizesPodOf("ocean", "oceanbase.oceanbase.com/v1alpha1", "OBServer"),
			"TiDB Operator":    tidbOperatorKeepsApplying,
			"LimitRange":       limitRangeAddsNoLimit,
			"quota":            quotaCoversAllMembers,
			"VPA":              onlyItsOwnVPAStopsADatabase,
			"recreated policy": sizeOutlivesPolicy,
		})
	})
}

const growTo256Mi = "autoscale: {mode: Grow, memory: {min: 256Mi, max: 1Gi}}"

func smallPod(edit func(*corev1.Pod)) testbed.Spec {
	return testbed.Spec{CPU: "200m", Memory: "128Mi", Edit: edit}
}

func podOwnedBy(apiVersion, kind string) testbed.Spec {
	return smallPod(func(p *corev1.Pod) {
		p.OwnerReferences = []metav1.OwnerReference{
			{APIVersion: apiVersion, Kind: kind, Name: p.Name, UID: types.UID(p.Name), Controller: new(true)},
		}
	})
}

// resizeAndWatch returns the plugin's output for a resize that must succeed.
func resizeAndWatch(b *testbed.Bed, policy string, flags ...string) string {
	b.T.Helper()
	return b.Kubectl(append([]string{"mooring", "resize", "--watch", "--policy", policy}, flags...)...)
}

// requireResizeFails checks that the plugin exits with an error and gives a reason.
func requireResizeFails(b *testbed.Bed, reason, policy string, flags ...string) {
	b.T.Helper()
	out, err := b.Admin().Try(append([]string{"mooring", "resize", "--watch", "--policy", policy}, flags...)...)
	require.Error(b.T, err, out)
	require.Contains(b.T, out, reason)
	b.T.Log(out)
}

// These operators delete a pod whose spec differs from their template.
func agentResizesPodOf(name, apiVersion, kind string) func(*testbed.Bed) {
	return func(b *testbed.Bed) {
		const allowed = "engine: redis, resize: {allowAgent: true}"
		db := b.Redis(name+"-0", podOwnedBy(apiVersion, kind))
		spec := testbed.Get[corev1.Pod](b, db.Name).Spec
		b.Policy(name, "engine: redis")
		requireResizeFails(b, "spec.resize.allowAgent", name, "--cpu=1")
		require.EqualValues(b.T, 200, db.Millicores())

		b.Policy(name, allowed)
		out := resizeAndWatch(b, name, "--cpu=1")
		b.T.Log(out)
		require.Contains(b.T, out, "the request stays at cpu 200m")
		b.Policy(name, allowed+", "+growTo256Mi)
		grown := func() bool { return db.Millicores() == 1000 && db.MemoryMiB() == 256 }
		b.Until("the cgroup has grown", grown)
		require.Zero(b.T, db.Status().RestartCount)

		b.Policy(name, allowed) // only the agent can restore the size now
		db.Crash()
		db.Resume()
		b.Until("the next container has the size", grown)
		require.Equal(b.T, spec, testbed.Get[corev1.Pod](b, db.Name).Spec)
	}
}

// TiDB Operator v2 applies the whole pod in each reconciliation.
func tidbOperatorKeepsApplying(b *testbed.Bed) {
	db := b.Redis("tikv-0", podOwnedBy("core.pingcap.com/v1alpha1", "TiKV"))
	template, err := json.Marshal(corev1.Pod{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"}, ObjectMeta: metav1.ObjectMeta{Name: db.Name},
		Spec: testbed.Get[corev1.Pod](b, db.Name).Spec,
	})
	require.NoError(b.T, err)
	b.Policy("tikv", "engine: redis")
	requireResizeFails(b, "TiDB Operator v2 fails to reconcile", "tikv", "--cpu=1", "--ignore-operator")
	b.Policy("tikv", "engine: redis, resize: {allowAgent: true}")
	resizeAndWatch(b, "tikv", "--cpu=1")

	_, err = b.Admin().Pipe(string(template), "apply", "--server-side", "--force-conflicts", "--field-manager=tidb", "-f", "-")

	require.NoError(b.T, err)
	require.EqualValues(b.T, 1000, db.Millicores())
}

// The API server applies the defaults of a LimitRange to pods/resize. The pods of the other cases have both limits.
func limitRangeAddsNoLimit(b *testbed.Bed) {
	db := b.Redis("ledger-0", smallPod(func(p *corev1.Pod) {
		resources := &p.Spec.Containers[0].Resources
		resources.Requests = resources.Limits.DeepCopy()
		delete(resources.Limits, corev1.ResourceCPU)
	}))
	b.Policy("ledger", "engine: redis")
	resizeAndWatch(b, "ledger", "--memory=192Mi")
	b.Apply(`{apiVersion: v1, kind: LimitRange, metadata: {name: defaults},
		spec: {limits: [{type: Container, default: {cpu: 300m, memory: 512Mi}}]}}`)
	b.Admin().Await("300m", "run", "sample", "--image=debian", "--dry-run=server", "-o=yaml")

	requireResizeFails(b, `the cpu limit of container "main" becomes 300m`, "ledger", "--memory=256Mi")

	require.Zero(b.T, db.Millicores())
	require.EqualValues(b.T, 192, db.MemoryMiB())
}

// The quota has room for the growth of either member, but not of both. Its scope excludes the other cases.
func quotaCoversAllMembers(b *testbed.Bed) {
	b.Kubectl("create", "quota", "team", "--hard=limits.memory=400Mi", "--scopes=Terminating")
	b.Until("the quota is counted", func() bool { return len(testbed.Get[corev1.ResourceQuota](b, "team").Status.Used) > 0 })
	inScope := smallPod(func(p *corev1.Pod) { p.Spec.ActiveDeadlineSeconds = new(int64(86400)) })
	first := b.Redis("loans-0", inScope)
	second := b.Redis("loans-1", inScope)
	b.Policy("loans", "engine: redis")

	requireResizeFails(b, "needs 256Mi more limits.memory", "loans", "--memory=256Mi")

	require.EqualValues(b.T, 256, first.MemoryMiB()+second.MemoryMiB())
	resizeAndWatch(b, "loans", "--memory=200Mi")
}

// Helm names the Deployment of a release "shop", and its database "shop-redis".
func onlyItsOwnVPAStopsADatabase(b *testbed.Bed) {
	const vpa = `{apiVersion: autoscaling.k8s.io/v1, kind: VerticalPodAutoscaler, metadata: {name: %s},
		spec: {targetRef: {name: %[1]s, kind: %s}, updatePolicy: {updateMode: InPlaceOrRecreate}}}`
	b.Apply(`{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition,
		metadata: {name: verticalpodautoscalers.autoscaling.k8s.io, annotations: {api-approved.kubernetes.io: unapproved}},
		spec: {group: autoscaling.k8s.io, scope: Namespaced, names: {kind: VerticalPodAutoscaler, plural: verticalpodautoscalers},
		versions: [{name: v1, served: true, storage: true,
			schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}`)
	db := b.Redis("shop-redis-0", smallPod(nil))
	b.Apply(`{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: shop-redis,
		ownerReferences: [{apiVersion: example.com/v1, kind: Redis, name: sessions, uid: sessions, controller: true}]},
		spec: {updateStrategy: {type: OnDelete}, selector: {matchLabels: {app: shop-redis}},
		template: {metadata: {labels: {app: shop-redis}}, spec: {containers: [{name: main, image: debian}]}}}}`)
	b.Until("the pod is adopted", func() bool { return len(testbed.Get[corev1.Pod](b, db.Name).OwnerReferences) > 0 })
	b.Admin().Await("No resources", "get", "verticalpodautoscalers")
	b.Apply(fmt.Sprintf(vpa, "shop", "Deployment"))

	b.Policy("shop-redis", "engine: redis, "+growTo256Mi)
	b.Until("memory has grown", func() bool { return db.MemoryMiB() == 256 })

	b.Apply(fmt.Sprintf(vpa, "sessions", "Redis"))
	requireResizeFails(b, `VerticalPodAutoscaler "sessions" controls the cpu`, "shop-redis", "--cpu=1")
}

// Memory is autoscaled, and CPU is reapplied. GitOps prunes the policy, and the stored sizes return from a backup.
func sizeOutlivesPolicy(b *testbed.Bed) {
	const policy = "engine: redis, resize: {reapply: true}, autoscale: {mode: Grow, memory: {min: %s, max: 1Gi}}"
	first := b.Redis("cards-0", smallPod(nil))
	second := b.Redis("cards-1", smallPod(nil))
	b.Policy("cards", fmt.Sprintf(policy, "256Mi"))
	b.Until("both have grown", func() bool { return first.MemoryMiB() == 256 && second.MemoryMiB() == 256 })
	resizeAndWatch(b, "cards", "--name=cards", "--cpu=400m")
	b.Until("the sizes are stored", func() bool { return len(testbed.Get[v1alpha1.DatabaseSize](b, "cards").Spec.Pods) == 2 })

	b.Kubectl("delete", "databasepolicy/cards", "instanceresize/cards")
	b.Until("the policy's resizes are collected", func() bool {
		var all v1alpha1.InstanceResizeList
		own := func(z v1alpha1.InstanceResize) bool { return z.Spec.Target.Policy == "cards" }
		return b.Client.List(b.T.Context(), &all) == nil && !slices.ContainsFunc(all.Items, own)
	})
	backup := b.Kubectl("get", "databasesize/cards", "-o=json")
	b.Kubectl("delete", "databasesize/cards")
	b.Policy("cards", fmt.Sprintf(policy, "128Mi"))
	_, err := b.Admin().Pipe(backup, "create", "-f", "-")
	require.NoError(b.T, err)
	second.Delete()
	second.Create()

	b.Until("the new pod has the size", func() bool { return second.MemoryMiB() == 256 && second.Millicores() == 400 })
	b.Admin().Await("^256Mi", "get", "databasepolicy/cards", "-o=jsonpath={.status.sizes[0].memory.limit}")
}
