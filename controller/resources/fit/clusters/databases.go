package clusters

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/resources/fit"
	"github.com/mooring-dev/mooring/controller/resources/fit/podspec"
)

// Database is a policy with its pods.
type Database struct {
	Policy *v1alpha1.DatabasePolicy
	// Members have their probe results, and include the missing ones. A policy that is not accepted has none.
	Members []inventory.Member
	// Instances has what the agents report, by pod name.
	Instances map[string]*agentpb.Instance
}

func (r *Reader) readDatabases(ctx context.Context, pods []*corev1.Pod) ([]Database, error) {
	policies, err := r.inventory.Policies(ctx, "", kube.NoCopy)
	if err != nil {
		return nil, err
	}

	cached := make(map[types.UID]*corev1.Pod, len(pods))
	for _, pod := range pods {
		cached[pod.UID] = pod
	}

	databases := make([]Database, len(policies))
	for i := range policies {
		d := &databases[i]
		d.Policy = &policies[i]
		if meta.IsStatusConditionFalse(d.Policy.Status.Conditions, v1alpha1.PolicyAccepted) {
			continue
		}

		members, err := inventory.Members(ctx, r.kube, d.Policy)
		if err != nil {
			return nil, err
		}
		shareCachedPods(members, cached)
		r.inventory.AddProbeResults(d.Policy, members)
		d.Members = inventory.WithMissing(d.Policy, members)
		d.Instances = map[string]*agentpb.Instance{}
		for _, m := range members {
			found, _ := r.inventory.InstancesIn(m.Pod) // without its agent, the pod's spec has to do
			for _, in := range found {
				if in.GetPodUid() == string(m.Pod.UID) && in.GetPolicy() != "" {
					d.Instances[m.Pod.Name] = in
				}
			}
		}
	}
	return databases, nil
}

// shareCachedPods frees the members' copies of their pods, which would be a quarter of a snapshot.
func shareCachedPods(members []inventory.Member, cached map[types.UID]*corev1.Pod) {
	for i, m := range members {
		pod := cached[m.Pod.UID]
		if pod != nil && pod.Name == m.Pod.Name && pod.ResourceVersion == m.Pod.ResourceVersion {
			members[i].Pod = pod
		}
	}
}

func (r *Reader) addPools(ctx context.Context, nodes []*fit.Node) error {
	var pools v1alpha1.NodePoolList
	err := r.kube.List(ctx, &pools, kube.NoCopy)
	if err != nil {
		return fmt.Errorf("list node pools: %w", err)
	}

	for _, n := range nodes {
		selecting := inventory.SelectingPools(pools.Items, n.Labels)
		for _, pool := range selecting {
			n.SelectedBy = append(n.SelectedBy, pool.Name)
		}
		if len(selecting) == 1 {
			status, _ := r.inventory.StatusOf(n.Name) // Pool.Reported shows an error
			n.Pool = fit.NewPool(selecting[0], status)
		}
	}
	return nil
}

func (r *Reader) addMembers(objects *fit.Objects, databases []Database) error {
	pods := make(map[client.ObjectKey]*fit.Pod, len(objects.Pods))
	for _, pod := range objects.Pods {
		pods[client.ObjectKey{Namespace: pod.Namespace, Name: pod.Name}] = pod
	}
	pools := map[string]*fit.Pool{}
	for _, n := range objects.Nodes {
		pools[n.Name] = n.Pool
	}

	for _, d := range databases {
		for _, m := range d.Members {
			pod := pods[client.ObjectKeyFromObject(m.Pod)]
			if pod == nil {
				continue
			}
			spec, err := podspec.Unpack(m.Pod)
			if err != nil {
				return err
			}

			in := d.Instances[pod.Name]
			pod.Member = NewMember(d.Policy, m, fit.SizeOf(spec, d.Policy))
			addInstance(pod.Member, in)
			if in == nil && pools[pod.Node] != nil {
				pools[pod.Node].Commit(pod.Member.Size)
			}
		}
	}
	return nil
}

// addUndeclared finds the databases without a policy. Where no agent reports, only the pods' labels can show them.
func (r *Reader) addUndeclared(s *Snapshot) {
	s.Undeclared = map[string][]*agentpb.Instance{}
	s.Silent = map[string]bool{}
	for _, n := range s.Nodes {
		status, err := r.inventory.StatusOf(n.Name)
		if err != nil {
			failure, isAgentError := errors.AsType[*fleet.Error](err)
			s.Silent[n.Name] = !isAgentError || failure.Reason != fleet.Missing // many nodes have no agent
			s.Undeclared[n.Name] = labeledAsDatabases(n.Pods)
			continue
		}

		for _, in := range inventory.ManagedInstances(status) {
			// An agent can still name a policy that was deleted or is not accepted.
			pod := s.Pod(in.GetNamespace(), in.GetPod())
			if in.GetPolicy() == "" || pod != nil && pod.Member == nil {
				s.Undeclared[n.Name] = append(s.Undeclared[n.Name], in)
			}
		}
	}
}

func labeledAsDatabases(pods []*fit.Pod) []*agentpb.Instance {
	var found []*agentpb.Instance
	for _, pod := range pods {
		_, engine := operators.ByLabels(pod.Labels)
		if pod.Member == nil && engine != "" && pod.Owner != "Job" {
			found = append(found, &agentpb.Instance{
				Namespace: pod.Namespace,
				Pod:       pod.Name,
			})
		}
	}
	return found
}

// NewMember describes a policy's pod whose spec has the given size.
func NewMember(policy *v1alpha1.DatabasePolicy, m inventory.Member, size fit.Amounts) *fit.Member {
	member := &fit.Member{
		Policy:    policy,
		Role:      m.Role,
		Size:      size,
		Container: policy.Spec.Container,
	}

	engine := state.Engine(policy.Spec.Engine)
	traits := engine.Traits()
	if !engine.Gateway() && !traits.Stateless {
		member.Shard = fmt.Sprint(policy.Namespace, "/", policy.Name, "/", m.Cluster, "/", m.Shard)
		member.IsCopy = m.IsCopy() && (m.Shard != "" || traits.Sharded || traits.Coordinator || traits.MultiPrimary)
	}
	return member
}

// addInstance adds what an agent has measured. The limits that it has written are not in the pod's spec.
func addInstance(member *fit.Member, in *agentpb.Instance) {
	member.Container = cmp.Or(in.GetContainer(), member.Container)
	member.DataDir = in.GetDataDir()
	member.MemoryInUse = in.GetResources().GetMemoryInUseBytes()
	member.Size.CPU = cmp.Or(in.GetResources().GetCpuMillicores(), member.Size.CPU)
	member.Size.Memory = cmp.Or(in.GetResources().GetMemoryLimitBytes(), member.Size.Memory)
	for _, volume := range in.GetVolumes() {
		if volume.GetDirectory() == "data" {
			member.FileSystemBytes = volume.GetSizeBytes()
			member.FileSystemFree = volume.GetAvailableBytes()
		}
	}
}
