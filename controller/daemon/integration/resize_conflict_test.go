package integration

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// somebodySets gives a pod another memory limit, as a person or another controller would.
func (w *world) somebodySets(i int, memory string) {
	w.Helper()
	pod := w.pod(i)
	pod.Spec.Containers[0].Resources.Limits[corev1.ResourceMemory] = resource.MustParse(memory)
	w.update(pod)
}

func TestExternalSizeChangeIsKept(t *testing.T) {
	spec := func(memory string) func(*world) { return func(w *world) { w.somebodySets(1, memory) } }
	kernel := func(w *world) { w.agents.nodes["n1"].reply.Instances[0].Resources.MemoryLimitBytes = 3 << 30 }
	waits := func(pod string) func(*kubelets) {
		return func(k *kubelets) {
			k.stuck[pod] = corev1.PodCondition{Type: corev1.PodResizePending, Status: corev1.ConditionTrue, Reason: "Deferred"}
		}
	}
	byAgents := func(k *kubelets) {
		k.refuse = func(string, bool) error { return errors.New("the server could not find the requested resource") }
		k.w.agents.hook = func(node string, r *agentpb.ApplyRequest) error {
			if node == "n2" && !r.GetDryRun() && r.GetSize().GetMemoryBytes() == 2<<30 {
				return status.Error(codes.Unavailable, "it is being started")
			}
			return nil
		}
	}
	for name, c := range map[string]struct {
		world func(*kubelets)
		// at is the state of pg-1 in which somebody comes.
		at     crdtypes.ResizeState
		change func(*world)
		has    string
	}{
		"while a kubelet waits":       {waits("pg-1"), crdtypes.TargetResizing, spec("3Gi"), "the pod has memory 3Gi"},
		"while a kubelet waits, back": {waits("pg-1"), crdtypes.TargetResizing, spec("1Gi"), "the pod has memory 1Gi"},
		"while it is watched":         {waits("pg-2"), crdtypes.TargetSoaking, spec("3Gi"), "the pod has memory 3Gi"},
		"behind a kubelet's back":     {waits("pg-2"), crdtypes.TargetSoaking, kernel, "it has cgroup limits: 1 CPU, 3Gi"},
		"where agents write limits":   {byAgents, crdtypes.TargetSoaking, kernel, "the pod has memory 3Gi"},
		"before it is taken back":     {waits("pg-2"), crdtypes.TargetVerified, spec("3Gi"), "the pod has memory 3Gi"},
		"lowered before its rollback": {waits("pg-2"), crdtypes.TargetVerified, spec("1536Mi"), "the pod has memory 1536Mi"},
		"before agents take it back":  {byAgents, crdtypes.TargetVerified, kernel, "the pod has memory 3Gi"},
	} {
		t.Run(name, func(t *testing.T) {
			w := watchful(t)
			k := newKubelets(w)
			c.world(k)
			w.newResize(soaks("1m", crdtypes.GuardLimit{MaxP99: "300%"}), func(z *v1alpha1.InstanceResize) {
				z.Spec.Target.Pods = []string{"pg-1", "pg-2"}
			})
			w.resizeTurn("grow")
			for range 200 {
				if states(w.resized("grow"))["pg-1"] == c.at {
					break
				}
				w.after(time.Second)
				w.resizeTurn("grow")
			}

			w.after(agentLag)
			c.change(w)
			writes := func() (n int) {
				for _, what := range append(slices.Clone(k.order), w.agents.calls...) {
					if what == "pg-1" || what == "size n1" {
						n++
					}
				}
				return n
			}
			before := writes()
			require.Equal(t, 1, before)
			z := w.resizeAll()
			require.Equal(t, v1alpha1.ResizeFailed, z.Status.Phase, "%+v", z.Status)
			require.Equal(t, before, writes())
			says := `pod "pg-1" were changed outside this resize: memory 2Gi was requested, but ` + c.has
			if c.at == crdtypes.TargetVerified && strings.HasSuffix(c.has, "3Gi") { // growth does not stop the rollback of the others
				require.Equal(t, crdtypes.TargetFailed, states(z)["pg-1"])
				require.Contains(t, z.Status.Targets[0].Message, says)
				return
			}
			requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "Changed", says)
		})
	}
}

// Another resize can change a pod and finish between the read of that pod and the admission.
func TestOriginalSizeIsCurrentAtAdmission(t *testing.T) {
	w := newWorld(t)
	newKubelets(w)
	w.newResize()
	changed := false
	w.hooks.Get = func(ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
		err := c.Get(ctx, key, o, opts...)
		if key.Name == "pg-1" && !changed && w.resized("grow").Status.Phase == v1alpha1.ResizeRunning {
			changed = true
			w.somebodySets(1, "1536Mi")
		}
		return err
	}
	z := w.resizeAll()
	require.True(t, changed)
	require.Equal(t, v1alpha1.ResizeDone, z.Status.Phase, "%+v", z.Status)
	i := slices.IndexFunc(z.Status.Targets, func(x v1alpha1.ResizeTargetStatus) bool { return x.Pod == "pg-1" })
	require.Equal(t, "1536Mi", z.Status.Targets[i].From.Memory.String())
}

func TestACacheThatWasMeasuredForAnotherLimitIsNotSized(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	withCaches(w, k)
	w.newResize(following("2Gi"), func(z *v1alpha1.InstanceResize) { z.Spec.Approval = v1alpha1.ApprovalEach })
	w.resizeTurn("grow")
	require.Equal(t, "pg-1", w.resized("grow").Status.Next)
	w.somebodySets(1, "3Gi")
	z := w.resized("grow")
	z.Spec.Approved = []string{"pg-1"}
	w.update(z)
	z = w.resizeAll()
	require.Equal(t, v1alpha1.ResizeFailed, z.Status.Phase)
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "Changed",
		"was 1Gi when its cache was measured, but is now 3Gi")
	require.Empty(t, k.order)
	require.EqualValues(t, 512<<20, w.agents.nodes["n1"].cache)
}

// TestAFormerLeaderThatWakesChangesNoSize has one frozen when it is about to ask for a size, while the
// next one takes the resize back.
func TestAFormerLeaderThatWakesChangesNoSize(t *testing.T) {
	w := newWorld(t)
	newKubelets(w)
	patch := w.hooks.SubResourcePatch
	frozen := false
	w.hooks.SubResourcePatch = func(ctx context.Context, c client.Client, sub string, o client.Object, p client.Patch,
		opts ...client.SubResourcePatchOption) error {
		var po client.SubResourcePatchOptions

		po.ApplyOptions(opts)
		if sub == "resize" && len(po.DryRun) == 0 && !frozen {
			frozen = true
			former := w.r
			w.fresh()
			w.resizeTurn("grow")
			w.abort()
			require.Equal(t, v1alpha1.ResizeRolledBack, w.resizeAll().Status.Phase)
			w.r = former
		}

		return patch(ctx, c, sub, o, p, opts...)
	}
	w.newResize()
	_, err := w.r.reconcile(t.Context(), key{kindResize, "db", "grow"})
	require.True(t, frozen)
	require.True(t, apierrors.IsConflict(err), "%v", err)
	require.Equal(t, "1Gi/1Gi", w.memory(1))
}

func TestAPodThatWasWrittenMeanwhileIsLookedAtAgain(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	written := false
	k.refuse = func(pod string, dry bool) error {
		if !dry && !written {
			written = true
			p := w.pod(1)
			p.Labels["seen"] = "yes"
			w.update(p)
		}
		return nil
	}
	w.newResize()
	_, err := w.r.reconcile(t.Context(), key{kindResize, "db", "grow"})
	require.True(t, apierrors.IsConflict(err), "%v", err)
	require.Equal(t, "1Gi/1Gi", w.memory(1))
	require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
	require.Equal(t, "2Gi/2Gi", w.memory(1))
}
