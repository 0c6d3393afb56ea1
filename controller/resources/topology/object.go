package topology

import (
	"fmt"
	"math"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

const (
	// partOf labels the objects that the controller owns.
	partOf  = "app.kubernetes.io/part-of"
	mooring = "mooring"
	// writer is the controller's field manager.
	writer = "mooring-controller"
)

func topologyKind() schema.GroupVersionKind {
	return schema.GroupVersionKind{Group: "topology.node.k8s.io", Version: "v1alpha2", Kind: "NodeResourceTopology"}
}

// nodeTopology has the fields of a NodeResourceTopology that the controller writes. They follow
// pkg/apis/topology/v1alpha2/types.go in github.com/k8stopologyawareschedwg/noderesourcetopology-api. Their meaning
// and the zone names follow pkg/noderesourcetopology in github.com/kubernetes-sigs/scheduler-plugins.
type nodeTopology struct {
	Attributes []topologyAttribute `json:"attributes"`
	Zones      []topologyZone      `json:"zones"`
}

// topologyAttribute is a property of the node as a whole.
type topologyAttribute struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// topologyZone is one NUMA node.
type topologyZone struct {
	Name string `json:"name"`
	Type string `json:"type"`
	// Costs are the distances to all zones, its own included.
	Costs     []topologyCost     `json:"costs,omitempty"`
	Resources []topologyResource `json:"resources"`
}

// topologyCost is the distance to another zone.
type topologyCost struct {
	Name  string `json:"name"`
	Value int64  `json:"value"`
}

// topologyResource is the CPU, the memory or the huge pages of one size in a zone. Available excludes what is
// committed to instances and the memory that other pods use.
type topologyResource struct {
	Name        string            `json:"name"`
	Capacity    resource.Quantity `json:"capacity"`
	Allocatable resource.Quantity `json:"allocatable"`
	Available   resource.Quantity `json:"available"`
}

// fromStatus builds a node's topology from its agent's status, or returns nil if the status has no NUMA
// nodes. Each instance's limits are divided equally among its NUMA nodes and subtracted from the
// available resources. For other pods and for instances without a memory limit, the memory usage is
// subtracted. CPUs that the kubelet reserves are also subtracted.
func fromStatus(s *agentpb.StatusReply) *nodeTopology {
	nodes := s.GetNodes()
	if len(nodes) == 0 {
		return nil
	}

	cpu, memory := committed(s)
	t := &nodeTopology{
		// Without these two attributes, the scheduler's filter accepts every pod. They match the agents'
		// behavior of placing an instance's container on one NUMA node.
		Attributes: []topologyAttribute{{"topologyManagerPolicy", "single-numa-node"}, {"topologyManagerScope", "container"}},
	}
	for i, n := range nodes {
		cpus, err := inventory.ParseCPUSet(n.GetCpus())
		if err != nil {
			return nil
		}

		reserved, err := inventory.ParseCPUSet(n.GetReserved())
		if err != nil {
			return nil
		}

		z := topologyZone{Name: zoneName(n), Type: "Node"}
		for to, cost := range n.GetDistances() {
			if to < len(nodes) {
				z.Costs = append(z.Costs, topologyCost{zoneName(nodes[to]), int64(cost)})
			}
		}

		millicores := int64(cpus.Size()) * 1000
		memory[i] = max(memory[i], n.GetTotalBytes()-n.GetRoomBytes())
		memory[i] = roundMemory(memory[i], n.GetTotalBytes())
		z.Resources = []topologyResource{
			zoneResource("cpu", millicores, cpu[i]+1000*int64(reserved.Size()), func(n int64) resource.Quantity {
				return *resource.NewMilliQuantity(n, resource.DecimalSI)
			}),
			zoneResource("memory", n.GetTotalBytes(), memory[i], inBytes),
		}
		// A pod that requests huge pages fits only a zone that lists them.
		for _, p := range n.GetHugePages() {
			size := inBytes(p.GetPageBytes())
			z.Resources = append(z.Resources,
				zoneResource(corev1.ResourceHugePagesPrefix+size.String(), p.GetTotalBytes(), p.GetTotalBytes()-p.GetFreeBytes(), inBytes))
		}
		t.Zones = append(t.Zones, z)
	}
	return t
}

// roundMemory rounds used memory up to a multiple of 1/128 of the zone's capacity. One such step is
// smaller than tolerance, so small fluctuations cause no writes.
func roundMemory(taken, all int64) int64 {
	part := max(1, all/128)
	return (taken + part - 1) / part * part
}

func zoneName(n *agentpb.NumaNode) string { return fmt.Sprintf("node-%d", n.GetId()) }

func inBytes(n int64) resource.Quantity { return *resource.NewQuantity(n, resource.BinarySI) }

func zoneResource(name string, all, taken int64, quantity func(int64) resource.Quantity) topologyResource {
	return topologyResource{Name: name, Capacity: quantity(all), Allocatable: quantity(all), Available: quantity(max(0, all-taken))}
}

// committed returns the millicores and bytes that are committed to instances on each NUMA node.
func committed(s *agentpb.StatusReply) (cpu, memory []int64) {
	nodes := s.GetNodes()
	cpu = make([]int64, len(nodes))
	memory = make([]int64, len(nodes))
	for _, in := range inventory.ManagedInstances(s) {
		r := in.GetResources()
		bytes := r.GetMemoryLimitBytes()
		if bytes == 0 {
			bytes = r.GetMemoryInUseBytes()
		}

		may, err := inventory.ParseCPUSet(r.GetMemoryNodes())
		var on []int
		for i, n := range nodes {
			if err != nil || may.IsEmpty() || may.Contains(int(n.GetId())) {
				on = append(on, i)
			}
		}

		for _, i := range on {
			cpu[i] += r.GetCpuMillicores() / int64(len(on))
			memory[i] += bytes / int64(len(on))
		}
	}
	return cpu, memory
}

// alike reports whether two topologies are nearly equal. The available amount of a resource may differ
// by the given fraction of its capacity.
func (t *nodeTopology) alike(o *nodeTopology, share float64) bool {
	sameResource := func(a, b topologyResource) bool {
		moved := math.Abs(a.Available.AsApproximateFloat64() - b.Available.AsApproximateFloat64())
		return a.Name == b.Name && a.Capacity.Equal(b.Capacity) && a.Allocatable.Equal(b.Allocatable) &&
			moved <= share*a.Capacity.AsApproximateFloat64()
	}
	return slices.Equal(t.Attributes, o.Attributes) && slices.EqualFunc(t.Zones, o.Zones, func(a, b topologyZone) bool {
		return a.Name == b.Name && a.Type == b.Type && slices.Equal(a.Costs, b.Costs) &&
			slices.EqualFunc(a.Resources, b.Resources, sameResource)
	})
}

// object builds a node's object. For a nil t, it has only metadata.
func (t *nodeTopology) object(node string) (*unstructured.Unstructured, error) {
	o := &unstructured.Unstructured{Object: map[string]any{}}
	if t != nil {
		content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(t)
		if err != nil {
			return nil, fmt.Errorf("encode topology of node %q: %w", node, err)
		}
		o.Object = content
	}

	o.SetGroupVersionKind(topologyKind())
	o.SetName(node)
	o.SetLabels(map[string]string{partOf: mooring})
	return o, nil
}

// isOurs reports whether this controller manages an object. The object must have the controller's label,
// and no other field manager for its zones. It must also have no owner, which excludes the objects of
// Node Feature Discovery.
func isOurs(o *unstructured.Unstructured) bool {
	if o.GetLabels()[partOf] != mooring || len(o.GetOwnerReferences()) > 0 {
		return false
	}
	for _, m := range o.GetManagedFields() {
		if m.Manager != writer && strings.Contains(m.FieldsV1.GetRawString(), `"f:zones"`) {
			return false
		}
	}
	return true
}
