package integration

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// Labels that all pods of an operator's cluster have.
const (
	cnpgLabels      = "cnpg.io/podRole=instance"
	oracleLabels    = "component=mysqld,mysql.oracle.com/cluster=orders"
	perconaLabels   = "app.kubernetes.io/name=mysql,app.kubernetes.io/part-of=percona-server"
	redisLabels     = "redis_setup_type=cluster,cluster=orders"
	oceanBaseLabels = "ref-obcluster=orders,ref-observer=x"
	vitessLabels    = "planetscale.com/component=vttablet,planetscale.com/tablet-type=replica"
	galeraLabels    = "app.kubernetes.io/name=mariadb"
)

// operated returns a world with one pod, on its own node, for each entry of perPod. An empty roleLabel leaves
// spec.role unset.
func operated(t *testing.T, engine v1alpha1.Engine, roleLabel, common string, perPod ...string) *world {
	w := newWorld(t)
	policyWith(func(p *v1alpha1.DatabasePolicy) {
		p.Spec.Engine = engine
		p.Spec.ClusterLabel = ""
		p.Spec.Role = nil
		if roleLabel != "" {
			p.Spec.Role = &v1alpha1.RoleSource{
				Label: roleLabel, PrimaryValues: []string{"primary", "master", "leader"},
				ReplicaValues: []string{"replica", "secondary", "slave", "follower"},
			}
		}
	})(w)
	for i, own := range perPod {
		if i >= 3 {
			pod := fixture.Pod(i)
			require.NoError(t, w.kube.Create(t.Context(), pod))
			w.agents.nodes[pod.Spec.NodeName] = &fakeNode{session: 1, reply: &agentpb.StatusReply{
				ProtocolVersion: 2, NodeName: pod.Spec.NodeName, Capabilities: w.agents.nodes["n0"].reply.Capabilities,
				Instances: []*agentpb.Instance{{Id: "db/" + pod.Name + "/server", PodUid: string(pod.UID), Policy: "db/pg"}},
			}}
		}

		pod := w.pod(i)
		pod.Labels = map[string]string{"app": "pg"}
		pod.Status = fixture.Pod(i).Status
		for _, text := range []string{common, own} {
			set, err := labels.ConvertSelectorToLabelsMap(text)
			require.NoError(t, err)
			maps.Copy(pod.Labels, set)
		}
		w.update(pod)
	}
	return w
}

func withLabel(key string, values ...string) (perPod []string) {
	for _, value := range values {
		perPod = append(perPod, key+"="+value)
	}
	return perPod
}

// planFor makes a dry run of a fault on the pods with these numbers, and returns its TargetsResolved condition.
func (w *world) planFor(role v1alpha1.Role, pods ...int) *metav1.Condition {
	w.Helper()
	e := w.experiment(dryRun, func(e *v1alpha1.ChaosExperiment) {
		e.Spec.Target.Role = role
		e.Spec.Target.Count = new(intstr.FromInt(max(1, len(pods))))
		for _, i := range pods {
			e.Spec.Target.Pods = append(e.Spec.Target.Pods, fmt.Sprintf("pg-%d", i))
		}
	})
	w.chaos("lag")
	c := meta.FindStatusCondition(w.lag().Status.Conditions, v1alpha1.TargetsResolved)
	require.NoError(w, w.kube.Delete(w.Context(), e))
	return c
}

func (w *world) requirePlan(c *metav1.Condition, reason string, says ...string) {
	w.Helper()
	require.Equal(w, reason, c.Reason, c.Message)
	for _, text := range says {
		require.Contains(w, c.Message, text)
	}
}

// reconciledPolicy sends the policy to the agents and returns its status.
func (w *world) reconciledPolicy() v1alpha1.DatabasePolicyStatus {
	w.Helper()
	for node, n := range w.agents.nodes {
		wanted, err := w.r.Syncer.Declarations(w.Context(), node)
		require.NoError(w, err)
		n.reply.PolicyDigest = wanted.GetDigest()
	}
	_, err := w.r.reconcile(w.Context(), key{kindPolicy, "db", "pg"})
	require.NoError(w, err)
	return w.policyObject().Status
}

func rolesIn(st v1alpha1.DatabasePolicyStatus) (roles []string) {
	for _, row := range st.Instances {
		roles = append(roles, row.Role)
	}
	return roles
}

func TestQuorumCountsVotersAndFailureDomains(t *testing.T) {
	const readReplica = "mysql.oracle.com/instance-type=read-replica"
	shards := []string{"master", "master", "master", "slave", "slave", "slave"}
	for name, c := range map[string]struct {
		engine             v1alpha1.Engine
		roleLabel, common  string
		perPod             []string
		admitted, rejected []int
		says               string
	}{
		"Redis Cluster": {"redis", "redis-role", redisLabels, withLabel("redis-role", shards...),
			[]int{0}, []int{0, 1}, "sharded cluster"},
		"several primaries of an unknown operator": {"redis", "role", "", withLabel("role", shards...),
			[]int{0}, []int{0, 3}, "multi-primary cluster"},
		"TiKV": {"tikv", "", "", make([]string, 5), []int{4}, []int{0, 1}, "has 5 instances and at most 1"},
		"OceanBase": {"oceanbase", "", oceanBaseLabels, withLabel("ref-obzone", "a", "a", "b", "b", "c", "c"),
			[]int{0, 1}, []int{1, 2}, "has 3 zones and at most 1"},
		"InnoDB Cluster": {"mysql", "", oracleLabels, []string{"", "", "", readReplica, readReplica},
			[]int{0, 3}, []int{0, 1}, "has 3 voting instances and at most 1"},
		"two clusters without clusterLabel": {"postgresql", "", cnpgLabels, withLabel("cnpg.io/cluster", "a", "a", "a", "b", "b", "b"),
			[]int{0, 3}, []int{0, 1}, `cluster "a" has 3 instances`},
		"plain pods": {"postgresql", "", "", make([]string, 5), []int{0, 1}, []int{0, 1, 2}, "less than half"},
	} {
		t.Run(name, func(t *testing.T) {
			w := operated(t, c.engine, c.roleLabel, c.common, c.perPod...)
			w.requirePlan(w.planFor("", c.admitted...), "DryRun")
			w.requirePlan(w.planFor("", c.rejected...), "TooManyAffected", c.says)
			policyWith(func(p *v1alpha1.DatabasePolicy) { p.Spec.Chaos.MaxAffected = new(intstr.FromInt(3)) })(w)
			w.requirePlan(w.planFor("", c.rejected...), "DryRun")
		})
	}
}

func TestAnUnreadyServerUsesUpItsZone(t *testing.T) {
	w := operated(t, "oceanbase", "", oceanBaseLabels, withLabel("ref-obzone", "a", "a", "b", "b", "c", "c")...)
	pod := w.pod(0)
	pod.Status.Conditions = nil
	w.update(pod)
	w.requirePlan(w.planFor("", 1), "DryRun")
	w.requirePlan(w.planFor("", 2), "TooManyAffected", "1 not ready (pg-0)")
}

func TestPoolersAreNotInstances(t *testing.T) {
	const pooler = "cnpg.io/podRole=pooler"
	w := operated(t, "postgresql", "", cnpgLabels+",cnpg.io/cluster=orders", "", "", "", pooler, pooler)
	require.EqualValues(t, 3, w.reconciledPolicy().Matched)
	require.False(t, inventory.Matches(w.policyObject(), w.pod(3)))
	w.requirePlan(w.planFor("", 0, 1), "TooManyAffected", "has 3 instances")
}

func TestRolesFollowTheOperator(t *testing.T) {
	const (
		oracleRole  = "mysql.oracle.com/cluster-role"
		perconaRole = "mysql.percona.com/primary"
	)
	upperCase := withLabel(oracleRole, "PRIMARY", "SECONDARY", "SECONDARY")
	failedOver := []string{"role=follower,redis-role=master", "role=leader,redis-role=slave", "role=follower,redis-role=slave"}
	for name, c := range map[string]struct {
		roleLabel, common string
		perPod            []string
		reason            string
	}{
		"upper case":          {oracleRole, oracleLabels, upperCase, "PrimaryKnown"},
		"without spec.role":   {"", oracleLabels, upperCase, "PrimaryKnown"},
		"only on the primary": {perconaRole, perconaLabels, []string{perconaRole + "=true", "", ""}, "PrimaryKnown"},
		"static label":        {"role", redisLabels, failedOver, inventory.ReasonStaticLabel},
	} {
		t.Run(name, func(t *testing.T) {
			w := operated(t, "mysql", c.roleLabel, c.common, c.perPod...)
			st := w.reconciledPolicy()
			require.Equal(t, []string{"primary", "replica", "replica"}, rolesIn(st))
			requireCondition(t, st.Conditions, v1alpha1.PolicyPrimaryKnown, metav1.ConditionTrue, c.reason)
			w.requirePlan(w.planFor(v1alpha1.Replica, 1), "DryRun")
			w.requirePlan(w.planFor(v1alpha1.Replica, 0), "PodMissing")
			k := newKubelets(w)
			w.newResize()
			require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
			require.Equal(t, []string{"pg-1", "pg-2", "pg-0"}, slices.Compact(k.order))
		})
	}
}

func TestRolesAreNotGuessedWithoutAPrimary(t *testing.T) {
	for name, c := range map[string]struct {
		roleLabel, common, says string
		applied                 string
	}{
		"static label": {
			"planetscale.com/tablet-type", vitessLabels, "does not update it after a failover", inventory.ReasonRoleUnknown,
		},
		"only replicas":        {"role", "role=replica", `no pod has label "role"`, "Applied"},
		"unknown values":       {"role", "role=rw", `no pod has label "role"`, inventory.ReasonRoleUnknown},
		"primary label absent": {"mysql.percona.com/primary", perconaLabels, `["true"]`, inventory.ReasonRoleUnknown},
	} {
		t.Run(name, func(t *testing.T) {
			w := operated(t, "mysql", c.roleLabel, c.common, "", "", "")
			st := w.reconciledPolicy()
			requireCondition(t, st.Conditions, v1alpha1.PolicyPrimaryKnown, metav1.ConditionFalse, "NoPrimary", c.says)
			require.Equal(t, c.applied, meta.FindStatusCondition(st.Conditions, v1alpha1.PolicyApplied).Reason)
			w.requirePlan(w.planFor(v1alpha1.Replica), inventory.ReasonRoleUnknown, c.says)
			w.requirePlan(w.planFor("", 1), "DryRun")

			k := newKubelets(w)
			for _, change := range []func(*v1alpha1.InstanceResize){
				func(z *v1alpha1.InstanceResize) { z.Spec.Approval = v1alpha1.ApprovalPrimary },
				func(z *v1alpha1.InstanceResize) { z.Spec.Target.Role = v1alpha1.Replica },
			} {
				w.newResize(change)
				w.after(lifecycle.StartGrace + time.Second)
				w.resizeTurn("grow")
				z := w.resized("grow")
				requireCondition(t, z.Status.Conditions, v1alpha1.ResizeAccepted, metav1.ConditionFalse,
					inventory.ReasonRoleUnknown, c.says)
				require.NoError(t, w.kube.Delete(t.Context(), z))
			}
			require.Empty(t, k.order)
		})
	}
}

func TestApprovalPrimaryPausesDuringAFailover(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	w.newResize(func(z *v1alpha1.InstanceResize) { z.Spec.Approval = v1alpha1.ApprovalPrimary })
	w.resizeTurn("grow")
	pod := w.pod(0)
	pod.Labels["role"] = "replica"
	w.update(pod)
	z := w.turnsOf("grow")
	require.Equal(t, []string{"pg-1"}, k.order)
	require.Contains(t, meta.FindStatusCondition(z.Status.Conditions, v1alpha1.ResizeComplete).Message, "no recognizable primary")
}

func TestApprovalPrimaryWithoutRolesAsksForEveryInstance(t *testing.T) {
	w := operated(t, "postgresql", "", "", "", "", "")
	requireCondition(t, w.reconciledPolicy().Conditions, v1alpha1.PolicyPrimaryKnown, metav1.ConditionFalse, "NoPrimary")
	k := newKubelets(w)
	w.newResize(func(z *v1alpha1.InstanceResize) { z.Spec.Approval = v1alpha1.ApprovalPrimary })
	requireCondition(t, w.turnsOf("grow").Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, reasonApproval,
		"role is unknown")
	require.Empty(t, k.order)
}

func galeraWorld(t *testing.T, roles ...string) *world {
	w := operated(t, "mariadb", "k8s.mariadb.com/role", galeraLabels, withLabel("k8s.mariadb.com/role", roles...)...)
	policyWith(func(p *v1alpha1.DatabasePolicy) {
		p.Spec.Probe = &v1alpha1.ActiveProbe{SecretRef: &v1alpha1.SecretReference{Name: "mooring"}}
	})(w)
	for i := range roles {
		w.says(i, "primary")
		w.agents.nodes[fmt.Sprintf("n%d", i)].reply.Instances[0].Active.MultiPrimary = true
	}
	return w
}

func TestGalera(t *testing.T) {
	for name, reportsGalera := range map[string]bool{"a node that is down can be resized": true, "also with older agents": false} {
		t.Run(name, func(t *testing.T) {
			w := galeraWorld(t, "primary", "replica", "replica")
			for _, n := range w.agents.nodes {
				n.reply.Instances[0].Active.MultiPrimary = reportsGalera
			}
			w.says(1, "")
			k := newKubelets(w)
			w.newResize(func(z *v1alpha1.InstanceResize) { z.Spec.Target.Pods = []string{"pg-1"} })
			require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
			require.Equal(t, []string{"pg-1"}, k.order)
		})
	}

	t.Run("a node outside the primary component is lost", func(t *testing.T) {
		w := galeraWorld(t, "primary", "replica", "replica")
		a := w.agents.nodes["n2"].reply.Instances[0].Active
		a.Role = ""
		a.Replicating = new(false)
		w.requirePlan(w.planFor("", 1), "TooManyAffected", "1 not synchronized with the cluster (pg-2)")
	})
	t.Run("one node at a time", func(t *testing.T) {
		w := galeraWorld(t, "primary", "replica", "replica", "replica", "replica")
		w.requirePlan(w.planFor(v1alpha1.Replica, 1), "DryRun")
		w.requirePlan(w.planFor(v1alpha1.Replica, 1, 2), "TooManyAffected", "multi-primary")
	})
}

func TestPlanWarnsAboutPodDisruptionBudgets(t *testing.T) {
	w := newWorld(t)
	for role, allowed := range map[string]int32{"primary": 0, "replica": 1} {
		budget := &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: role}}
		budget.Spec.Selector = &metav1.LabelSelector{MatchLabels: map[string]string{"role": role}}
		require.NoError(t, w.kube.Create(t.Context(), budget))
		budget.Status = policyv1.PodDisruptionBudgetStatus{DisruptionsAllowed: allowed, ObservedGeneration: budget.Generation}
		require.NoError(t, w.kube.Status().Update(t.Context(), budget))
	}
	w.requirePlan(w.planFor(v1alpha1.Primary), "DryRun", `warning: the fault violates PodDisruptionBudget "db/primary" if it makes pg-0`)
	require.NotContains(t, w.planFor(v1alpha1.Replica).Message, "warning")

	// Before Kubernetes 1.21, there is only policy/v1beta1, in which an empty selector matches nothing.
	w.hooks.List = func(ctx context.Context, c client.WithWatch, l client.ObjectList, opts ...client.ListOption) error {
		switch l := l.(type) {
		case *policyv1.PodDisruptionBudgetList:
			return &meta.NoKindMatchError{}
		case *unstructured.UnstructuredList:
			require.Equal(t, "policy/v1beta1", l.GetAPIVersion())
			return l.UnmarshalJSON([]byte(`{"kind": "PodDisruptionBudgetList", "apiVersion": "policy/v1beta1", "items": [
				{"metadata": {"namespace": "db", "name": "old"}, "spec": {"selector": {"matchLabels": {"role": "primary"}}}},
				{"metadata": {"namespace": "db", "name": "empty"}, "spec": {"selector": {}}}]}`))
		}
		return c.List(ctx, l, opts...)
	}
	w.requirePlan(w.planFor(v1alpha1.Primary), "DryRun", `warning: the fault violates PodDisruptionBudget "db/old"`)
	require.NotContains(t, w.planFor(v1alpha1.Replica).Message, "warning")

	w.hooks.List = func(ctx context.Context, c client.WithWatch, l client.ObjectList, opts ...client.ListOption) error {
		if _, ok := l.(*policyv1.PodDisruptionBudgetList); ok {
			return apierrors.NewForbidden(policyv1.Resource("poddisruptionbudgets"), "", errors.New("no permission"))
		}
		return c.List(ctx, l, opts...)
	}
	w.experiment()
	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase)
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionTrue, "Resolved", "is unknown: grant")
}
