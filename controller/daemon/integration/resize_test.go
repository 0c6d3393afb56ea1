package integration

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// kubelets resize pods as the API server and kubelets do, in memory.
type kubelets struct {
	w *world
	// order is which pods were asked for, dry runs left out, and cpus which limits they got.
	order, cpus []string
	dry         int
	// refuse is what the API server answers for a pod.
	refuse func(pod string, dryRun bool) error
	// stuck pods keep their size and have this condition.
	stuck map[string]corev1.PodCondition
	// full is the largest memory request that the nodes of some pods have room for.
	full map[string]resource.Quantity
	// restarts are pods that a resize restarts.
	restarts map[string]bool
	// rounds has the runtime write CPU limits as runc does with systemd.
	rounds bool
}

func newKubelets(w *world) *kubelets {
	if w.agents.remember == nil { // a decrease needs measurements
		w.agents.remember = past(time.Time{}, time.Time{})
	}

	k := &kubelets{w: w, stuck: map[string]corev1.PodCondition{}, restarts: map[string]bool{}}
	var mu sync.Mutex // dry runs are concurrent
	w.hooks.SubResourcePatch = func(ctx context.Context, c client.Client, sub string, o client.Object, p client.Patch,
		opts ...client.SubResourcePatchOption) error {
		if sub != "resize" {
			return c.SubResource(sub).Patch(ctx, o, p, opts...)
		}

		mu.Lock()
		defer mu.Unlock()
		var po client.SubResourcePatchOptions
		po.ApplyOptions(opts)
		dry := len(po.DryRun) > 0
		if k.refuse != nil {
			if err := k.refuse(o.GetName(), dry); err != nil {
				return err
			}
		}

		if dry {
			k.dry++
			return nil
		}

		k.order = append(k.order, o.GetName())
		if err := c.Patch(ctx, o, p); err != nil {
			return err
		}

		k.cpus = append(k.cpus, k.named(o.GetName()).Spec.Containers[0].Resources.Limits.Cpu().String())
		k.sync(o.GetName())
		return nil
	}
	return k
}

func (k *kubelets) named(name string) *corev1.Pod {
	var i int
	_, err := fmt.Sscanf(name, "pg-%d", &i)
	require.NoError(k.w, err)
	return k.w.pod(i)
}

// sync is a turn of the kubelet of a pod.
func (k *kubelets) sync(name string) {
	pod := k.named(name)
	limits := pod.Spec.Containers[0].Resources.Limits.DeepCopy()
	if c, ok := k.stuck[name]; ok && !limits.Memory().Equal(resource.MustParse("1Gi")) {
		c.LastTransitionTime = metav1.NewTime(k.w.clock)
		pod.Status.Conditions = append(pod.Status.Conditions[:1], c)
		k.w.update(pod)
		return
	}
	if most, full := k.full[name]; full && pod.Spec.Containers[0].Resources.Requests.Memory().Cmp(most) > 0 {
		pod.Status.Conditions = append(pod.Status.Conditions[:1], corev1.PodCondition{
			Type:               corev1.PodResizePending,
			Status:             corev1.ConditionTrue,
			Reason:             corev1.PodReasonDeferred,
			Message:            "no room",
			LastTransitionTime: metav1.NewTime(k.w.clock),
		})
		k.w.update(pod)
		return
	}

	if k.rounds {
		limits[corev1.ResourceCPU] = *resource.NewMilliQuantity((limits.Cpu().MilliValue()+9)/10*10, resource.DecimalSI)
	}

	pod.Status.Conditions = pod.Status.Conditions[:1]
	pod.Status.ContainerStatuses[0].Resources = &corev1.ResourceRequirements{Limits: limits.DeepCopy()}
	if k.restarts[name] {
		pod.Status.ContainerStatuses[0].RestartCount++
	}

	k.w.update(pod)
	got := k.w.agents.nodes[pod.Spec.NodeName].reply.Instances[0].Resources
	got.CpuMillicores = limits.Cpu().MilliValue()
	got.MemoryLimitBytes = limits.Memory().Value()
}

func (w *world) newResize(change ...func(*v1alpha1.InstanceResize)) {
	w.Helper()
	memory := resource.MustParse("2Gi")
	z := &v1alpha1.InstanceResize{
		ObjectMeta: metav1.ObjectMeta{
			Namespace:         "db",
			Name:              "grow",
			UID:               "rrrrrrrr",
			Generation:        1,
			CreationTimestamp: metav1.NewTime(w.clock),
		},
		Spec: v1alpha1.InstanceResizeSpec{
			Target: v1alpha1.ResizeTarget{Policy: "pg"}, Resources: v1alpha1.ResizeResources{Memory: &memory}, Timeout: "1m",
		},
	}
	for _, c := range change {
		c(z)
	}
	require.NoError(w, w.kube.Create(w.Context(), z))
}

func (w *world) resized(name string) *v1alpha1.InstanceResize {
	w.Helper()
	var z v1alpha1.InstanceResize
	require.NoError(w, w.kube.Get(w.Context(), client.ObjectKey{Namespace: "db", Name: name}, &z))
	return &z
}

// resizeAll gives a resize turns until it is over.
func (w *world) resizeAll() *v1alpha1.InstanceResize {
	w.Helper()
	for range 500 {
		_, err := w.r.reconcile(w.Context(), key{kindResize, "db", "grow"})
		require.NoError(w, err)
		if z := w.resized("grow"); lifecycle.ResizeFinished(z.Status.Phase) {
			return z
		}
		w.after(time.Second)
	}
	require.Fail(w, "the resize does not come to an end")
	return nil
}

func states(z *v1alpha1.InstanceResize) map[string]crdtypes.ResizeState {
	out := map[string]crdtypes.ResizeState{}
	for _, t := range z.Status.Targets {
		out[t.Pod] = t.State
	}
	return out
}

func (w *world) memory(i int) string {
	c := w.pod(i).Spec.Containers[0].Resources
	return c.Limits.Memory().String() + "/" + c.Requests.Memory().String()
}

func TestRollbackTimeoutStartsWithItsRequest(t *testing.T) {
	w := newWorld(t)
	newKubelets(w)
	w.newResize(func(z *v1alpha1.InstanceResize) { z.Spec.Target.Pods = []string{"pg-1"} })
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeDone, z.Status.Phase)
	// As if it had been found out at once that it is not borne, and then nobody answered.
	z.Status.Phase = v1alpha1.ResizeRunning
	z.Status.Targets[0].State = crdtypes.TargetRollingBack
	z.Status.Targets[0].StartedAt = kube.MicroTime(w.clock)
	require.NoError(t, w.kube.Status().Update(t.Context(), z))
	w.after(time.Hour)
	z = w.resizeAll()
	require.Equal(t, v1alpha1.ResizeRolledBack, z.Status.Phase, "%+v", z.Status.Targets)
	require.Equal(t, "1Gi/1Gi", w.memory(1))
}

func TestAResizeGoesFromReplicasToThePrimary(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	w.newResize()
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeDone, z.Status.Phase)
	require.Equal(t, []string{"pg-1", "pg-2", "pg-0"}, slices.Compact(k.order))
	require.Equal(t, 6, k.dry, "each has a dry run in the plan, and another before its patch")
	require.Equal(t, "3/3", z.Status.Progress)
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeAccepted, metav1.ConditionTrue, "Accepted")
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionTrue, "Verified")
	for i := range 3 {
		require.Equal(t, "2Gi/2Gi", w.memory(i), "a request that equals the limit follows it")
	}

	x := z.Status.Targets[0]
	require.Equal(t, "1Gi", x.From.Memory.String())
	require.Nil(t, x.From.CPU)
	require.Equal(t, methodKubelet, x.Method)
	require.NotNil(t, x.FinishedAt)
	require.Contains(t, x.Message, "cgroup limits: 1 CPU, 2Gi")
}

func TestAResizeLooksAtRolesWhenEachTurnComes(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	w.newResize()
	first := true
	patch := w.hooks.SubResourcePatch
	w.hooks.SubResourcePatch = func(ctx context.Context, c client.Client, sub string, o client.Object, p client.Patch,
		opts ...client.SubResourcePatchOption) error {
		var po client.SubResourcePatchOptions
		po.ApplyOptions(opts)
		if sub == "resize" && len(po.DryRun) == 0 && first {
			// pg-2 is promoted while pg-1 is being resized.
			first = false
			old := w.pod(0)
			new := w.pod(2)
			old.Labels["role"] = "replica"
			new.Labels["role"] = "primary"
			w.update(old)
			w.update(new)
		}
		return patch(ctx, c, sub, o, p, opts...)
	}
	require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
	require.Equal(t, []string{"pg-1", "pg-0", "pg-2"}, slices.Compact(k.order))
}

func TestAResizeThatCannotGoOnIsTakenBack(t *testing.T) {
	for name, c := range map[string]struct {
		condition corev1.PodCondition
		reason    string
		says      string
	}{
		"infeasible": {
			corev1.PodCondition{
				Type:    corev1.PodResizePending,
				Status:  corev1.ConditionTrue,
				Reason:  "Infeasible",
				Message: "Node didn't have enough capacity",
			}, "Infeasible", "enough capacity",
		},
		"deferred": {
			corev1.PodCondition{
				Type:    corev1.PodResizePending,
				Status:  corev1.ConditionTrue,
				Reason:  "Deferred",
				Message: "wait for others",
			}, "Timeout", "wait for others",
		},
		"in use": {
			corev1.PodCondition{
				Type:    corev1.PodResizeInProgress,
				Status:  corev1.ConditionTrue,
				Reason:  "Error",
				Message: "usage above limit",
			}, "Timeout", "usage above limit",
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			k := newKubelets(w)
			k.stuck["pg-2"] = c.condition
			w.newResize()
			z := w.resizeAll()
			require.Equal(t, v1alpha1.ResizeRolledBack, z.Status.Phase)
			requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, c.reason, c.says,
				"all changes were rolled back")
			require.Equal(t, map[string]crdtypes.ResizeState{"pg-0": "Pending", "pg-1": "RolledBack", "pg-2": "RolledBack"}, states(z))
			require.Equal(t, []string{"pg-1", "pg-2", "pg-1"}, slices.Compact(k.order), "the last one first")
			for i := range 3 {
				require.Equal(t, "1Gi/1Gi", w.memory(i))
			}
		})
	}

	t.Run("when the API server refuses midway", func(t *testing.T) {
		w := newWorld(t)
		k := newKubelets(w)
		k.refuse = func(pod string, dry bool) error {
			if pod == "pg-2" && !dry {
				return apierrors.NewForbidden(schema.GroupResource{Resource: "pods"}, pod, errors.New("exceeded quota"))
			}
			return nil
		}
		w.newResize()
		z := w.resizeAll()
		require.Equal(t, v1alpha1.ResizeRolledBack, z.Status.Phase)
		requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "Rejected", "exceeded quota")
		require.Equal(t, "1Gi/1Gi", w.memory(1))
	})
	t.Run("when the kernel does not have it although the kubelet says so", func(t *testing.T) {
		w := newWorld(t)
		newKubelets(w)
		patch := w.hooks.SubResourcePatch
		w.hooks.SubResourcePatch = func(ctx context.Context, c client.Client, sub string, o client.Object, p client.Patch,
			opts ...client.SubResourcePatchOption) error {
			err := patch(ctx, c, sub, o, p, opts...)
			w.agents.mu.Lock()
			defer w.agents.mu.Unlock()
			w.agents.nodes["n1"].reply.Instances[0].Resources.MemoryLimitBytes = 1 << 30
			return err
		}
		w.newResize()
		z := w.resizeAll()
		require.Equal(t, v1alpha1.ResizeRolledBack, z.Status.Phase)
		requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "Timeout", "cgroup limits: ")
	})
}

func TestAResizeStopsWhereSomethingElseHappened(t *testing.T) {
	t.Run("a restart", func(t *testing.T) {
		w := newWorld(t)
		k := newKubelets(w)
		k.restarts["pg-2"] = true
		w.ownPods("db.example.com/v1", "Database") // it may have caused the restart
		w.newResize()
		z := w.resizeAll()
		require.Equal(t, v1alpha1.ResizeFailed, z.Status.Phase)
		requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "Restarted", "pg-2")
		require.Equal(t, map[string]crdtypes.ResizeState{"pg-0": "Pending", "pg-1": "Verified", "pg-2": "Failed"}, states(z))
	})
	t.Run("a pod made again", func(t *testing.T) {
		w := newWorld(t)
		k := newKubelets(w)
		k.stuck["pg-1"] = corev1.PodCondition{Type: corev1.PodResizePending, Status: corev1.ConditionTrue, Reason: "Deferred"}
		w.newResize()
		_, err := w.r.reconcile(t.Context(), key{kindResize, "db", "grow"})
		require.NoError(t, err)
		require.NoError(t, w.kube.Delete(t.Context(), w.pod(1)))
		p := fixture.Pod(1)
		p.UID = "another"
		require.NoError(t, w.kube.Create(t.Context(), p))
		z := w.resizeAll()
		require.Equal(t, v1alpha1.ResizeFailed, z.Status.Phase)
		requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "PodReplaced", "pg-1")
	})
}

func TestResizesAreRefusedAsAWhole(t *testing.T) {
	container := func(f func(c *corev1.Container)) func(w *world) {
		return func(w *world) { p := w.pod(2); f(&p.Spec.Containers[0]); w.update(p) }
	}
	for name, c := range map[string]struct {
		change func(z *v1alpha1.InstanceResize)
		world  func(w *world)
		reason string
		says   string
	}{
		"no such policy": {func(z *v1alpha1.InstanceResize) { z.Spec.Target.Policy = "my" }, nil, "PolicyMissing", "my"},
		"no match":       {func(z *v1alpha1.InstanceResize) { z.Spec.Target.Cluster = "ledger" }, nil, "NoMatch", "3"},
		"missing pod":    {func(z *v1alpha1.InstanceResize) { z.Spec.Target.Pods = []string{"pg-9"} }, nil, "PodMissing", "pg-9"},
		"no limit":       {nil, container(func(c *corev1.Container) { delete(c.Resources.Limits, "memory") }), "NoLimit", "memory"},
		"would restart": {nil, container(func(c *corev1.Container) {
			c.ResizePolicy = []corev1.ContainerResizePolicy{{ResourceName: "memory", RestartPolicy: corev1.RestartContainer}}
		}), "WouldRestart", "RestartContainer"},
		"below the request": {func(z *v1alpha1.InstanceResize) { q := resource.MustParse("512Mi"); z.Spec.Resources.Memory = &q },
			container(func(c *corev1.Container) { c.Resources.Requests["memory"] = resource.MustParse("768Mi") }), "BelowRequest", "768Mi"},
		"agent gone": {nil, func(w *world) { delete(w.agents.nodes, "n2") }, "AgentMissing", "n2"},
		"role unknown": {
			func(z *v1alpha1.InstanceResize) { z.Spec.Target.Role = v1alpha1.Replica },
			policyWith(func(p *v1alpha1.DatabasePolicy) { p.Spec.Role = nil }), "RoleUnknown", "spec.role",
		},
		"API server says no": {nil, nil, "Rejected", "QoS"},
		"a timeout in words": {
			func(z *v1alpha1.InstanceResize) { z.Spec.Timeout = "2 minutes" }, nil, "InvalidTimeout",
			`"2 minutes" must be between 1s and 24h`,
		},
		"a timeout below 0": {func(z *v1alpha1.InstanceResize) { z.Spec.Timeout = "-2m" }, nil, "InvalidTimeout", `"-2m"`},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			k := newKubelets(w)
			if c.reason == "Rejected" {
				k.refuse = func(pod string, _ bool) error {
					if pod != "pg-2" {
						return nil
					}
					return apierrors.NewBadRequest("QoS may not change")
				}
			}

			if c.world != nil {
				c.world(w)
			}

			change := c.change
			if change == nil {
				change = func(*v1alpha1.InstanceResize) {}
			}

			w.newResize(change)
			w.after(lifecycle.StartGrace + time.Second)
			_, err := w.r.reconcile(t.Context(), key{kindResize, "db", "grow"})
			require.NoError(t, err)
			z := w.resized("grow")
			require.Equal(t, v1alpha1.ResizeRefused, z.Status.Phase)
			requireCondition(t, z.Status.Conditions, v1alpha1.ResizeAccepted, metav1.ConditionFalse, c.reason, c.says)
			require.Empty(t, k.order)
		})
	}
}

func TestAResizeDryRunChangesNothing(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	w.newResize(func(z *v1alpha1.InstanceResize) { z.Spec.DryRun = true })
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeDryRun, z.Status.Phase)
	require.Equal(t, "from memory 1Gi to memory 2Gi", z.Status.Targets[0].Message)
	w.newResize(func(z *v1alpha1.InstanceResize) {
		z.Name = "less"
		z.Spec.DryRun = true
		z.Spec.Resources.Memory = new(resource.MustParse("512Mi"))
	})
	_, err := w.r.reconcile(t.Context(), key{kindResize, "db", "less"})
	require.NoError(t, err)
	require.Equal(t, "from memory 1Gi to memory 512Mi: page cache is taken back", w.resized("less").Status.Targets[0].Message,
		"what the agent has reckoned")
	require.Empty(t, k.order)
}

func TestADryRunHasEachInstancesOwnAnswer(t *testing.T) {
	w := newWorld(t)
	newKubelets(w)
	w.newResize(shrinking, func(z *v1alpha1.InstanceResize) { z.Spec.DryRun = true })
	for _, x := range w.resizeAll().Status.Targets {
		require.Equal(t, "from memory 1Gi to memory 512Mi: page cache is taken back", x.Message)
	}

	w = newWorld(t)
	newKubelets(w)
	w.agents.hook = func(node string, r *agentpb.ApplyRequest) error {
		if node != "n1" && r.GetFit() != nil {
			return status.Errorf(codes.FailedPrecondition, "%s has 700 MiB in use", node)
		}
		return nil
	}
	w.newResize(shrinking, func(z *v1alpha1.InstanceResize) { z.Spec.DryRun = true })
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeRefused, z.Status.Phase)
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeAccepted, metav1.ConditionFalse, "Rejected", "n2 has 700 MiB in use; ",
		"n0 has 700 MiB in use")
	require.Equal(t, map[string]crdtypes.ResizeState{"pg-0": "Refused", "pg-1": "Pending", "pg-2": "Refused"}, states(z))
	require.Contains(t, z.Status.Targets[0].Message, "from memory 1Gi to memory 512Mi")
	require.Contains(t, z.Status.Targets[2].Message, "n0 has 700 MiB in use")
	require.Len(t, w.events.Events, 1, "one for the resize")
}

func TestTheAgentResizesWhereNoKubeletDoes(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	k.refuse = func(string, bool) error { return errors.New("the server could not find the requested resource") }
	w.newResize()
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeDone, z.Status.Phase)
	require.Equal(t, methodAgent, z.Status.Targets[0].Method)
	require.Equal(t, 3, w.agents.called("size?"))
	require.EqualValues(t, 2<<30, w.agents.nodes["n0"].reply.Instances[0].Resources.MemoryLimitBytes)
	require.Equal(t, "1Gi/1Gi", w.memory(0), "the pod itself is left as it is")
}

func TestRollbackIgnoresNodeThresholds(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	k.refuse = func(string, bool) error { return errors.New("the server could not find the requested resource") }
	given := 0
	w.agents.hook = func(node string, r *agentpb.ApplyRequest) error {
		if r.GetFit() != nil {
			require.True(t, r.GetGivesBack(), "a rollback needs no evidence about the cache")
			return nil
		}

		back := r.GetSize().GetMemoryBytes() == 1<<30
		require.Equal(t, back, r.GetAboveRed())
		require.Equal(t, back, r.GetGivesBack())
		switch {
		case back:
			given++
		case node == "n2" && !r.GetDryRun():
			return noRoom(agentpb.Rejection_ABOVE_RED_LINE, "this machine would be above its red line")
		}
		return nil
	}
	w.newResize()
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeRolledBack, z.Status.Phase)
	require.Positive(t, given)
	require.EqualValues(t, 1<<30, w.agents.nodes["n1"].reply.Instances[0].Resources.MemoryLimitBytes)
}

// halfDone gives a resize by the name "first" turns until one of its instances has the new size.
func (w *world) halfDone(k *kubelets) {
	w.Helper()
	k.stuck["pg-2"] = corev1.PodCondition{Type: corev1.PodResizePending, Status: corev1.ConditionTrue, Reason: "Deferred"}
	w.newResize(func(z *v1alpha1.InstanceResize) {
		z.Name = "first"
		z.UID = "ssssssss"
	})
	w.resizeTurn("first")
	require.Equal(w, "2Gi/2Gi", w.memory(1))
	require.Equal(w, v1alpha1.ResizeRunning, w.resized("first").Status.Phase)
}

func (w *world) resizeTurn(name string) {
	w.Helper()
	_, err := w.r.reconcile(w.Context(), key{kindResize, "db", name})
	require.NoError(w, err)
}

func TestDecreaseWaitsForAResizeInItsCluster(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	w.halfDone(k)
	w.newResize(resizeOfPods("grow", "pg-1"), shrinking)
	for range 65 { // the first one times out and is taken back, an instance at a time
		w.resizeTurn("grow")
		if !lifecycle.ResizeFinished(w.resized("first").Status.Phase) {
			requireCondition(t, w.resized("grow").Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "Waiting", `"first"`,
				`"orders"`)
		}
		w.after(time.Second)
		w.resizeTurn("first")
	}

	require.Equal(t, v1alpha1.ResizeRolledBack, w.resized("first").Status.Phase)
	require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
	require.Equal(t, "1Gi", w.resized("grow").Status.Targets[0].From.Memory.String())
	require.Equal(t, "512Mi/512Mi", w.memory(1))
}

// stuckAtSecondPod is halfDone, but continues until pg-1 is verified and pg-2 waits for its kubelet.
func (w *world) stuckAtSecondPod(k *kubelets) {
	w.Helper()
	w.halfDone(k)
	for range 10 {
		w.after(time.Second)
		w.resizeTurn("first")
	}
	require.Equal(w, crdtypes.TargetResizing, states(w.resized("first"))["pg-2"])
}

func fourGiB(z *v1alpha1.InstanceResize) { z.Spec.Resources.Memory = new(resource.MustParse("4Gi")) }

func TestGrowthOvertakesAResizeOfAnotherMember(t *testing.T) {
	for name, c := range map[string]struct {
		pod   int
		stuck bool
	}{
		"the other resize skips the member":   {0, false},
		"the other rollback keeps the growth": {1, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			k := newKubelets(w)
			w.stuckAtSecondPod(k)
			w.newResize(resizeOfPods("grow", w.pod(c.pod).Name), fourGiB)
			require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
			if !c.stuck {
				delete(k.stuck, "pg-2")
				k.sync("pg-2")
			}

			for range 200 {
				w.after(time.Second)
				w.resizeTurn("first")
			}

			first := w.resized("first").Status
			require.True(t, lifecycle.ResizeFinished(first.Phase), "%+v", first)
			require.Equal(t, c.stuck, first.Phase != v1alpha1.ResizeDone, "%+v", first)
			require.Equal(t, "4Gi/4Gi", w.memory(c.pod))
		})
	}
}

func TestQueuedResizeIsPlannedAgain(t *testing.T) {
	w := newWorld(t)
	for _, n := range w.agents.nodes {
		n.cache = 512 << 20
	}

	k := newKubelets(w)
	w.stuckAtSecondPod(k)
	w.newResize(func(z *v1alpha1.InstanceResize) {
		memory := resource.MustParse("4Gi")
		z.Spec.Resources.Memory = &memory
		z.Spec.Target.Pods = []string{"pg-2"}
		z.Spec.Cache = v1alpha1.CacheFollow
	})
	w.resizeTurn("grow")
	requireCondition(t, w.resized("grow").Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "Waiting", `"first"`, "pg-2")
	delete(k.stuck, "pg-2")
	k.sync("pg-2")
	for range 3 {
		w.after(time.Second)
		w.resizeTurn("first")
	}

	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeDone, z.Status.Phase, "%v", z.Status.Conditions)
	require.Equal(t, "2Gi", z.Status.Targets[0].From.Memory.String(), "what the first one has made of it")
}

func TestAResizeThatIsDeletedIsNotWaitedFor(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	w.halfDone(k)
	w.newResize(resizeOfPods("grow", "pg-0"), shrinking)
	w.resizeTurn("grow")
	require.NotContains(t, k.order, "pg-0")
	require.NoError(t, w.kube.Delete(t.Context(), w.resized("first")))
	require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
}

func TestResizeBlocksExperimentsInItsCluster(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	w.halfDone(k)
	w.experiment()
	w.chaos("lag")
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, "Resizing", `"first"`, `"orders"`)
	delete(k.stuck, "pg-2")
	k.sync("pg-2")
	for range 3 {
		w.after(time.Second)
		w.resizeTurn("first")
	}

	require.Equal(t, v1alpha1.ResizeDone, w.resized("first").Status.Phase)
	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase)
}

func TestGrowthWaitsForAnExperimentOnlyOnItsTarget(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	w.experiment()
	w.chaos("lag")
	w.newResize()
	for range 10 {
		w.resizeTurn("grow")
		w.after(time.Second)
	}

	target := w.lag().Status.Targets[0].Pod
	require.Len(t, k.order, 2)
	require.NotContains(t, k.order, target)
	requireCondition(t, w.resized("grow").Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "Waiting", "db/lag", target)
}

func TestDecreaseWaitsForAnExperimentInItsCluster(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	w.experiment()
	w.chaos("lag")
	w.newResize(shrinking)
	w.resizeTurn("grow")
	requireCondition(t, w.resized("grow").Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "Waiting", `experiment "lag"`)
	require.Empty(t, k.order)
	e := w.lag()
	e.Spec.Abort = true
	w.update(e)
	w.chaos("lag")
	require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
}
