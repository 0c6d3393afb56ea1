package integration

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/timestamppb"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/resources/autoscale"
)

func TestGrowthFitsTheUnrequestedCapacity(t *testing.T) {
	c := newModeledCluster(t)
	c.fill(0, "2595m")
	c.nodes[0].cpu = 2000
	c.run(9)
	c.requireCPU(1400)
	c.requireServing()
	require.Equal(t, "NodeFull", c.row(0).CPU.Obstacle)

	c.registry.MustRegister(prometheus.CollectorFunc(func(out chan<- prometheus.Metric) {
		autoscale.CollectMetrics(c.policyObject(), out)
	}))
	require.InDelta(t, 2.9, c.series("autoscale_wanted", "").GetGauge().GetValue(), 1e-9)
	families, err := c.registry.Gather()
	require.NoError(t, err)
	require.Regexp(t, `"NodeFull"[^A-Z]*"pg-0"[^A-Z]*"Throttled"[^A-Z]*"true"`, fmt.Sprint(families))

	c.newResize(cpu("2"), func(z *v1alpha1.InstanceResize) { z.Spec.Target.Pods = nil })
	requireCondition(t, c.resizeAll().Status.Conditions, v1alpha1.ResizeAccepted, metav1.ConditionFalse,
		"NodeFull", "at most cpu 1400m")
}

func TestDeferredCPUDoesNotHoldUpMemory(t *testing.T) {
	for name, request := range map[string]func(*modeledCluster){
		"automatic": func(c *modeledCluster) { c.nodes[0].cpu = 2000 },
		"manual": func(c *modeledCluster) {
			c.newResize(cpu("2"), func(z *v1alpha1.InstanceResize) {
				z.Spec.Target.Pods = []string{"pg-0"}
				z.Spec.Timeout = "1h"
			})
		},
		"abandoned": func(c *modeledCluster) {
			pod := c.pod(0)
			pod.Spec.Containers[0].Resources = corev1.ResourceRequirements{
				Limits:   cpuAndMemory("2", "1Gi"),
				Requests: cpuAndMemory("2", "1Gi"),
			}
			c.update(pod)
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newModeledCluster(t)
			c.nodes[0].others = 3000
			request(c)
			c.nodes[0].memory = gi
			c.run(4)
			require.EqualValues(t, gi*3/2, c.instance(0).Resources.MemoryLimitBytes, "%+v", c.row(0).Memory)
		})
	}
}

func TestKillDuringADeferredResizeLeavesNoRequest(t *testing.T) {
	c := newModeledCluster(t, "autoscale: null")
	c.nodes[1].others = 3000
	c.nodes[1].memory = 2 * gi
	c.newResize(cpu("2"))
	c.run(4)
	require.Equal(t, v1alpha1.ResizeRolledBack, c.resized("grow").Status.Phase)
	require.Equal(t, "1", c.pod(1).Spec.Containers[0].Resources.Requests.Cpu().String())
}

func TestStaticManagerBlocksOnlyItsResource(t *testing.T) {
	c := newModeledCluster(t)
	c.agent(0).reply.FixedResources = []string{"cpu"}
	c.nodes[0].cpu = 2000
	c.nodes[0].memory = gi
	c.run(9)
	require.Equal(t, "StaticManager", c.row(0).CPU.Obstacle)
	c.requireServing("1536Mi")
}

func burstableCluster(t *testing.T, specs ...string) *modeledCluster {
	c := newModeledCluster(t, specs...)
	c.template.Requests = cpuAndMemory("500m", "512Mi")
	c.recreate(0, 1, 2)
	c.run(1)
	return c
}

func TestBurstableGrowthWarnsOrScalesRequests(t *testing.T) {
	for scale, want := range map[bool]string{false: "2Gi/512Mi", true: "2Gi/1Gi"} {
		c := burstableCluster(t, fmt.Sprintf("resize: {scaleRequests: %t}", scale))
		c.configure("autoscale: {memory: {min: 2Gi}}")
		c.run(3)
		require.Equal(t, want, c.memory(0))
		require.Equal(t, !scale, strings.Contains(c.row(0).Memory.Warning, "the request stays at memory 512Mi"))
	}
}

func TestRollbackRestoresScaledRequests(t *testing.T) {
	c := burstableCluster(t, "resize: {scaleRequests: true}", "autoscale: null")
	c.newResize(shrinking)
	c.run(2)
	require.Equal(t, "512Mi/256Mi", c.memory(1))
	c.abort()
	c.run(4)
	require.Equal(t, "1Gi/512Mi", c.memory(1))
}

func TestManualResizeRescuesACrashingPrimaryFirst(t *testing.T) {
	c := newModeledCluster(t, "autoscale: null", "resize: {soak: {duration: 30s, limits: [{maxP99: 1s}]}}")
	c.nodes[0].memory = gi * 3 / 2
	c.run(2)
	c.newResize()
	c.run(1)
	require.True(t, kube.PodReady(c.pod(0)))
	c.run(12)
	require.Equal(t, v1alpha1.ResizeDone, c.resized("grow").Status.Phase)
}

func TestOOMKillGrowsOnceAndBlocksDecreases(t *testing.T) {
	c := newModeledCluster(t)
	c.nodes[0].memory = gi * 3 / 2
	c.run(9)
	c.requireServing("2Gi")
	c.nodes[0].memory = gi / 4
	c.configure("autoscale: {mode: Auto}")
	c.run(2)
	require.Equal(t, "OOMKilled", c.row(0).Memory.Obstacle)
	c.after(36 * 24 * time.Hour)
	c.run(1)
	require.Equal(t, "Resizing", c.row(0).Memory.Obstacle)
}

func TestOOMKillWithAnotherCauseIsNoEvidence(t *testing.T) {
	for name, cause := range map[string]func(*modeledCluster){
		"fault": func(c *modeledCluster) {
			c.agent(0).reply.Faults = []*agentpb.Fault{{
				Instance: "db/pg-0/server",
				Phase:    "ended",
				Started:  timestamppb.New(c.clock),
				Ended:    timestamppb.New(c.clock.Add(10 * time.Second)),
			}}
		},
		"full node": func(c *modeledCluster) {
			patch := client.RawPatch(types.MergePatchType, []byte(`{"status":{"conditions":[{"type":"MemoryPressure","status":"True"}]}}`))
			require.NoError(c, c.kube.Status().Patch(c.Context(),
				&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n0"}}, patch))
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newModeledCluster(t)
			cause(c)
			c.nodes[0].memory = 2 * gi
			c.run(1)
			c.nodes[0].memory = gi / 4
			c.run(8)
			require.Equal(t, 1, c.exits(0))
			require.Empty(t, c.allResizes())
		})
	}
}

func TestCgroupsDecideWhatCausedAKill(t *testing.T) {
	for name, tt := range map[string]struct {
		exhaustedAgo time.Duration
		peak         int64
		watched      []string
		grows        bool
	}{
		"own limit":                   {time.Second, 0, nil, true},
		"full node":                   {time.Hour, 0, nil, false},
		"v1, full page cache":         {time.Hour, gi, []string{"containerd://killed"}, false},
		"v1, starting":                {time.Hour, gi, []string{"earlier"}, true},
		"v1, starting on a full node": {time.Hour, gi / 2, nil, false},
	} {
		c := newModeledCluster(t)
		c.agent(0).reply.PodMemory = map[string]*agentpb.PodMemory{string(c.pod(0).UID): {
			Exhausted: timestamppb.New(c.clock.Add(-tt.exhaustedAgo)), PeakBytes: tt.peak, Watched: tt.watched,
		}}
		c.nodes[0].memory = gi * 3 / 2
		c.run(3)
		require.Equal(t, tt.grows, len(c.allResizes()) > 0, name)
	}
}

func TestDeferredRollbackLeavesNoRequest(t *testing.T) {
	c := newModeledCluster(t, "autoscale: null")
	c.newResize(cpu("800m"), soaks("10m"))
	c.run(3)
	c.nodes[1].others = 3200
	c.abort()
	c.run(10)
	require.Contains(t, c.resized("grow").Status.Targets[0].Message, "the request was withdrawn")
	c.requireServing()
}

func TestManualMemoryGrowthWithdrawsAnAbandonedRequest(t *testing.T) {
	c := newModeledCluster(t, "autoscale: null")
	pod := c.pod(1)
	size := cpuAndMemory("2", "1Gi")
	pod.Spec.Containers[0].Resources = corev1.ResourceRequirements{Limits: size, Requests: size}
	c.nodes[1].others = 3000
	c.update(pod)
	c.run(1)
	c.newResize()
	c.run(8)
	c.requireServing("2Gi")
}

func TestRequestIsWithdrawnWhereMemoryLimitsCannotFall(t *testing.T) {
	c := burstableCluster(t, "resize: {scaleRequests: true}", "autoscale: null")
	patch := c.hooks.SubResourcePatch
	c.hooks.SubResourcePatch = func(
		ctx context.Context, api client.Client, sub string, o client.Object, p client.Patch, opts ...client.SubResourcePatchOption,
	) error {
		if body, _ := p.Data(o); sub == "resize" && strings.Contains(string(body), `"limits":{"cpu":"1","memory":"1Gi"}`) {
			return apierrors.NewBadRequest("memory limits cannot be decreased") // as in Kubernetes 1.33
		}
		return patch(ctx, api, sub, o, p, opts...)
	}
	c.nodes[1].others = 3500
	c.newResize(func(z *v1alpha1.InstanceResize) { z.Spec.Resources.CPU = new(resource.MustParse("2")) })
	c.run(10)
	require.Equal(t, "2Gi/512Mi", c.memory(1))
	c.requireServing()
}
