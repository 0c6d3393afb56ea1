package integration

import (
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

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// following gives one replica a memory limit, its cache with it.
func following(memory string) func(*v1alpha1.InstanceResize) {
	return func(z *v1alpha1.InstanceResize) {
		q := resource.MustParse(memory)
		z.Spec.Resources.Memory = &q
		z.Spec.Cache = v1alpha1.CacheFollow
		z.Spec.Target.Pods = []string{"pg-1"}
	}
}

// withCaches gives each server a cache and notes in order what agents and kubelets were
// asked for.
func withCaches(w *world, k *kubelets) *[]string {
	var order []string
	for _, n := range w.agents.nodes {
		n.cache = 512 << 20
		n.slow = 3
	}

	w.agents.late = func(node string, r *agentpb.ApplyRequest) error {
		if r.GetFit() != nil && !r.GetDryRun() && w.agents.nodes[node].slow < 0 {
			order = append(order, "fit "+resource.NewQuantity(r.GetFit().GetMemoryBytes(), resource.BinarySI).String())
		}
		return nil
	}
	k.refuse = func(_ string, dry bool) error {
		if !dry {
			order = append(order, "limit")
		}
		return nil
	}
	return &order
}

func TestACacheGrowsAfterItsLimitAndShrinksBeforeIt(t *testing.T) {
	for to, want := range map[string]struct {
		order string
		cache int64
	}{"2Gi": {"limit,fit 2Gi", 1 << 30}, "512Mi": {"fit 512Mi,limit", 256 << 20}} {
		t.Run(to, func(t *testing.T) {
			w := newWorld(t)
			order := withCaches(w, newKubelets(w))
			w.newResize(following(to))
			z := w.resizeAll()
			require.Equal(t, v1alpha1.ResizeDone, z.Status.Phase, "%+v", z.Status)
			require.Equal(t, want.order, strings.Join(slices.Compact(*order), ","))
			require.Equal(t, want.cache, w.agents.nodes["n1"].cache, "it keeps its share")
			require.Equal(t, "512Mi", z.Status.Targets[0].Cache.String(), "what it had is on record")
			require.Equal(t, to+"/"+to, w.memory(1))
		})
	}
}

// TestAFullCacheShrinksWhereTheAgentWritesLimits has more in use than the new limit until the cache
// has become smaller.
func TestAFullCacheShrinksWhereTheAgentWritesLimits(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	withCaches(w, k)
	k.refuse = func(string, bool) error { return errors.New("the server could not find the requested resource") }
	w.agents.hook = func(node string, r *agentpb.ApplyRequest) error {
		if r.GetSize() != nil && !r.GetForce() && w.agents.nodes[node].cache > 256<<20 {
			return status.Error(codes.FailedPrecondition,
				"memory limit 512Mi is below what the database has in use (600Mi) plus headroom (64Mi)")
		}
		return nil
	}
	w.newResize(following("512Mi"))
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeDone, z.Status.Phase, "%+v", z.Status)
	require.Equal(t, methodAgent, z.Status.Targets[0].Method)
	require.EqualValues(t, 512<<20, w.agents.nodes["n1"].reply.Instances[0].Resources.MemoryLimitBytes)
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionTrue, "Verified",
		"the agent reapplies the new cache size")
}

func TestAgentsAreToldWhichCacheAResizeHasEndedWith(t *testing.T) {
	w := newWorld(t)
	withCaches(w, newKubelets(w))
	var told []int64
	w.agents.hook = func(_ string, r *agentpb.ApplyRequest) error {
		if c := r.GetKeepCache(); c != nil {
			told = append(told, c.GetFromBytes()>>20, c.GetToBytes()>>20)
			return status.Error(codes.InvalidArgument, "the request names no placement, size, fault or policy that this agent knows")
		}
		return nil
	}
	w.newResize(following("512Mi"))
	z := w.resizeAll()
	require.Equal(t, []int64{512, 256}, told)
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionTrue, "Verified",
		`will use the cache size in its own configuration, because the agents of 1 instances (including "pg-1") could not be notified`)
}

func TestACacheIsTakenBackWithItsLimit(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	withCaches(w, k)
	k.stuck["pg-1"] = corev1.PodCondition{Type: corev1.PodResizePending, Status: corev1.ConditionTrue, Reason: "Infeasible"}
	w.newResize(following("512Mi"))
	require.Equal(t, v1alpha1.ResizeRolledBack, w.resizeAll().Status.Phase)
	require.EqualValues(t, 512<<20, w.agents.nodes["n1"].cache, "exactly what it had")
	require.Zero(t, w.agents.called("keep"))
	require.Equal(t, "1Gi/1Gi", w.memory(1))
}

func TestAResizeThatAnInstanceCannotFitIsRefusedFirst(t *testing.T) {
	w := newWorld(t)
	newKubelets(w)
	w.newResize(following("2Gi"))
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeRefused, z.Status.Phase)
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeAccepted, metav1.ConditionFalse, "Rejected", "how to log in")
	require.Equal(t, "1Gi/1Gi", w.memory(1))
}

func TestTransientRejectionDoesNotBlockAResize(t *testing.T) {
	for _, method := range []string{methodKubelet, methodAgent} {
		for _, cache := range []v1alpha1.CacheHandling{v1alpha1.CacheLeave, v1alpha1.CacheFollow} {
			w := newWorld(t)
			k := newKubelets(w)
			withCaches(w, k)
			if method == methodAgent {
				k.refuse = func(string, bool) error { return errors.New("the server could not find the requested resource") }
			}

			w.agents.hook = func(_ string, r *agentpb.ApplyRequest) error {
				if r.GetDryRun() && (r.GetFit().GetMemoryBytes() == 512<<20 || r.GetSize() != nil && !r.GetForce()) {
					return agentRejection(codes.Aborted, agentpb.Rejection_SERVER_BUSY,
						"it saves its data, and may need more than the 300 MiB in use until that is over", ": retry later, or use --force")
				}
				return nil
			}
			w.newResize(following("512Mi"), func(z *v1alpha1.InstanceResize) {
				z.Spec.Cache = cache
				z.Spec.DryRun = true
			})
			z := w.resizeAll()
			require.Equal(t, v1alpha1.ResizeDryRun, z.Status.Phase, "%+v", z.Status)
			require.Equal(t, method, z.Status.Targets[0].Method)
			require.Equal(t, "from memory 1Gi to memory 512Mi: it saves its data, and may need more than the 300 MiB in use until that is over; the resize will wait for this to clear", z.Status.Targets[0].Message)
			require.NoError(t, w.kube.Delete(t.Context(), z))
			w.newResize(following("512Mi"), func(z *v1alpha1.InstanceResize) { z.Spec.Cache = cache })
			require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
		}
	}
}

func TestEachMemoryStepWaitsForTheServer(t *testing.T) {
	w := newWorld(t)
	order := withCaches(w, newKubelets(w))
	w.agents.lie = func(r *agentpb.ApplyReply) {
		if r.GetFitting() != nil {
			r.Fitting.StepPercent = 15
		}
	}
	w.newResize(following("700Mi"), func(z *v1alpha1.InstanceResize) { z.Spec.Cache = v1alpha1.CacheLeave })
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeDone, z.Status.Phase, "%+v", z.Status)
	require.Equal(t, "fit 871Mi,limit,fit 741Mi,limit,fit 700Mi,limit", strings.Join(slices.Compact(*order), ","))
}

func TestTiDBKeepsItsMemoryIfALaterMemberFails(t *testing.T) {
	w := newWorld(t)
	newKubelets(w).refuse = func(pod string, dry bool) error {
		if pod == "pg-2" && !dry {
			return apierrors.NewBadRequest("denied")
		}
		return nil
	}
	w.changePolicy(func(p *v1alpha1.DatabasePolicySpec) { p.Engine = "tidb" })
	w.newResize(func(z *v1alpha1.InstanceResize) { z.Spec.Target.Pods = []string{"pg-1", "pg-2"} })
	require.Contains(t, w.resizeAll().Status.Targets[0].Message, "could be OOM-killed")
	require.Equal(t, "2Gi/2Gi", w.memory(1))
}

func TestALimitThatCannotBeFitInTimeIsNeverAskedFor(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	withCaches(w, k)
	w.agents.nodes["n1"].slow = 65
	w.newResize(following("512Mi"))
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeRolledBack, z.Status.Phase, "%+v", z.Status)
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "Timeout", "page cache is taken back")
	require.Empty(t, k.order)
	require.EqualValues(t, 512<<20, w.agents.nodes["n1"].cache)
}

func TestLongAgentMessagesDoNotBlockAResize(t *testing.T) {
	for to, size := range map[string]string{"2Gi": "2Gi/2Gi", "512Mi": "512Mi/512Mi"} {
		w := newWorld(t)
		withCaches(w, newKubelets(w))
		w.agents.lie = func(r *agentpb.ApplyReply) {
			if r.GetFitting() != nil {
				r.Fitting.Step = strings.Repeat("the buffer pool is resized ", 100)
			}
		}
		w.newResize(following(to))
		z := w.resizeAll()
		require.Equal(t, v1alpha1.ResizeDone, z.Status.Phase)
		require.Equal(t, size, w.memory(1))
		require.LessOrEqual(t, len(z.Status.Targets[0].Message), 1024)
	}
}

func TestReportedRoleIsTruncated(t *testing.T) {
	w := asked(t, withoutLabels)
	newKubelets(w)
	w.says(1, strings.Repeat("x", 1<<20))
	w.newResize(following("2Gi"), func(z *v1alpha1.InstanceResize) {
		z.Spec.Cache = ""
		z.Spec.DryRun = true
	})
	require.Len(t, w.resizeAll().Status.Targets[0].Role, 1024)
}

func TestFailingWriteIsRetriedWithBackOff(t *testing.T) {
	w := newWorld(t)
	withCaches(w, newKubelets(w))
	attempts := 0
	w.agents.hook = func(_ string, r *agentpb.ApplyRequest) error {
		if r.GetFit() == nil || r.GetDryRun() {
			return nil
		}
		attempts++
		return status.Errorf(codes.Unknown, "attempt %d has failed", attempts)
	}
	w.newResize(following("512Mi"))
	for range 400 {
		w.resizeTurn("grow")
		w.after(100 * time.Millisecond)
	}
	require.Equal(t, 6, attempts, "after 0, 1, 3, 7, 15 and 31 seconds")
}

func TestCacheThatTheOperatorResetsIsNotResized(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	withCaches(w, k)
	w.ownPods("oceanbase.oceanbase.com/v1alpha1", "OBServer")
	pod := w.pod(1)
	pod.Labels["ref-obcluster"] = "orders"
	pod.Labels["ref-observer"] = pod.Name
	w.update(pod)
	w.newResize(following("2Gi"))
	requireResizeRejected(t, w.resizeAll(), "CacheManagedByOperator", "spec.parameters")
	require.Empty(t, k.order)
}

func TestResetCacheIsReported(t *testing.T) {
	const problem = "the cache is 512Mi again"
	w := newWorld(t)
	withCaches(w, newKubelets(w))
	w.newResize(following("2Gi"))
	w.finish("grow")
	fits := func() []metav1.Condition {
		w.looks()
		other := func(c metav1.Condition) bool { return c.Type != v1alpha1.PolicyCacheFits }
		return slices.DeleteFunc((&witnessed{world: w}).stored().Status.Conditions, other)
	}

	w.agents.nodes["n1"].reply.Instances[0].CacheProblem = problem
	_, z := w.again("grow")
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeKept, metav1.ConditionFalse, "CacheReset", "pg-1", problem)
	requireCondition(t, fits(), v1alpha1.PolicyCacheFits, metav1.ConditionFalse, "CacheMismatch", "pg-1", problem)

	w.agents.nodes["n1"].reply.Instances[0].CacheProblem = ""
	w.after(time.Minute)
	_, z = w.again("grow")
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeKept, metav1.ConditionTrue, "Kept")
	require.Empty(t, fits())
}
