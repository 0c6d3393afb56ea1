package capacity

import (
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	clientscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/forecast"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/trends"
	"github.com/mooring-dev/mooring/controller/resources/fit/clusters"
)

const (
	gibibyte = 1 << 30
	today    = 20800
	// measuredDays is how many days the agents report.
	measuredDays = 28
)

var now = time.Unix(0, 0).UTC().Add(today * day)

// world is a cluster whose nodes have 16 CPUs and 64 GiB, and are in the pool "fast".
type world struct {
	inventory.Agents
	objects  []client.Object
	statuses map[string]*agentpb.StatusReply
}

func newWorld(nodes ...string) *world {
	pool := &v1alpha1.NodePool{}
	pool.Name = "fast"
	pool.Spec.NodeSelector.MatchLabels = map[string]string{"pool": "fast"}

	w := &world{
		objects:  []client.Object{pool},
		statuses: map[string]*agentpb.StatusReply{},
	}

	for _, name := range nodes {
		node := &corev1.Node{}
		node.Name = name
		node.Labels = pool.Spec.NodeSelector.MatchLabels
		node.Status.Allocatable = size("16", "64Gi")

		w.objects = append(w.objects, node)
		w.addPod("system", "agent-"+name, name, nil)
		w.statuses[name] = &agentpb.StatusReply{}
	}

	return w
}

func (w *world) Status(node string) (fleet.Status, error) {
	if w.statuses[node] == nil {
		return fleet.Status{}, errors.New("connection refused")
	}

	return fleet.Status{Reply: w.statuses[node]}, nil
}

func size(cpu, memory string) corev1.ResourceList {
	return corev1.ResourceList{
		corev1.ResourceCPU:    resource.MustParse(cpu),
		corev1.ResourceMemory: resource.MustParse(memory),
	}
}

func (w *world) addPod(namespace, name, node string, requests corev1.ResourceList) *corev1.Pod {
	pod := &corev1.Pod{}
	pod.Namespace = namespace
	pod.Name = name
	pod.Labels = map[string]string{"app": name}
	pod.Spec.NodeName = node
	pod.Spec.Containers = []corev1.Container{{Name: "db"}}
	pod.Spec.Containers[0].Resources.Requests = requests
	pod.Status.Phase = corev1.PodRunning

	w.objects = append(w.objects, pod)

	return pod
}

// addDatabase adds a steady server that requests 2 CPUs and 8 GiB, with limits of twice that from its agent. It uses
// 3 CPUs at one hour of the day, 4 GiB of memory, and 40 GiB of its claim of 100 GiB.
func (w *world) addDatabase(namespace, name, node string, busyHour int) *agentpb.Instance {
	policy := &v1alpha1.DatabasePolicy{}
	policy.Namespace = namespace
	policy.Name = name
	policy.Spec.Engine = "postgresql"
	policy.Spec.Selector.MatchLabels = map[string]string{"app": name}

	claim := &corev1.PersistentVolumeClaim{}
	claim.Namespace = namespace
	claim.Name = "data-" + name
	claim.Spec.Resources.Requests = corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("100Gi")}

	w.objects = append(w.objects, policy, claim)

	pod := w.addPod(namespace, name, node, size("2", "8Gi"))
	pod.Spec.Volumes = []corev1.Volume{{Name: "data"}}
	pod.Spec.Volumes[0].PersistentVolumeClaim = &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim.Name}
	pod.Spec.Containers[0].VolumeMounts = []corev1.VolumeMount{{Name: "data", MountPath: "/data"}}

	in := &agentpb.Instance{
		Id:        namespace + "/" + name + "/db",
		Namespace: namespace,
		Pod:       name,
		Container: "db",
		Cluster:   name,
		Policy:    namespace + "/" + name,
		Resources: &agentpb.Resources{
			CpuMillicores:    4000,
			MemoryLimitBytes: 16 * gibibyte,
		},
		Profile: &agentpb.UsageProfile{
			KnownHours:      168,
			PeakMillicores:  3000,
			PeakMemoryBytes: 4 * gibibyte,
			LoadType:        "mixed",
		},
		Volumes: []*agentpb.Volume{{
			Directory:      "data",
			Path:           "/data/pg",
			Device:         uint64(len(w.objects)),
			SizeBytes:      100 * gibibyte,
			UsedBytes:      40 * gibibyte,
			AvailableBytes: 60 * gibibyte,
		}},
	}

	in.WeeklyMillicores = make([]uint32, 168)
	for hour := busyHour; hour < 168; hour += 24 {
		in.WeeklyMillicores[hour] = 3000
	}

	grow(in, 0, 0)
	w.statuses[node].Instances = append(w.statuses[node].Instances, in)

	return in
}

// grow gives an instance days that lead to its current usage.
func grow(in *agentpb.Instance, memoryPerDay, volumePerDay int64) {
	in.Profile.Days = nil

	for ago := int64(measuredDays); ago >= 0; ago-- {
		in.Profile.Days = append(in.Profile.Days, &agentpb.UsageDay{
			Day:           int32(today - ago),
			CpuMillicores: in.Profile.PeakMillicores,
			MemoryBytes:   in.Profile.PeakMemoryBytes - ago*memoryPerDay,
			VolumeBytes:   map[string]int64{"data": in.Volumes[0].UsedBytes - ago*volumePerDay},
		})
	}
}

func (w *world) service(t *testing.T) Service {
	scheme := runtime.NewScheme()
	require.NoError(t, clientscheme.AddToScheme(scheme))
	require.NoError(t, v1alpha1.AddToScheme(scheme))

	api := fake.NewClientBuilder().WithScheme(scheme).WithObjects(w.objects...).Build()
	c := &kube.Client{
		Client: api,
		Live:   api,
	}

	agents := inventory.AgentLocation{
		Namespace: "system",
		Selector:  labels.Everything(),
	}

	s := Service{
		Inventory: inventory.New(c, w, agents),
		Agents:    w,
		Now:       func() time.Time { return now },
	}

	s.Clusters = clusters.NewReader(c, s.Inventory, s.Now)
	s.Trends = &trends.Store{
		Kube:      c,
		Agents:    w,
		Inventory: s.Inventory,
		Namespace: "system",
		Now:       s.Now,
	}

	require.NoError(t, s.Trends.Collect(t.Context()))

	return s
}

func (w *world) ask(t *testing.T, namespace string) *query.Capacity {
	result, err := w.service(t).Answer(t.Context(), namespace, query.CapacityRequest{})
	require.NoError(t, err)

	result.Conclude(query.ScopeOf(namespace, ""), forecast.Horizon)

	return result
}

// amounts returns the capacity, and what is requested, limited and used at the peak.
func amounts(u query.Usage) []int64 {
	return []int64{u.Capacity, u.Requested, u.Limited, u.Peak}
}

func TestTotalsCoverAllPodsAndPeaksAtDifferentHoursDoNotAdd(t *testing.T) {
	w := newWorld("n1", "n2")
	w.addPod("web", "frontend", "n1", size("1", "44Gi"))
	w.addDatabase("shop", "orders", "n1", 14).NumaNode = new(int32(1))
	w.addDatabase("shop", "batch", "n1", 2).NumaNodes = "0-1"
	w.addDatabase("bank", "ledger", "n2", 14)

	w.statuses["n1"].Nodes = []*agentpb.NumaNode{
		{Id: 0, Cpus: "0-7", TotalBytes: 32 * gibibyte},
		{Id: 1, Cpus: "8-15", TotalBytes: 32 * gibibyte},
	}

	reply := w.ask(t, "")

	node := reply.Nodes[0]
	require.Equal(t, "n1", node.Name)
	require.Equal(t, []int64{16000, 5000, 8000, 3000}, amounts(node.CPU))
	require.Equal(t, []int64{64 * gibibyte, 60 * gibibyte, 32 * gibibyte, 8 * gibibyte}, amounts(node.Memory))
	require.Equal(t, []int64{200 * gibibyte, 200 * gibibyte, 200 * gibibyte, 80 * gibibyte}, amounts(node.Storage))

	require.Equal(t, "fast", reply.Pools[0].Name)
	require.Equal(t, []int64{32000, 7000, 12000, 6000}, amounts(reply.Pools[0].CPU))

	require.Equal(t, "n1/1", reply.NUMANodes[0].Name)
	require.Equal(t, []int64{8000, 3000, 6000, 3000}, amounts(reply.NUMANodes[0].CPU))
	require.Len(t, reply.NUMANodes, 2)

	require.Empty(t, reply.Filling())
	require.Empty(t, reply.Gaps())
	require.Equal(t, "No trend fills anything within a year. Scope: all namespaces.", reply.Summary())
}

func TestWhatFillsComesInTheOrderOfItsDates(t *testing.T) {
	w := newWorld("n1")
	w.addPod("web", "frontend", "n1", size("1", "50Gi"))
	grow(w.addDatabase("shop", "orders", "n1", 14), gibibyte/8, gibibyte)

	reply := w.ask(t, "")

	type fills struct {
		what string
		days float64
	}

	want := []fills{{"volume storage", 60}, {"pool memory", 80}, {"node memory", 80}, {"instance memory", 96}}

	filling := reply.Filling()
	require.Len(t, filling, len(want))

	for i, e := range filling {
		outlook := e.Usage.Outlook

		require.Equal(t, want[i].what, e.Kind+" "+string(e.Resource))
		require.InDelta(t, want[i].days, outlook.Expected.Sub(now).Hours()/24, 1)
		require.True(t, outlook.Earliest.Before(outlook.Expected) && outlook.Latest.After(outlook.Expected))
	}

	require.Equal(t, "data-orders", reply.Volumes[0].Claim)
	require.Equal(t, reply.Volumes[0].Storage.Outlook, reply.Nodes[0].Storage.Outlook)

	history := reply.Histories[0]
	require.Equal(t, now.Add(-measuredDays*day), history.Start)
	require.EqualValues(t, 39*gibibyte, history.Values[measuredDays-1])
}

func TestMissingDataIsUnknown(t *testing.T) {
	w := newWorld("n1", "n2", "n3")
	w.addDatabase("shop", "orders", "n1", 14)
	w.addDatabase("shop", "lost", "n2", 14)
	w.addDatabase("shop", "old", "n3", 14).Profile = nil
	w.statuses["n2"] = nil

	young := w.addDatabase("shop", "young", "n1", 14)
	young.Profile.Days = young.Profile.Days[measuredDays-3:]
	young.Profile.KnownHours = 72
	young.Volumes[0].Observed = durationpb.New(6 * time.Hour)

	reply := w.ask(t, "")
	for _, place := range append(reply.Nodes, reply.Pools...) {
		require.Equal(t, query.OutlookUnknown, place.Memory.Outlook.State, place.Name)
	}

	require.Equal(t, "shop/young:data", reply.Volumes[0].Name())
	require.Equal(t, query.OutlookUnknown, reply.Volumes[0].Storage.Outlook.State, "six steady hours show no trend")

	require.Equal(t, []string{"shop/lost"}, reply.Unmeasured)
	require.Len(t, reply.Silent, 2)
	require.Len(t, reply.Young(), 2)
	require.Contains(t, reply.Summary(), "It is not known yet what fills first. Scope: all namespaces. Not checked: some pods")

	_, err := w.service(t).Answer(t.Context(), "", query.CapacityRequest{Pool: "slow"})
	require.ErrorContains(t, err, `no node is in a NodePool named "slow"`)
}

func TestPeaksCollideOnANodeAndComplementEachOtherInAPool(t *testing.T) {
	w := newWorld("n1", "n2")
	w.addDatabase("shop", "orders", "n1", 14)
	w.addDatabase("shop", "cards", "n1", 14)
	w.addDatabase("shop", "batch", "n2", 2).Profile.LoadType = "analytical"
	w.addDatabase("shop", "standby", "n2", 5).Role = "replica"
	w.addDatabase("shop", "unlabeled", "n2", 8).Active = &agentpb.Active{Role: "replica"}

	steady := w.addDatabase("shop", "steady", "n2", 0)
	for hour := range steady.WeeklyMillicores {
		steady.WeeklyMillicores[hour] = 3000
	}

	reply := w.ask(t, "shop")

	require.Len(t, reply.Colliding, 1)
	require.Equal(t, "shop/orders", reply.Colliding[0].Peaks[0].Instance)
	require.Equal(t, "shop/cards", reply.Colliding[0].Peaks[1].Instance)
	require.Equal(t, "6 of 6 CPUs", reply.Colliding[0].String())

	require.Len(t, reply.Complementary, 1)
	require.Equal(t, "3 CPUs on Mon 02:00, analytical", reply.Complementary[0].Peaks[1].String())
	require.Equal(t, "3 of 6 CPUs", reply.Complementary[0].String())
}

func TestNamespaceSeesNoOtherTenant(t *testing.T) {
	w := newWorld("n1", "secret-node")
	w.addDatabase("secret-bank", "secret-lost", "secret-node", 14)
	w.addDatabase("secret-bank", "secret-batch", "n1", 2)
	w.statuses["secret-node"] = nil

	neighbor := w.addDatabase("secret-bank", "secret-ledger", "n1", 14)
	grow(neighbor, 0, gibibyte)

	own := w.addDatabase("shop", "orders", "n1", 14)
	own.Volumes[0].Device = neighbor.Volumes[0].Device
	own.Profile.Partner = "secret-bank/secret-batch/db"

	all := w.ask(t, "")
	require.Len(t, all.Volumes, 2, "a shared file system counts once")
	require.Equal(t, "secret-bank/secret-ledger:data (+1)", all.Volumes[0].Name())
	require.Len(t, all.Advice(), 1)

	reply := w.ask(t, "shop")
	require.Len(t, reply.Instances, 1)
	require.Equal(t, query.OutlookFills, reply.Volumes[0].Storage.Outlook.State, "the neighbor fills it")

	text, err := json.Marshal(reply)
	require.NoError(t, err)
	require.NotContains(t, string(text), "secret")
}

func TestMembersGetTheirShareOfTheShardsTrend(t *testing.T) {
	w := newWorld("n1")
	primary := w.addDatabase("shop", "orders", "n1", 14)
	grow(primary, gibibyte/8, 0)

	// The instances of one pod belong to one shard.
	addMember := func(role string, memory int64, days int) {
		member := proto.CloneOf(primary)
		member.Role = role
		member.Profile.PeakMemoryBytes = memory
		grow(member, 0, 0)
		member.Profile.Days = member.Profile.Days[measuredDays+1-days:]

		w.statuses["n1"].Instances = append(w.statuses["n1"].Instances, member)
	}

	addMember("primary", gibibyte, 1)
	addMember("replica", 2*gibibyte, 3)
	addMember("replica", gibibyte, 1)

	var perDay []int64
	for _, in := range w.ask(t, "shop").Instances {
		perDay = append(perDay, in.Memory.Outlook.PerDay>>20)
	}

	require.InDeltaSlice(t, []int64{128, 128, 64, 0}, perDay, 3)
}
