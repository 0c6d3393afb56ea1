package integration

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

const gi = 1 << 30

// modeledNode has a kubelet that follows the rules of Kubernetes 1.34, and a server with a load.
type modeledNode struct {
	// cpu and memory are what the server needs. It is throttled, or killed, below that.
	cpu, memory int64
	// others is the CPU that the kubelet counts for other pods, even for those that the controller cannot list.
	others int64
	// podMemory is the limit of the pod's cgroup, which the kubelet changes only with a running container.
	podMemory int64
	instance  *agentpb.Instance
}

// modeledCluster is a scaling world on nodes with 4 CPUs and 8Gi.
type modeledCluster struct {
	*scaling
	nodes    [3]*modeledNode
	template *corev1.ResourceRequirements
}

func cpuAndMemory(cpu, memory string) corev1.ResourceList {
	return corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(cpu), corev1.ResourceMemory: resource.MustParse(memory)}
}

func newModeledCluster(t *testing.T, specs ...string) *modeledCluster {
	c := &modeledCluster{scaling: newScaling(t, append([]string{"autoscale: {mode: Grow, memory: {min: 256Mi}}"}, specs...)...)}
	c.setTemplate("1Gi")
	c.hooks.SubResourcePatch = func(
		ctx context.Context, api client.Client, sub string, o client.Object, p client.Patch, opts ...client.SubResourcePatchOption,
	) error {
		switch {
		case sub != "resize":
			return api.SubResource(sub).Patch(ctx, o, p, opts...)
		case len(opts) > 0: // a dry run
			return nil
		}
		return api.Patch(ctx, o, p)
	}
	c.agents.late = func(node string, r *agentpb.ApplyRequest) error {
		if n := c.nodes[node[1]-'0']; !r.GetDryRun() {
			n.podMemory = max(n.podMemory, r.GetStartSize().GetPod().GetMemoryBytes())
		}
		return nil
	}
	c.agents.hook = func(node string, r *agentpb.ApplyRequest) error {
		if len(c.agents.nodes[node].reply.Instances) == 0 && r.GetStartSize() == nil {
			return status.Error(codes.InvalidArgument, "no such instance")
		}
		return nil
	}
	for i := range c.nodes {
		c.nodes[i] = &modeledNode{cpu: 700, memory: gi / 4, instance: c.instance(i)}
		node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("n", i)}}
		node.Status.Allocatable = cpuAndMemory("4", "8Gi")
		require.NoError(t, c.kube.Create(t.Context(), node))
		c.recreate(i)
	}

	c.run(2)
	return c
}

func (c *modeledCluster) setTemplate(memory string) {
	c.template = &corev1.ResourceRequirements{Limits: cpuAndMemory("1", memory), Requests: cpuAndMemory("1", memory)}
}

func (c *modeledCluster) agent(i int) *fakeNode { return c.agents.nodes[fmt.Sprint("n", i)] }

// recreate replaces pods with ones that are scheduled, but have not started.
func (c *modeledCluster) recreate(pods ...int) {
	for _, i := range pods {
		c.deletePod(i)
		c.after(time.Second)
		pod := fixture.Pod(i)
		pod.UID = types.UID(fmt.Sprint(c.clock.Unix()))
		pod.CreationTimestamp = metav1.NewTime(c.clock)
		pod.Spec.Containers[0].Resources = *c.template.DeepCopy()
		pod.Status.Phase = corev1.PodPending
		pod.Status.Conditions[0].Status = corev1.ConditionFalse
		pod.Status.QOSClass = corev1.PodQOSGuaranteed
		if !equality.Semantic.DeepEqual(c.template.Limits, c.template.Requests) {
			pod.Status.QOSClass = corev1.PodQOSBurstable
		}

		s := &pod.Status.ContainerStatuses[0]
		s.Resources = c.template.DeepCopy()
		s.State.Waiting = &corev1.ContainerStateWaiting{}
		require.NoError(c, c.kube.Create(c.Context(), pod))
		c.nodes[i].podMemory = c.template.Limits.Memory().Value()
		c.nodes[i].instance.PodUid = string(pod.UID)
		c.agent(i).reply.Instances = nil
		c.agent(i).cache = gi / 8
	}
}

// fill adds a pod that requests CPU on a node.
func (c *modeledCluster) fill(i int, cpu string) {
	pod := fixture.Pod(i)
	pod.Name = fmt.Sprint("application-", i)
	pod.UID = types.UID(fmt.Sprint("application-", i))
	pod.Labels = nil
	pod.Spec.Containers[0].Resources = corev1.ResourceRequirements{Requests: cpuAndMemory(cpu, "1Gi")}
	require.NoError(c, c.kube.Create(c.Context(), pod))
	c.nodes[i].others += pod.Spec.Containers[0].Resources.Requests.Cpu().MilliValue()
}

func (c *modeledCluster) run(rounds int) {
	for range rounds {
		c.scaling.run(1)
		for i := range c.nodes {
			c.sync(i)
		}
	}
}

// sync admits a pod's resize, starts or kills its server, and updates the agent's report.
func (c *modeledCluster) sync(i int) {
	n := c.nodes[i]
	pod := c.pod(i)
	now := metav1.NewTime(c.clock)
	before := pod.DeepCopy()
	spec := &pod.Spec.Containers[0].Resources
	s := &pod.Status.ContainerStatuses[0]
	pod.Status.Phase = corev1.PodRunning
	pod.Status.Conditions = pod.Status.Conditions[:1]
	if cpu := spec.Requests.Cpu(); cpu.MilliValue()+n.others > 4000 && cpu.Cmp(*s.Resources.Requests.Cpu()) > 0 {
		pod.Status.Conditions = append(pod.Status.Conditions, corev1.PodCondition{
			Type: corev1.PodResizePending, Status: corev1.ConditionTrue, Reason: corev1.PodReasonDeferred, LastTransitionTime: now,
		})
	} else {
		if s.State.Running != nil && !spec.Limits.Memory().Equal(*s.Resources.Limits.Memory()) {
			n.podMemory = spec.Limits.Memory().Value()
		}
		s.Resources = spec.DeepCopy()
	}

	if s.State.Running == nil {
		s.RestartCount = kube.Exits(s)
		s.State = corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: now}}
	}

	cpu := s.Resources.Limits.Cpu().MilliValue()
	memory := s.Resources.Limits.Memory().Value()
	pod.Status.Conditions[0].Status = corev1.ConditionTrue
	c.agent(i).reply.Instances = []*agentpb.Instance{n.report(cpu, memory)}
	if n.memory > min(memory, n.podMemory) {
		s.State = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}
		s.LastTerminationState.Terminated = &corev1.ContainerStateTerminated{
			Reason: "OOMKilled", FinishedAt: now, ContainerID: "containerd://killed",
		}
		pod.Status.Conditions[0].Status = corev1.ConditionFalse
		c.agent(i).reply.Instances = nil
	}

	if !equality.Semantic.DeepEqual(before, pod) {
		c.update(pod)
	}
}

func (n *modeledNode) report(cpu, memory int64) *agentpb.Instance {
	decide := func(used, limit, unit int64, short state.DemandReason) *agentpb.Demand {
		enough := (used*10/7/unit + 1) * unit
		switch {
		case used > limit/10*9:
			return demand(short, enough)
		case used < limit/2:
			return demand(state.DemandLowUsage, enough)
		}
		return demand(state.DemandSteady, 0)
	}
	n.instance.Resources = &agentpb.Resources{CpuMillicores: cpu, MemoryLimitBytes: memory, MemoryInUseBytes: n.memory}
	n.instance.Autoscale = &agentpb.Autoscale{
		Cpu: decide(n.cpu, cpu, 100, state.DemandThrottled), Memory: decide(n.memory, memory, gi/4, state.DemandNearLimit),
	}
	return n.instance
}

func (c *modeledCluster) requireServing(memory ...string) {
	c.Helper()
	for i := range c.nodes {
		pod := c.pod(i)
		require.True(c, kube.PodReady(pod), "pod %d: %+v", i, c.policyObject().Status.Autoscale)
		require.Nil(c, kube.PendingResize(pod))
		if len(memory) > 0 {
			require.Equal(c, memory[i%len(memory)], pod.Spec.Containers[0].Resources.Limits.Memory().String(),
				"pod %d: %+v", i, c.policyObject().Status.Autoscale)
		}
	}
}

func (c *modeledCluster) exits(i int) int {
	return int(kube.Exits(&c.pod(i).Status.ContainerStatuses[0]))
}

func (c *modeledCluster) deleteResizes() {
	require.NoError(c, c.kube.DeleteAllOf(c.Context(), &v1alpha1.InstanceResize{}, client.InNamespace("db")))
}
