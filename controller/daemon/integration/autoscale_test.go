package integration

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// The clock starts on a Sunday at 13:00 in Berlin.
const nightWindow = `resize: {changeWindows: {timeZone: Europe/Berlin, weekly: [{days: [Sunday], from: "23:00", to: "02:00"}]}}`

func TestAutoscaleGrowsTheStarvedPrimaryFirst(t *testing.T) {
	s := newScaling(t, nightWindow, "resize: {approval: Each, soak: {duration: 1h, limits: [{maxP99: 1s}]}}")
	unready := s.pod(1)
	unready.Status.Conditions[0].Status = corev1.ConditionFalse
	s.update(unready)
	s.wantsCPU(state.DemandThrottled, 8000, 0)
	s.run(1)
	s.requireCPU(4000, 1000, 1000)
	require.Regexp(t, `Autoscaling cpu of pg-0 from 1 to 4 .*: measured`, s.takeEvents()[0])
	s.run(8)
	s.requireCPU(4000)
	require.ElementsMatch(t, []string{"pg-1", "pg-2"}, s.kubelets.order[1:], "pg-2 does not wait for the unready pod")
	require.Equal(t, "AtMaximum", s.row(0).CPU.Obstacle)

	s.configure("autoscale: null")
	s.run(1)
	require.Empty(t, s.policyObject().Status.Autoscale)
}

func TestStarvedMemberGrowsDuringAFaultOnAnother(t *testing.T) {
	s := newScaling(t)
	s.experiment()
	s.chaos("lag")
	s.wantsCPU(state.DemandExperiment, 0, 1, 2)
	s.wantsCPU(state.DemandThrottled, 2000, 0)
	s.run(2)
	require.Equal(t, []string{"pg-0"}, s.kubelets.order, "%+v", s.row(0).CPU)
}

func TestAutoscaleReportsObstacles(t *testing.T) {
	for obstacle, arrange := range map[string]func(*scaling){
		"RecommendOnly": func(s *scaling) { s.configure("autoscale: {mode: Recommend}") },
		"Suspended":     func(s *scaling) { s.resizesAre(v1alpha1.ResizeConfig{Suspend: true}) },
		"Waiting": func(s *scaling) {
			s.experiment()
			s.chaos("lag")
			e := s.lag()
			e.Status.Targets[0].UID = string(s.pod(0).UID)
			require.NoError(s, s.kube.Status().Update(s.Context(), e))
		},
		"AboveRedLine": func(s *scaling) { s.redLine("n0", 1000) },
		"WouldRestart": func(s *scaling) { s.ownPods("workloads.kubeblocks.io/v1", "InstanceSet") },
		"ExceedsQuota": func(s *scaling) {
			s.kubelets.refuse = func(string, bool) error { return errors.New("the server could not find the requested resource") }
			q := &corev1.ResourceQuota{ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "cpu"}}
			q.Spec.Hard = corev1.ResourceList{corev1.ResourceLimitsCPU: resource.MustParse("3")}
			require.NoError(s, s.kube.Create(s.Context(), q))
		},
		"ManagedByVPA": func(s *scaling) {
			pod := s.pod(0)
			pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "StatefulSet", Name: "pg", Controller: new(true)}}
			s.update(pod)
			var vpa unstructured.Unstructured
			require.NoError(s, yaml.Unmarshal([]byte(`{apiVersion: autoscaling.k8s.io/v1, kind: VerticalPodAutoscaler,
metadata: {namespace: db, name: v}, spec: {targetRef: {kind: StatefulSet, name: pg}}}`), &vpa))
			require.NoError(s, s.kube.Create(s.Context(), &vpa))
		},
	} {
		t.Run(obstacle, func(t *testing.T) {
			s := newScaling(t)
			s.wantsCPU(state.DemandThrottled, 2000, 0)
			arrange(s)
			s.run(2)
			require.Empty(t, s.allResizes())
			require.Equal(t, obstacle, s.row(0).CPU.Obstacle, s.row(0).CPU.Message)
			require.Equal(t, "2", s.row(0).CPU.Wanted.String())
		})
	}
}

func TestAutoscaleTakesTheCapacityThatIsLeft(t *testing.T) {
	s := newScaling(t)
	s.redLine("n0", 1800)
	s.wantsCPU(state.DemandThrottled, 4000, 0)
	s.run(8)
	s.requireCPU(1750)
	require.Equal(t, "AboveRedLine", s.row(0).CPU.Obstacle)
}

func TestAutoscaleKeepsGrowthThatAReplicaCannotMatch(t *testing.T) {
	s := newScaling(t)
	s.redLine("n1", 1000)
	s.wantsCPU(state.DemandThrottled, 2000, 0)
	s.run(8)
	s.requireCPU(2000, 1000, 2000)
}

func TestAutoscaleServesHigherGradesFirst(t *testing.T) {
	for name, yield := range map[string]func(*scaling){
		"no longer starved": func(s *scaling) { s.wantsCPU(state.DemandSteady, 0, 2) },
		"grade not granted": func(s *scaling) { s.instance(2).Isolation = &agentpb.Isolation{Grade: "Normal"} },
	} {
		t.Run(name, func(t *testing.T) {
			s := behindCoreInstance(t)
			yield(s)
			s.run(1)
			require.Equal(t, []string{"pg-0"}, s.kubelets.order)
		})
	}
}

// behindCoreInstance has pg-0 wait for capacity that pg-2, whose policy claims Core, also needs.
func behindCoreInstance(t *testing.T) *scaling {
	s := newScaling(t)
	core := s.policyObject()
	pod := s.pod(2)
	core.Name = "core"
	core.ResourceVersion = ""
	core.Spec.Grade = v1alpha1.GradeCore
	core.Spec.Selector.MatchLabels["app"] = "core"
	pod.Labels["app"] = "core"
	pod.Spec.NodeName = "n0"
	require.NoError(t, s.kube.Create(t.Context(), core))
	s.update(pod)
	s.instance(2).Policy = "db/core"
	node := s.agents.nodes["n0"].reply
	node.Instances = append(node.Instances, s.instance(2))
	s.wantsCPU(state.DemandThrottled, 2000, 0, 2)
	s.redLine("n0", 1000)
	for range 2 { // before and after the other policy's attempt
		s.run(1)
		require.Equal(t, "HigherGradeFirst", s.row(0).CPU.Obstacle)
		s.reconcile(kindAutoscale, "core")
		s.agents.hook = nil
	}
	return s
}

func TestAutoscaleDecreaseIsGuarded(t *testing.T) {
	s := newScaling(t, nightWindow, "resize: {approval: Primary}", "autoscale: {mode: Grow}")
	requireObstacle := func(want string) {
		s.run(1)
		require.Equal(t, want, s.row(1).CPU.Obstacle)
	}
	s.wantsCPU(state.DemandLowUsage, 100, 1, 2)
	s.wantsCPU(state.DemandLockWaits, 0, 0)
	requireObstacle("OtherMember")
	s.wantsCPU(state.DemandLowUsage, 640, 0)
	requireObstacle("GrowOnly")
	s.configure("autoscale: {mode: Auto}")
	requireObstacle("OutsideWindow")
	s.after(12 * time.Hour)
	s.run(20)
	require.Equal(t, []string{"800m", "640m", "800m", "640m"}, s.kubelets.cpus)
	require.Contains(t, s.row(0).CPU.Message, "waiting for approval")

	s.wantsCPU(state.DemandSteady, 0, 0)
	s.run(6)
	s.requireCPU(1000)
}

func TestAutoscaleGrowthInterruptsADecrease(t *testing.T) {
	s := newScaling(t)
	s.wantsCPU(state.DemandLowUsage, 100, 0, 1, 2)
	s.run(2)
	s.requireCPU(1000, 800, 1000)
	s.wantsCPU(state.DemandThrottled, 2000, 0)
	s.run(10)
	s.requireCPU(2000)

	s.wantsCPU(state.DemandLowUsage, 100, 0)
	s.fresh()
	s.run(1)
	require.Equal(t, "BackOff", s.row(0).CPU.Obstacle)
	s.after(time.Hour)
	s.run(1)
	require.Contains(t, strings.Join(s.takeEvents(), "\n"), "from 2 to 1250m", "halfway to the 500m that failed")
}

func TestAutoscaleDoesNotLetAPausedDecreaseBlockOtherWork(t *testing.T) {
	for _, end := range []func(*scaling){
		func(s *scaling) { s.configure(nightWindow) },
		func(s *scaling) { s.configure("autoscale: {mode: Grow}") },
		func(s *scaling) { s.newResize() },
	} {
		s := newScaling(t, "resize: {approval: Primary}", "autoscale: {memory: {max: 1.2Gi}}")
		s.resizesAre(v1alpha1.ResizeConfig{MaxActive: new(int32(1))})
		s.wantsCPU(state.DemandLowUsage, 800, 0, 1, 2)
		s.run(8)
		s.instance(0).Autoscale.Memory = demand(state.DemandNearLimit, 2<<30)
		s.run(7)
		s.requireMemory(1228, 0)
		s.requireCPU(1000, 800, 800)
		end(s)
		s.run(5)
		s.requireCPU(1000)
	}
}

func TestAutoscaleRestoresTheSizeOfRecreatedPods(t *testing.T) {
	s := newScaling(t)
	s.wantsCPU(state.DemandThrottled, 2000, 0)
	s.run(7)
	s.wantsCPU(state.DemandSteady, 0, 0)
	for i := range 3 {
		s.deletePod(i)
		pod := fixture.Pod(i)
		pod.UID += "-new"
		require.NoError(t, s.kube.Create(t.Context(), pod))
		s.instance(i).PodUid = string(pod.UID)
		s.instance(i).Resources.CpuMillicores = 1000
	}

	s.run(7)
	s.requireCPU(2000)
}

func newCacheScaling(t *testing.T, specs ...string) *scaling {
	s := newScaling(t, append(specs, "autoscale: {cache: Follow}", "resize: {soak: {duration: 30s, limits: [{maxP99: 1s}]}}")...)
	for _, n := range s.agents.nodes {
		n.cache = 512 << 20
	}
	return s
}

func TestAutoscaleMeetsASchedule(t *testing.T) {
	s := newCacheScaling(t, `autoscale: {timeZone: Europe/Berlin, schedule: [
{days: [Sunday], from: "14:00", to: "15:00", memory: 2Gi},
{start: "2026-03-29T06:00:00Z", end: "2026-03-30T00:00:00Z", cpu: 2}]}`)
	s.after(50 * time.Minute)
	s.run(1)
	require.Empty(t, s.allResizes())
	s.after(5 * time.Minute)
	s.run(8)
	s.requireMemory(2048, 1024)
	s.after(65 * time.Minute)
	s.run(20)
	s.requireMemory(1024, 512)
	s.requireCPU(1000)

	s.clock = time.Date(2026, 3, 29, 11, 55, 0, 0, time.UTC) // the first day of daylight saving time
	s.run(14)
	s.requireMemory(2048, 1024)
	s.requireCPU(2000)
}

func TestAutoscaleUndoesUselessCacheGrowthOnce(t *testing.T) {
	s := newCacheScaling(t)
	report := s.instance(0).Autoscale
	report.Memory = demand(state.DemandCacheTooSmall, 1536<<20)
	s.run(8)
	s.requireMemory(1536, 768)
	report.Memory = demand(state.DemandCacheIneffective, 0)
	s.run(20)
	s.requireMemory(1024, 512)

	report.Memory = demand(state.DemandCacheTooSmall, 1536<<20)
	for i := range int64(5) { // the record must outlive pruning
		s.wantsCPU(state.DemandThrottled, 2000+100*i, 0, 1, 2)
		s.run(3)
	}
	s.fresh()
	s.run(1)
	require.Less(t, len(s.allResizes()), 15)
	require.Equal(t, "CacheIneffective", s.row(0).Memory.Obstacle)

	report.Memory = demand(state.DemandNearLimit, 1280<<20)
	s.run(8)
	s.requireMemory(1280, 512)
}

func TestAutoscaleSurvivesACrashAtEveryWrite(t *testing.T) {
	for _, written := range []bool{false, true} {
		for n, reached := 1, true; reached; n++ {
			s := newScaling(t)
			crash := &crashAt{n: n}
			patch := s.hooks.SubResourcePatch
			s.crashes = true
			s.hooks.SubResourcePatch = func(
				ctx context.Context, c client.Client, sub string, o client.Object, p client.Patch, opts ...client.SubResourcePatchOption,
			) error {
				if len(opts) > 0 || !crash.hit() { // only dry runs have options
					return patch(ctx, c, sub, o, p, opts...)
				}
				if written {
					require.NoError(t, patch(ctx, c, sub, o, p))
				}
				return errCrash
			}
			s.wantsCPU(state.DemandThrottled, 2000, 0)
			s.run(1)
			s.wantsCPU(state.DemandSteady, 0, 0)
			s.run(7)
			s.requireCPU(2000)
			require.Len(t, s.allResizes(), 3)
			reached = crash.step >= n
		}
	}
}

func TestChangeWindowsDelayManualResizes(t *testing.T) {
	for _, emergency := range []bool{false, true} {
		s := newScaling(t, nightWindow, "autoscale: null")
		s.newResize()
		s.run(3)
		z := s.resized("grow")
		requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "Waiting", "2026-03-01T23:00:00+01:00")
		require.Empty(t, s.kubelets.order)

		z.Spec.IgnoreWindows = emergency
		if !emergency {
			s.after(10 * time.Hour)
		}

		s.update(z)
		s.run(6)
		require.Equal(t, v1alpha1.ResizeDone, s.resized("grow").Status.Phase)
	}
}

func TestAutoscaleVerifiesVolumeExpansion(t *testing.T) {
	s := newScaling(t, "autoscale: {volume: {max: 12Gi}}", "volume: {size: 1Gi}")
	pod := s.pod(0)
	claim := &corev1.PersistentVolumeClaim{}
	require.NoError(t, yaml.Unmarshal([]byte(`{volumes: [{name: a}, {name: b, persistentVolumeClaim: {claimName: data}}],
containers: [{name: server, volumeMounts: [{name: b, mountPath: /var/db/}, {name: a, mountPath: /var}]}]}`), &pod.Spec))
	require.NoError(t, yaml.Unmarshal([]byte(`{metadata: {namespace: db, name: data}, status: {capacity: {storage: 10Gi}},
spec: {storageClassName: ssd, resources: {requests: {storage: 10Gi}}}}`), claim))
	s.update(pod)
	require.NoError(t, s.kube.Create(t.Context(), claim))
	report := s.instance(0).Autoscale
	s.instance(0).DataDir = "/var/db/16"
	report.VolumeBytes = 10 << 30
	step := func(request, obstacle string) {
		t.Helper()
		s.fresh()
		s.run(1)
		require.NoError(t, s.kube.Get(t.Context(), client.ObjectKeyFromObject(claim), claim))
		require.Equal(t, request, claim.Spec.Resources.Requests.Storage().String())
		require.Equal(t, obstacle, s.row(0).Volume.Obstacle)
	}
	step("10Gi", "NotExpandable")
	require.NoError(t,
		s.kube.Create(t.Context(), &storagev1.StorageClass{ObjectMeta: metav1.ObjectMeta{Name: "ssd"}, AllowVolumeExpansion: new(true)}))
	step("10Gi", "")
	report.Volume = demand(state.DemandFillingUp, 15<<30)
	s.configure("autoscale: {mode: Recommend}")
	step("10Gi", "RecommendOnly")
	s.configure("autoscale: {mode: Grow}")
	step("12Gi", "Expanding")
	claim.Status.Capacity = claim.Spec.Resources.Requests
	require.NoError(t, s.kube.Status().Update(t.Context(), claim))
	s.after(time.Hour)
	step("12Gi", "FileSystemNotGrown")
	report.VolumeBytes = 12 << 30
	step("12Gi", "AtMaximum")
	require.Contains(t, strings.Join(s.takeEvents(), "\n"), "grew from 10Gi to 12Gi")
	s.configure("volume: {size: 20Gi}")
	step("12Gi", "AboveMaximum")
	s.configure("autoscale: {volume: {max: 1Ti}}")
	s.resizesAre(v1alpha1.ResizeConfig{Suspend: true})
	step("12Gi", "Suspended")
	s.resizesAre(v1alpha1.ResizeConfig{})
	step("20Gi", "Expanding")
	s.instance(0).PodUid = "" // the server is down
	s.configure("volume: {size: 30Gi}")
	step("30Gi", "Expanding")
}
