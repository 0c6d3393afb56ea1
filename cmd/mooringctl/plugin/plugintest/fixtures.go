package plugintest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/system"
	"github.com/mooring-dev/mooring/controller/answers/web/document"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

// RunningPod returns a pod in the Running phase.
func RunningPod(namespace, name, node string, labels map[string]string) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name, Labels: labels},
		Spec:       corev1.PodSpec{NodeName: node}, Status: corev1.PodStatus{Phase: corev1.PodRunning},
	}
}

// FoundPage returns the metrics of an agent that found the servers, each given as namespace, pod and
// engine.
func FoundPage(servers ...[3]string) string {
	text := "mooring_unresolved 0\n"
	for _, s := range servers {
		text += fmt.Sprintf("mooring_instance_info{namespace=%q,pod=%q,db_system_name=%q,container=\"db\"} 1\n", s[0], s[1], s[2])
	}
	return text
}

// WithoutPolicies has a CloudNativePG pod, a MongoDB pod without known labels, an application and another tenant.
func WithoutPolicies(t *testing.T, hooks interceptor.Funcs) *Cluster {
	c := NewCluster(t, hooks, AgentPod("n1", true),
		RunningPod("shop", "orders-1", "n1", map[string]string{
			"cnpg.io/cluster": "orders", "cnpg.io/podRole": "instance", "cnpg.io/instanceRole": "primary",
		}),
		RunningPod("shop", "docs-0", "n1", nil), RunningPod("shop", "web", "n1", nil), RunningPod("bank", "ledger-0", "n1", nil))
	c.Metrics.Text = FoundPage([3]string{"shop", "orders-1", "postgresql"}, [3]string{"shop", "docs-0", "mongodb"},
		[3]string{"bank", "ledger-0", "mariadb"})
	return c
}

// MeasuredDrill returns an experiment that may lose no commit, with its verdict and its report. lost is nil if unknown.
func MeasuredDrill(t *testing.T, lost *v1alpha1.LostCommits) (*v1alpha1.ChaosExperiment, *corev1.ConfigMap) {
	began := metav1.NewMicroTime(time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC))
	ended := metav1.NewMicroTime(began.Add(9 * time.Second))
	x := Experiment("drill")
	x.Spec.Canary = &v1alpha1.Canary{Service: "orders-rw", Objectives: &v1alpha1.Objectives{MaxLostCommits: new(int64(0))}}
	x.Status = ExperimentStatus(v1alpha1.ExperimentRecovered,
		v1alpha1.ChaosTargetStatus{Pod: "orders-0", Cluster: "orders", Hits: 1, StartedAt: &began})
	x.Status.StartedAt = &began
	x.Status.EndedAt = &ended
	x.Status.Report = "drill-report"
	x.Status.Canary = &v1alpha1.CanaryStatus{
		Phase:       v1alpha1.CanaryCompleted,
		LostCommits: lost,
		Downtime:    &v1alpha1.WriteDowntime{Total: metav1.Duration{Duration: 9 * time.Second}},
		Timeline: []v1alpha1.FailoverEvent{
			{Step: v1alpha1.StepFault, Time: began}, {Step: v1alpha1.StepPromotion, Time: ended, Pod: "orders-1", Evidence: "<a>\x1b[2J"},
		},
	}
	r := report.New(x, ended.Time, nil, func(*v1alpha1.ChaosTargetStatus) report.Memory { return report.Memory{} })
	x.Status.Verdict = r.Status()
	_, data, err := r.Pack(document.WriteExperiment)
	require.NoError(t, err)
	return x, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: x.Status.Report}, BinaryData: data}
}

// ExperimentWithReport returns a finished experiment and its report. p99 is the latency during the fault.
func ExperimentWithReport(t *testing.T, name string, p99 float64) []client.Object {
	t.Helper()
	began := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	from := metav1.NewMicroTime(began)
	to := metav1.NewMicroTime(began.Add(time.Minute))
	x := &v1alpha1.ChaosExperiment{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name},
		Status: v1alpha1.ChaosExperimentStatus{
			Phase:     v1alpha1.ExperimentRecovered,
			Fault:     "net-delay\x1b[2J delay=50ms",
			StartedAt: &from,
			EndedAt:   &to,
			Hits:      7,
			Report:    name + "-report",
			Targets: []v1alpha1.ChaosTargetStatus{
				{Pod: "orders-1", Node: "n1", Cluster: "orders", Hits: 7, State: v1alpha1.ChaosEnded, StartedAt: &from, EndedAt: &to},
			},
		},
	}
	r := report.New(x, began.Add(2*time.Minute), nil, func(*v1alpha1.ChaosTargetStatus) report.Memory {
		m := report.Memory{Begin: began.Add(-time.Hour)}
		for i := -12; i < 12; i++ {
			s := measure.Measured{
				Start: began.Add(time.Duration(i) * 10 * time.Second),
				Step:  measure.Step{Seconds: 10, Figures: measure.Figures{measure.Rate: 100, measure.P99: 0.01}},
			}
			if i >= 0 && i < 7 {
				s.Figures[measure.P99] = p99
			}
			m.Steps = append(m.Steps, s)
		}
		return m
	})
	_, data, err := r.Pack(document.WriteExperiment)
	require.NoError(t, err)
	return []client.Object{x, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name + "-report"}, BinaryData: data}}
}

// DeployDir is the path from the package under test to the deploy directory, with a trailing slash.
var DeployDir = func() string {
	dir, _ := os.Getwd()
	_, below, _ := strings.Cut(dir, "/cmd/mooringctl")
	return strings.Repeat("../", 2+strings.Count(below, "/")) + "deploy/"
}()

// Experiment returns a freeze experiment without a status.
func Experiment(name string) *v1alpha1.ChaosExperiment {
	return &v1alpha1.ChaosExperiment{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name},
		Spec: v1alpha1.ChaosExperimentSpec{
			Target:   v1alpha1.ChaosTarget{Policy: "orders"},
			Fault:    v1alpha1.Fault{Freeze: &v1alpha1.Freeze{}},
			Duration: metav1.Duration{Duration: time.Second},
		},
	}
}

// Controller writes the given statuses, one after the other, into each
// experiment that is created, as a controller would.
func Controller(t *testing.T, statuses ...v1alpha1.ChaosExperimentStatus) interceptor.Funcs {
	t.Helper()
	return interceptor.Funcs{Create: func(ctx context.Context, w client.WithWatch, o client.Object, opts ...client.CreateOption) error {
		if err := w.Create(ctx, o, opts...); err != nil {
			return err
		}

		x, ok := o.DeepCopyObject().(*v1alpha1.ChaosExperiment)
		if !ok {
			return nil
		}

		go func() {
			for _, s := range statuses {
				x.Status = s
				if w.Status().Update(context.WithoutCancel(ctx), x) != nil {
					return
				}
			}
		}()
		return nil
	}}
}

// ExperimentStatus returns a status with the given phase and targets.
func ExperimentStatus(phase v1alpha1.ExperimentPhase, targets ...v1alpha1.ChaosTargetStatus) v1alpha1.ChaosExperimentStatus {
	return v1alpha1.ChaosExperimentStatus{Phase: phase, Targets: targets}
}

// BusyCluster returns the objects of a cluster with an active experiment and a running resize.
func BusyCluster() []client.Object {
	until := metav1.NewMicroTime(time.Now().Add(30 * time.Second))
	slow := Experiment("slow")
	slow.UID = "u1"
	slow.Labels = map[string]string{"drill": "friday"}
	slow.Status = ExperimentStatus(v1alpha1.ExperimentActive,
		v1alpha1.ChaosTargetStatus{Pod: "orders-1", Node: "n2", State: v1alpha1.ChaosActive, Deadline: &until})
	slow.Status.Fault = "net-delay delay=300ms"
	past := Experiment("past")
	past.Status = ExperimentStatus(v1alpha1.ExperimentRecovered, v1alpha1.ChaosTargetStatus{Pod: "orders-0", State: v1alpha1.ChaosEnded})
	grow := &v1alpha1.InstanceResize{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "grow"}}
	grow.Spec.Resources.CPU = new(resource.MustParse("2"))
	grow.Status = v1alpha1.InstanceResizeStatus{
		Phase:   v1alpha1.ResizeRunning,
		Targets: []v1alpha1.ResizeTargetStatus{{Pod: "orders-0", State: crdtypes.TargetResizing}},
	}
	p := Policy()
	p.Spec.Selector.MatchLabels = map[string]string{"app": "orders"}
	for i := range p.Status.Instances {
		p.Status.Instances[i].Container = "pg"
	}

	pod := func(name, role string) *corev1.Pod {
		return &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, Labels: map[string]string{"app": "orders", "role": role}},
			Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "pg", Resources: corev1.ResourceRequirements{
				Limits: corev1.ResourceList{"cpu": resource.MustParse("1500m"), "memory": resource.MustParse("4Gi")},
			}}}},
		}
	}
	resized := pod("orders-0", "primary")
	resized.Status.ContainerStatuses = []corev1.ContainerStatus{
		{Name: "pg", Resources: &corev1.ResourceRequirements{Limits: corev1.ResourceList{"cpu": resource.MustParse("2")}}},
	}
	return []client.Object{p, slow, past, grow, resized, pod("orders-1", "replica"),
		&corev1.Event{
			ObjectMeta:     metav1.ObjectMeta{Namespace: "shop", Name: "e1"},
			InvolvedObject: corev1.ObjectReference{UID: "u1"},
			Type:           "Warning",
			Reason:         "Slow",
			Message:        "the agent took long",
		},
		&corev1.Event{
			ObjectMeta:     metav1.ObjectMeta{Namespace: "shop", Name: "e2"},
			InvolvedObject: corev1.ObjectReference{UID: "u2"},
			Reason:         "Else",
			Message:        "of another object",
		},
	}
}

// ExperimentText returns a ChaosExperiment as YAML.
func ExperimentText(name, role, fault string) string {
	return "apiVersion: mooring.dev/v1alpha1\nkind: ChaosExperiment\nmetadata: {name: " + name + ", namespace: shop}\n" +
		"spec:\n  target: {policy: orders, role: " + role + "}\n  fault: {" + fault + "}\n  duration: 1m\n"
}

// Policy returns a policy with a ready primary and an unready replica.
func Policy() *v1alpha1.DatabasePolicy {
	one := int32(1)
	return &v1alpha1.DatabasePolicy{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "orders"},
		Spec:       v1alpha1.DatabasePolicySpec{Engine: "postgresql"},
		Status: v1alpha1.DatabasePolicyStatus{
			ObservedGeneration: 1, Matched: 2, Ready: 1,
			Instances: []v1alpha1.InstanceStatus{
				{Pod: "orders-0", Node: "n1", Role: "primary", Cluster: "orders", NUMANode: &one, Ready: true},
				{Pod: "orders-1", Node: "n2", Role: "replica", Cluster: "orders", Message: "no agent\nis ready on n2"},
			},
			Conditions: []metav1.Condition{
				{Type: "Applied", Status: metav1.ConditionFalse, Reason: "AgentMissing", Message: "1 of 2 pods has no agent"},
			},
		},
	}
}

// AgentPod returns the agent pod of a node.
func AgentPod(node string, ready bool) *corev1.Pod {
	p := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: "mooring-system",
			Name:      "mooring-agent-" + node,
			Labels:    map[string]string{system.NameLabel: system.AgentName},
		},
		Spec:   corev1.PodSpec{NodeName: node, Containers: []corev1.Container{{Name: "agent", Image: "reg:5000/mooring-agent:v0.2.0"}}},
		Status: corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}},
	}
	if !ready {
		p.Status.Conditions[0].Status = corev1.ConditionFalse
		p.Status.ContainerStatuses = []corev1.ContainerStatus{
			{
				RestartCount: 4,
				State: corev1.ContainerState{
					Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff", Message: "back-off"},
				},
			},
		}
	}
	return p
}

// SystemObjects returns a ready and an unready agent, their DaemonSet and the controller's Lease.
func SystemObjects() []client.Object {
	holder := "mooring-controller-a"
	life := int32(15)
	return []client.Object{
		AgentPod("n1", true), AgentPod("n2", false),
		&appsv1.DaemonSet{
			ObjectMeta: metav1.ObjectMeta{Namespace: "mooring-system", Name: system.AgentName},
			Status:     appsv1.DaemonSetStatus{DesiredNumberScheduled: 3},
		},
		&coordinationv1.Lease{
			ObjectMeta: metav1.ObjectMeta{Namespace: "mooring-system", Name: system.ControllerName},
			Spec: coordinationv1.LeaseSpec{
				HolderIdentity:       &holder,
				LeaseDurationSeconds: &life,
				RenewTime:            &metav1.MicroTime{Time: time.Now()},
			},
		},
	}
}

// Forbidden returns the API server's error for a missing permission.
func Forbidden(group, resource, verb string) error {
	return apierrors.NewForbidden(schema.GroupResource{Group: group, Resource: resource}, "",
		errors.New(`User "eve" cannot `+verb+` resource "`+resource+`"`))
}

// MetricsPage contains the metrics of an agent with several problems.
const MetricsPage = `# TYPE mooring_build_info gauge
mooring_build_info{version="v0.2.0"} 1
# TYPE db_probe_mode gauge
db_probe_mode{mode="tracepoint"} 1
# TYPE mooring_capability gauge
mooring_capability{name="io-error"} 0
mooring_capability{name="freeze"} 1
mooring_capability{name="audit"} 0
# TYPE mooring_capability_info gauge
mooring_capability_info{name="io-error",detail="refused by the kernel"} 1
mooring_capability_info{name="audit",detail="start the agent with --records"} 1
# TYPE mooring_journal_damaged gauge
mooring_journal_damaged 1
# TYPE mooring_snapshot_age_seconds gauge
mooring_snapshot_age_seconds 40
# TYPE mooring_fault_stuck gauge
mooring_fault_stuck{namespace="shop",pod="orders-1",kind="freeze"} 1
`

// Scenarios is the library that ships with Mooring, in the namespace shop.
func Scenarios(t *testing.T) []client.Object {
	t.Helper()
	paths, err := filepath.Glob(DeployDir + "scenarios/*.yaml")
	require.NoError(t, err)
	var all []client.Object
	for _, path := range paths {
		if filepath.Base(path) == "kustomization.yaml" {
			continue
		}
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		x := &v1alpha1.ChaosTemplate{}
		require.NoError(t, yaml.UnmarshalStrict(text, x))
		x.Namespace = "shop"
		all = append(all, x)
	}
	return all
}

// TempFile writes text to a temporary file and returns its path.
func TempFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "x.yaml")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// SuspendedExperiment is a suspended ChaosExperiment as YAML.
const SuspendedExperiment = `apiVersion: mooring.dev/v1alpha1
kind: ChaosExperiment
metadata: {name: f, namespace: bank}
spec: {target: {policy: orders}, fault: {freeze: {}}, duration: 5s, suspend: true, startingDeadline: 1h}
`
