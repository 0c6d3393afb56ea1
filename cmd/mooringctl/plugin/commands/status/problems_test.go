package status_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/system"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// pages has the metrics of pods by NAME:PORT.
type pages map[string]string

func (p pages) Read(_ context.Context, namespace, pod, port, _ string) ([]byte, error) {
	if text, ok := p[pod+":"+port]; ok && namespace == "platform" {
		return []byte(text), nil
	}
	return nil, apierrors.NewServiceUnavailable("no route")
}

func gauge(series string, value int64) string {
	name, _, _ := strings.Cut(series, "{")
	return fmt.Sprintf("# TYPE %s gauge\n%s %d\n", name, series, value)
}

func certificate(prefix string, days int) string {
	return gauge(prefix+"_certificate_expiration_timestamp_seconds", time.Now().AddDate(0, 0, days).Unix())
}

const (
	leader = "leader:9752"
	agent  = "mooring-agent-n0:9750"
)

func crds(outdated int64) string {
	return gauge(`mooring_controller_crd_outdated{crd="nodepools"}`, outdated)
}

// installation returns a healthy installation in the namespace platform, whose agents run with --probe=off.
func installation(t *testing.T, hooks interceptor.Funcs, nodes int) (*plugintest.Cluster, pages) {
	controller := plugintest.AgentPod("n0", true)
	controller.Name = "leader"
	controller.Labels[system.NameLabel] = system.ControllerName
	lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Name: system.ControllerName}}
	lease.Spec.HolderIdentity = &controller.Name
	named := metav1.ObjectMeta{Name: system.AgentName, Labels: map[string]string{system.NameLabel: system.AgentName}}
	objects := []client.Object{controller, lease,
		&appsv1.DaemonSet{ObjectMeta: named, Status: appsv1.DaemonSetStatus{DesiredNumberScheduled: int32(nodes)}}}
	metrics := pages{leader: certificate("mooring_controller", 31) + crds(0)}
	for i := range nodes {
		pod := plugintest.AgentPod(fmt.Sprint("n", i), true)
		objects = append(objects, pod)
		metrics[pod.Name+":9750"] = certificate("mooring", 31) + gauge(`db_probe_mode{mode="off"}`, 1) +
			gauge(`mooring_collector_success{collector="statements"}`, 0) + gauge(`mooring_capability{name="statements"}`, 0) +
			gauge(`mooring_capability_info{name="statements",detail="switched off by --probe=off"}`, 1)
	}

	for _, o := range objects {
		o.SetNamespace("platform")
	}

	binding := &rbacv1.ClusterRoleBinding{ObjectMeta: named, Subjects: []rbacv1.Subject{{Namespace: "platform"}}}
	c := plugintest.NewCluster(t, hooks, append(objects, binding)...)
	c.Pods = metrics
	return c, metrics
}

func run(t *testing.T, c *plugintest.Cluster, line string, status int) string {
	t.Helper()
	out, warnings, err := c.Run(t.Context(), strings.Fields(line)...)
	require.Equal(t, status, plugintest.ExitStatus(err), "%s%s%v", out, warnings, err)
	return fmt.Sprint(out, warnings, err)
}

func TestTheNamespaceIsDetected(t *testing.T) {
	viewer := interceptor.Funcs{
		Get: func(ctx context.Context, w client.WithWatch, key client.ObjectKey, o client.Object, _ ...client.GetOption) error {
			if _, ok := o.(*rbacv1.ClusterRoleBinding); ok {
				return plugintest.Forbidden(rbacv1.GroupName, "clusterrolebindings", "get")
			}
			return w.Get(ctx, key, o)
		},
	}
	for _, user := range []interceptor.Funcs{{}, viewer} {
		c, _ := installation(t, user, 1)
		require.Contains(t, run(t, c, "status --fail-on-problems", 0), "1 of 1 ready")
		run(t, c, "doctor n0 --fail-on-problems", 0)
		require.Contains(t, run(t, c, "uninstall -n mooring-system", 2), "-n selects")
		out := run(t, c, "status --fail-on-problems --system-namespace mooring-system", 1)
		require.Contains(t, out, `does not run in namespace "mooring-system"`)
		require.NotContains(t, out, "0 of 0")
	}
}

func TestStatusReportsProblemsOfReadyPods(t *testing.T) {
	valid := certificate("mooring_controller", 31)
	for want, page := range map[string][2]string{
		"the agents' certificate expires on":      {agent, certificate("mooring", 29)},
		"the agents' certificate is missing":      {agent, ""},
		"the controller's certificate expired on": {leader, certificate("mooring_controller", -1) + crds(0)},
		"new fields are lost: nodepools":          {leader, valid + crds(1)},
		"users are not recorded":                  {leader, valid + crds(0) + gauge("mooring_controller_users_recorded", 0)},
		"cannot check the CRDs":                   {leader, valid},
		"cannot check the agents' certificate":    {agent, "<html>"},
		"state disk is full, read-only or stalled on these nodes, so no change can start there: n0": {
			leader, valid + crds(0) + gauge(`mooring_controller_state_disk_failing{node="n0"}`, 1),
		},
		"2 of the nodes (AgentCertificate)": {
			leader, valid + crds(0) + gauge(`mooring_controller_agents{state="AgentCertificate"}`, 2),
		},
	} {
		c, metrics := installation(t, interceptor.Funcs{}, 1)
		metrics[page[0]] = page[1]
		require.Contains(t, run(t, c, "status", 0), want)
		run(t, c, "status --fail-on-problems", 1)
	}
}

func TestAgentsWithoutAControllerAreHealthy(t *testing.T) {
	pod := plugintest.AgentPod("n0", true)
	pod.Spec.Containers[0].Args = []string{"--kubernetes"}
	require.NotContains(t, run(t, plugintest.NewCluster(t, interceptor.Funcs{}, pod), "status --fail-on-problems", 0), "controller")
}

func TestDoctorSummarizesAllNodes(t *testing.T) {
	c, metrics := installation(t, interceptor.Funcs{}, 20)
	require.Contains(t, run(t, c, "doctor --fail-on-problems", 0), "no problems found on 20 of 20 nodes")

	delete(metrics, agent)
	for i := range 5 {
		metrics[fmt.Sprintf("mooring-agent-n%d:9750", i+1)] = gauge(`mooring_capability{name="pin"}`, 0)
	}
	require.Regexp(t, `(?s)\nn0 +agent .*not checked\nn1, n2, n3 and 2 more +pin .*on 6 of 20 nodes`, run(t, c, "doctor", 0))
	run(t, c, "doctor --fail-on-problems", 1)
	run(t, c, "doctor n1 --fail-on-problems", 1)

	clear(metrics)
	require.Contains(t, run(t, c, "doctor", 1), "none of the first 16 agents responded")
}

func TestStatusReportsFourEyesWithoutRecordedUsers(t *testing.T) {
	c, metrics := installation(t, interceptor.Funcs{}, 1)
	policy := &v1alpha1.DatabasePolicy{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "orders"}}
	policy.Spec.Chaos.FourEyes = true
	require.NoError(t, c.WithWatch.Create(t.Context(), policy))
	require.Contains(t, run(t, c, "status -A", 0), "install --record-users")
	metrics[leader] += gauge("mooring_controller_users_recorded", 1)
	require.NotContains(t, run(t, c, "status -A", 0), "not recorded")
}
