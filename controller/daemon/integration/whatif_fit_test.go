package integration

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/daemon/wiring"
)

const (
	lvmClass = `{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: lvm}, provisioner: lvm,
  volumeBindingMode: WaitForFirstConsumer, allowVolumeExpansion: true}`
	lvmDriver = `{apiVersion: storage.k8s.io/v1, kind: CSIDriver, metadata: {name: lvm}, spec: {storageCapacity: true}}`
)

// createAll creates objects from YAML.
func (w *world) createAll(objects ...string) {
	w.Helper()
	for _, text := range objects {
		object := &unstructured.Unstructured{}
		require.NoError(w, yaml.Unmarshal([]byte(text), object))
		status := object.Object["status"]
		require.NoError(w, w.kube.Create(w.Context(), object))
		if status != nil {
			object.Object["status"] = status
			require.NoError(w, client.IgnoreNotFound(w.kube.Status().Update(w.Context(), object)))
		}
	}
}

// addNodes creates roomy nodes from "NAME ZONE/RACK".
func (w *world) addNodes(nodes ...string) {
	w.Helper()
	for _, text := range nodes {
		name, place, _ := strings.Cut(text, " ")
		zone, rack, _ := strings.Cut(place, "/")
		n := roomyNode(name, corev1.LabelHostname, name)
		if zone != "" {
			n.Labels[corev1.LabelTopologyZone] = zone
			n.Labels["topology.kubernetes.io/rack"] = rack
		}
		require.NoError(w, w.kube.Create(w.Context(), n))
	}
}

// giveLocalVolume puts the data of a pod on 10Gi of its node's disk.
func (w *world) giveLocalVolume(i int) {
	w.Helper()
	pod := w.pod(i)
	require.NoError(w,
		yaml.Unmarshal(fmt.Appendf(nil, "[{name: data, persistentVolumeClaim: {claimName: data-%d}}]", i), &pod.Spec.Volumes))
	require.NoError(w, yaml.Unmarshal([]byte("[{name: data, mountPath: /data}]"), &pod.Spec.Containers[0].VolumeMounts))
	w.update(pod)
	w.instance(i).DataDir = "/data/db"
	w.createAll(
		fmt.Sprintf(`{apiVersion: v1, kind: PersistentVolume, metadata: {name: local-%d}, spec: {nodeAffinity: {required: {nodeSelectorTerms: [
  {matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [n%[1]d]}]}]}}}}`, i),
		fmt.Sprintf(`{apiVersion: v1, kind: PersistentVolumeClaim, status: {capacity: {storage: 10Gi}},
  metadata: {namespace: db, name: data-%d, annotations: {pv.kubernetes.io/bind-completed: "yes"}},
  spec: {volumeName: local-%[1]d, storageClassName: lvm, resources: {requests: {storage: 10Gi}}}}`, i),
	)
}

func freeDisk(node, size string) string {
	return fmt.Sprintf(`{apiVersion: storage.k8s.io/v1, kind: CSIStorageCapacity, metadata: {namespace: lvm, name: %s},
  storageClassName: lvm, capacity: %s, nodeTopology: {matchLabels: {kubernetes.io/hostname: %[1]s}}}`, node, size)
}

func (w *world) askFit(pod string, request v1alpha1.FitRequest) *query.Fit {
	w.Helper()
	reply, err := query.KindFit.Ask(w.Context(), w.r.answers, "db", query.FitRequest{
		Pod: pod,
		Fit: &request,
	})
	require.NoError(w, err)
	return reply
}

// requireNodes matches "VERDICT: REASON" of some nodes with patterns.
func (w *world) requireNodes(reply *query.Fit, want map[string]string) {
	w.Helper()
	got := map[string]string{}
	if reply.InPlace != nil {
		got["in place"] = fmt.Sprint(reply.InPlace.Verdict, ": ", reply.InPlace.Reason)
	}
	for _, n := range reply.Nodes {
		got[n.Node] = fmt.Sprint(n.Verdict, ": ", n.Reason)
	}
	for node, pattern := range want {
		require.Regexp(w, "^"+pattern, got[node], node)
	}
}

func sizeOf(text string) *resource.Quantity { return new(resource.MustParse(text)) }

func TestAMoveKeepsTheCopiesOfAShardApart(t *testing.T) {
	w := newWorld(t)
	w.addNodes("n0 a/1", "n1 a/2", "n2 b/1", "own-zone b/2", "other-zone a/3", "new-zone c/1", "unlabeled")
	w.requireNodes(w.askFit("pg-2", v1alpha1.FitRequest{}), map[string]string{
		"n0":         "does-not-fit: the node has another member",
		"own-zone":   "fits: $",
		"new-zone":   "fits: $",
		"other-zone": "does-not-fit: the zone",
		"unlabeled":  "unknown: the node has no label",
	})

	w.addNodes("peer-rack a/1")
	w.requireNodes(w.askFit("pg-1", v1alpha1.FitRequest{}), map[string]string{
		"peer-rack":  "does-not-fit: the rack",
		"other-zone": "fits: $",
		"own-zone":   "fits: $",
	})
}

func TestALocalVolumeIsRebuiltWhereADiskHasTheSpace(t *testing.T) {
	w := newWorld(t)
	w.addNodes("n0", "n1", "n2", "small", "large")
	w.giveLocalVolume(1)
	w.createAll(lvmClass)
	w.requireNodes(w.askFit("pg-1", v1alpha1.FitRequest{}), map[string]string{"large": "unknown: .* does not report its free space"})

	w.createAll(lvmDriver, freeDisk("n1", "15Gi"), freeDisk("small", "20Gi"), freeDisk("large", "100Gi"))
	reply := w.askFit("pg-1", v1alpha1.FitRequest{Storage: sizeOf("30Gi")})
	w.requireNodes(reply, map[string]string{
		"in place": "does-not-fit: .* needs 20Gi more, .* has 15Gi left",
		"small":    "does-not-fit: .* not enough free space",
		"large":    "rebuild: ",
	})
	require.Equal(t, query.FitsRebuilt, reply.Verdict)
	require.Equal(t, query.Fits, w.askFit("pg-1", v1alpha1.FitRequest{Storage: sizeOf("25Gi")}).Verdict)

	require.NoError(t, w.kube.Delete(t.Context(), w.pod(0)))
	require.NoError(t, w.kube.Delete(t.Context(), w.pod(2)))
	w.requireNodes(w.askFit("pg-1", v1alpha1.FitRequest{}), map[string]string{"large": "does-not-fit: the volume"})
}

func TestDataInADirectoryOfTheNodeDoesNotMove(t *testing.T) {
	w := newWorld(t)
	w.addNodes("n0", "n1", "n2", "spare")
	w.giveLocalVolume(1)
	pod := w.pod(1)
	pod.Spec.Volumes[0].VolumeSource = corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: "/srv"}}
	w.update(pod)
	w.requireNodes(w.askFit("pg-1", v1alpha1.FitRequest{}), map[string]string{"spare": "rebuild: the pod's data is in a directory"})
}

func TestGrowthRespectsRequestsThresholdsAndQuotas(t *testing.T) {
	w := newWorld(t)
	newKubelets(w)
	pooled(w)
	w.measured("core", 2500, 2500)
	w.addSpare("spare")
	require.NoError(t, w.kube.Create(t.Context(), roomyNode("silent", "tier", "core")))
	w.agents.hook = func(_ string, r *agentpb.ApplyRequest) error {
		require.True(t, r.GetDryRun())
		if r.GetSize().GetMemoryBytes() > 2<<30 {
			return agentRejection(codes.OutOfRange, agentpb.Rejection_ABOVE_RED_LINE, "above its red line", "")
		}
		return nil
	}

	for memory, want := range map[string]map[string]string{
		"2Gi":  {"in place": "fits", "spare": "fits", "silent": "unknown: the node's agent"},
		"3Gi":  {"in place": "does-not-fit: .*above its red line", "spare": "does-not-fit: .* blue threshold of pool core for memory"},
		"65Gi": {"in place": "does-not-fit: not enough unrequested memory: the node has 63Gi left", "spare": "does-not-fit: not enough"},
	} {
		w.requireNodes(w.askFit("pg-0", v1alpha1.FitRequest{Memory: sizeOf(memory)}), want)
	}

	w.createAll(`{apiVersion: v1, kind: ResourceQuota, metadata: {namespace: db, name: team}, spec: {hard: {limits.memory: 3584Mi}},
  status: {used: {limits.memory: 3Gi}}}`)
	require.Equal(t, query.Fits, w.askFit("pg-0", v1alpha1.FitRequest{Memory: sizeOf("1536Mi")}).Verdict)
	reply := w.askFit("pg-0", v1alpha1.FitRequest{Memory: sizeOf("2Gi")})
	require.Equal(t, query.DoesNotFit, reply.Verdict)
	require.Contains(t, reply.Quota, `1Gi more limits.memory is needed, but ResourceQuota "team"`)
}

func TestWhatIsNotModelledIsUnknown(t *testing.T) {
	for spec, want := range map[string]string{
		"{schedulerName: volcano}":                     "the scheduler volcano",
		"{resourceClaims: [{name: gpu}]}":              "resource claims",
		"{volumes: [{name: a, rbd: {image: secret}}]}": "a disk that is attached",
	} {
		w := newWorld(t)
		w.addNodes("n0", "spare")
		pod := w.pod(0)
		require.NoError(t, yaml.Unmarshal([]byte(spec), &pod.Spec))
		w.update(pod)
		w.requireNodes(w.askFit("pg-0", v1alpha1.FitRequest{}), map[string]string{"spare": "unknown: Mooring cannot check .*" + want})
	}
}

func TestVolumesAreUnknownWithTheRolesOfAnEarlierRelease(t *testing.T) {
	w := newWorld(t)
	w.addNodes("n0", "spare")
	w.giveLocalVolume(0)
	w.hooks.List = func(ctx context.Context, c client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
		_, isVolumes := list.(*corev1.PersistentVolumeList)
		if isVolumes {
			return apierrors.NewForbidden(corev1.Resource("persistentvolumes"), "", nil)
		}
		return c.List(ctx, list, options...)
	}
	w.requireNodes(w.askFit("pg-0", v1alpha1.FitRequest{}), map[string]string{"spare": "unknown: .* upgrade its ClusterRole"})
}

func TestCachedPodsKeepWhatDecidesTheirPlace(t *testing.T) {
	w := newWorld(t)
	w.addNodes("n0", "n1", "full", "closed")
	for node, spec := range map[string]string{
		"full": "containers: [{name: a, env: [{name: PASSWORD, value: hunter2}], resources: {requests: {memory: 64Gi}}}]",
		"closed": `affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
  {topologyKey: kubernetes.io/hostname, namespaces: [db], labelSelector: {}}]}}`,
	} {
		pod := &corev1.Pod{}
		require.NoError(t, yaml.Unmarshal(fmt.Appendf(nil, `{metadata: {namespace: tenant, name: hidden-%s}, spec: {nodeName: %[1]s, %s},
  status: {conditions: [{type: Ready, status: "True"}]}}`, node, spec), pod))
		once, err := wiring.Strip(pod)
		require.NoError(t, err)
		twice, err := wiring.Strip(once)
		require.NoError(t, err)
		require.NotContains(t, fmt.Sprint(twice), "hunter2")

		// The fake client stores JSON, which cannot hold the packed bytes.
		w.alsoList(twice.(*corev1.Pod))
	}

	reply := w.askFit("pg-0", v1alpha1.FitRequest{})
	w.requireNodes(reply, map[string]string{
		"full":   "does-not-fit: not enough unrequested memory",
		"closed": "does-not-fit: another pod's anti-affinity",
	})
	require.NotContains(t, fmt.Sprint(reply), "hidden")
}

// alsoList adds a pod to each list of the pods of all namespaces.
func (w *world) alsoList(pod *corev1.Pod) {
	before := w.hooks.List
	w.hooks.List = func(ctx context.Context, c client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
		var err error
		if before == nil {
			err = c.List(ctx, list, options...)
		} else {
			err = before(ctx, c, list, options...)
		}

		pods, isPods := list.(*corev1.PodList)
		asked := new(client.ListOptions).ApplyOptions(options)
		if isPods && asked.Namespace == "" && asked.FieldSelector == nil && asked.LabelSelector == nil {
			pods.Items = append(pods.Items, *pod)
		}
		return err
	}
}

func (w *world) placeSet(replicas int, container string) *query.Fit {
	w.Helper()
	var workloads query.Workloads
	require.NoError(w, yaml.Unmarshal(fmt.Appendf(nil, `{sets: [{kind: StatefulSet, replicas: %d,
  template: {metadata: {name: billing}, spec: {containers: [{name: main, %s}]}},
  claimTemplates: [{metadata: {name: data}, spec: {storageClassName: lvm, resources: {requests: {storage: 40Gi}}}}]}]}`,
		replicas, container), &workloads))
	encoded, err := json.Marshal(workloads)
	require.NoError(w, err)
	return w.askFit("", v1alpha1.FitRequest{Workloads: string(encoded)})
}

func podRows(pods []query.PodFit) []string {
	var rows []string
	for _, pod := range pods {
		rows = append(rows, fmt.Sprintf("%s %s %s: %s", pod.Pod, pod.Node, pod.Verdict, pod.Reason))
	}
	return rows
}

func TestTheReplicasOfANewDatabaseShareWhatIsFree(t *testing.T) {
	w := newWorld(t)
	w.addNodes("x", "z")
	w.createAll(lvmClass, lvmDriver, freeDisk("x", "100Gi"), freeDisk("z", "50Gi"))

	reply := w.placeSet(4, "resources: {}")
	require.Equal(t, query.DoesNotFit, reply.Verdict)
	require.Equal(t, []string{
		"billing-0 x fits: ",
		"billing-1 z fits: ",
		"billing-2 x fits: the node has another member of the shard",
		"billing-3  does-not-fit: not enough free space in storage class lvm (2 nodes)",
	}, podRows(reply.Pods))

	require.Equal(t, query.Fits, w.placeSet(2, "resources: {limits: {memory: 40Gi}}").Verdict)
	require.Equal(t, query.DoesNotFit, w.placeSet(3, "resources: {limits: {memory: 40Gi}}").Verdict, "a limit is also the request")

	w.createAll(`{apiVersion: v1, kind: LimitRange, metadata: {namespace: db, name: sizes},
  spec: {limits: [{type: Container, default: {memory: 40Gi}, defaultRequest: {memory: 40Gi}, max: {memory: 48Gi}}]}}`)
	require.Equal(t, query.DoesNotFit, w.placeSet(3, "resources: {}").Verdict)
	require.Contains(t, w.placeSet(1, "resources: {limits: {memory: 50Gi}}").Quota, "a maximum of 48Gi")

	w.createAll(`{apiVersion: v1, kind: ResourceQuota, metadata: {namespace: db, name: disks},
  spec: {hard: {lvm.storageclass.storage.k8s.io/requests.storage: 60Gi}}}`)
	require.Empty(t, w.placeSet(1, "resources: {}").Quota)
	require.Contains(t, w.placeSet(2, "resources: {}").Quota, "80Gi more")
}

func TestAVolumeGrowsOnlyIfTheDiskOfItsNodeHasTheSpace(t *testing.T) {
	for name, c := range map[string]struct {
		free string
		// shared is the free space of a file system that is larger than the claim.
		shared   int64
		obstacle string
	}{
		"the driver reports enough":       {"10Gi", 0, "Expanding"},
		"the driver reports too little":   {"9Gi", 0, "DiskFull"},
		"a shared disk has enough":        {"", 11 << 30, "Expanding"},
		"a shared disk has too little":    {"", 9 << 30, "DiskFull"},
		"nothing reports the node's disk": {"", 0, "Expanding"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScaling(t, "volume: {size: 20Gi}")
			s.addNodes("n0")
			s.giveLocalVolume(0)
			s.createAll(lvmClass, lvmDriver)
			if c.free != "" {
				s.createAll(freeDisk("n0", c.free))
			}
			if c.shared > 0 {
				s.instance(0).Volumes = []*agentpb.Volume{
					{Directory: "data", SizeBytes: 500 << 30, UsedBytes: 500<<30 - c.shared, AvailableBytes: c.shared},
				}
			}

			s.run(1)
			require.Equal(t, c.obstacle, s.row(0).Volume.Obstacle)
		})
	}
}

func TestLessMemoryThanAPodUsesDoesNotFit(t *testing.T) {
	w := newWorld(t)
	w.agents.nodes["n0"].reply.Instances[0].Resources.MemoryInUseBytes = 512 << 20

	spec := query.FitRequest{Pod: "pg-0", Fit: &v1alpha1.FitRequest{Memory: sizeOf("64Mi")}}
	_, err := query.KindFit.Ask(t.Context(), w.r.answers, "db", spec)
	require.ErrorContains(t, err, "uses 512Mi of memory, which is more than 64Mi")
}

func TestNewPodsMustFitInEveryOrder(t *testing.T) {
	w := newWorld(t)
	w.addNodes("w", "x", "y", "z")
	documents := []string{statefulSetOf("core", 2, "48Gi")}
	for i := range 4 {
		documents = append(documents, statefulSetOf(fmt.Sprint("small", i), 1, "20Gi"))
	}

	for range 2 {
		out, status := w.user().applyDry(documents...)
		require.Equal(t, 1, status)
		require.Contains(t, out, "Result: unknown.")
		require.Regexp(t, "core-1 .* only if it is scheduled before", out)
		slices.Reverse(documents)
	}

	out, status := w.user().applyDry(documents[:3]...)
	require.Zero(t, status, out)
}

func TestANewPodWaitsForThePodThatItFollows(t *testing.T) {
	w := newWorld(t)
	w.addNodes("x", "z")
	out, status := w.user().applyDry(
		`{apiVersion: v1, kind: Pod, metadata: {name: pooler}, spec: {containers: [{name: a}], affinity: {podAffinity: {
  requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: new}}}]}}}}`,
		"{apiVersion: v1, kind: Pod, metadata: {name: server, labels: {app: new}}, spec: {containers: [{name: a}]}}",
	)
	require.Zero(t, status, out)
}

func TestNewMembersShareAZoneBeforeANode(t *testing.T) {
	w := newWorld(t)
	w.addNodes("x a/1", "n0 a/2", "z b/1", "n1 b/2")
	out, status := w.user().applyDry(statefulSetOf("billing", 4, "16Mi"))
	require.Zero(t, status, out)
	for _, node := range []string{"x", "n0", "z", "n1"} {
		require.Regexp(t, `billing-\d +`+node+" ", out)
	}
}

func TestThresholdsBindOnlyNewPodsWithAPolicy(t *testing.T) {
	w := newWorld(t)
	pooled(w)
	w.addSpare("spare")
	const pod = `{apiVersion: v1, kind: Pod, metadata: {name: new, labels: {app: %s}},
  spec: {nodeName: spare, containers: [{name: a, resources: {limits: {memory: 3Gi}}}]}}`

	out, status := w.user().applyDry(fmt.Sprintf(pod, "other"))
	require.Zero(t, status, out)
	require.Contains(t, out, "only while it has no DatabasePolicy: it would exceed the blue threshold")

	out, status = w.user().applyDry(fmt.Sprintf(pod, "pg"))
	require.Equal(t, 1, status, out)
}

func TestAPodWithoutALimitCannotGrowInPlace(t *testing.T) {
	w := newWorld(t)
	newKubelets(w)
	w.addNodes("n0")
	pod := w.pod(0)
	delete(pod.Spec.Containers[0].Resources.Limits, corev1.ResourceCPU)
	w.update(pod)
	w.requireNodes(w.askFit("pg-0", v1alpha1.FitRequest{CPU: sizeOf("2")}),
		map[string]string{"in place": "does-not-fit: .* has no cpu limit"})
}

func TestAQuestionAboutAPoolIncludesANodeOfTwoPools(t *testing.T) {
	w := newWorld(t)
	pooled(w)
	pooled(w, func(p *v1alpha1.NodePool) { p.Name = "second" })
	out, status := w.user().run("capacity", "--pool=core", "--without=n0,n1")
	require.Equal(t, 1, status)
	require.Contains(t, out, "pg-0,pg-1")
}
