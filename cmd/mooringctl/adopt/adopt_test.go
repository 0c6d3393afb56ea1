package adopt

import (
	"maps"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// expand spells out the labels that Kubernetes recommends.
var expand = strings.NewReplacer("@", "app.kubernetes.io/").Replace

// pod returns a ready pod of the StatefulSet that its name implies.
func pod(t *testing.T, name, set string, servers ...state.Engine) Pod {
	t.Helper()
	parsed, err := labels.ConvertSelectorToLabelsMap(expand(set))
	require.NoError(t, err)
	owner := metav1.OwnerReference{Kind: "StatefulSet", Name: name[:strings.LastIndex(name, "-")]}
	p := Pod{Scanned: len(servers) > 0, Pod: &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: name, Labels: parsed, OwnerReferences: []metav1.OwnerReference{owner}},
		Status:     corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}},
	}}
	for _, engine := range servers {
		p.Servers = append(p.Servers, Server{Engine: engine})
	}
	return p
}

const cnpg = "cnpg.io/cluster=orders,cnpg.io/podRole=instance,@name=postgresql,cnpg.io/instanceRole="

func TestPoliciesForOperatorPods(t *testing.T) {
	const mongo = "@name=percona-server-mongodb,@instance=orders,@replset=rs0,@component="
	for name, c := range map[string]struct {
		pods                         []string
		policy, engine, role, labels string
	}{
		"CloudNativePG with a pooler": {
			[]string{cnpg + "primary", cnpg + "replica", "cnpg.io/cluster=orders,cnpg.io/podRole=pooler,@name=postgresql"},
			"orders", "postgresql", "cnpg.io/instanceRole", "cnpg.io/cluster=orders,cnpg.io/podRole=instance",
		},
		"mariadb-operator before a pod has its role": {
			[]string{"@name=mariadb,@instance=orders", "@name=mariadb,@instance=orders,k8s.mariadb.com/role=replica"},
			"orders", "mariadb", "k8s.mariadb.com/role", "@instance=orders,@name=mariadb",
		},
		"Galera chart": {
			[]string{"@name=mariadb-galera,@instance=Ledger_1"},
			"ledger-1", "mariadb", "", "@instance=Ledger_1,@name=mariadb-galera",
		},
		"Redis with Sentinel pods": {
			[]string{"@name=redis,@instance=cache", "@name=redis,@instance=cache,@component=sentinel"},
			"cache", "redis", "", "@component notin (sentinel),@instance=cache,@name=redis",
		},
		"OpsTree's static role": {
			[]string{"cluster=orders,redis_setup_type=cluster,role=follower,redis-role=master"},
			"orders", "redis", "redis-role", "cluster=orders,redis_setup_type=cluster",
		},
		"Vitess' static role": {
			[]string{"planetscale.com/component=vttablet,planetscale.com/cluster=orders,planetscale.com/keyspace=shop," +
				"planetscale.com/shard=x-x,planetscale.com/tablet-type=replica"},
			"orders-shop-x-x", "mysql", "", "planetscale.com/cluster=orders,planetscale.com/component=vttablet," +
				"planetscale.com/keyspace=shop,planetscale.com/shard=x-x",
		},
		"MongoDB with an arbiter": {
			[]string{mongo + "mongod", mongo + "arbiter"}, "orders-rs0", "mongodb", "",
			"@component in (arbiter,cfg,hidden,mongod,nonVoting),@instance=orders,@name=percona-server-mongodb,@replset=rs0",
		},
		"one workload without a cluster label": {
			[]string{"@name=postgresql-ha,@component=postgresql"},
			"set", "postgresql", "", "@component=postgresql,!@instance,@name=postgresql-ha",
		},
	} {
		t.Run(name, func(t *testing.T) {
			var pods []Pod
			for i, set := range c.pods {
				pods = append(pods, pod(t, "set-"+string(rune('0'+i)), set))
			}

			all := Propose(pods, nil, Options{})
			require.Len(t, all, 1)
			require.NotNil(t, all[0].Policy, all[0].Notes)
			spec := all[0].Policy.Spec
			require.Equal(t, c.policy, all[0].Policy.Name)
			require.Equal(t, expand(c.labels), metav1.FormatLabelSelector(&spec.Selector))
			want := v1alpha1.DatabasePolicySpec{Selector: spec.Selector, Engine: v1alpha1.Engine(c.engine)}
			if c.role != "" {
				want.Role = &v1alpha1.RoleSource{Label: c.role}
			}
			require.Equal(t, want, spec, "no chaos, placement or probe")
		})
	}
}

func TestEveryOperatorGetsSeparatePoliciesForTwoClusters(t *testing.T) {
	for _, op := range operators.All() {
		for _, server := range op.Servers {
			var pods []Pod
			for _, name := range []string{"a", "b"} {
				p := pod(t, name+"-0", "", state.Redis)
				for _, key := range clusterLabels(op) {
					p.Labels[key] = name
				}
				for key, value := range maps.All(server.Labels) {
					p.Labels[key] = value
					if value == "" {
						p.Labels[key] = name
					}
				}
				pods = append(pods, p)
			}

			all := Propose(pods, nil, Options{ProbeSecret: "probe", TLSText: new(true)})
			require.Len(t, all, 2, op.Name)
			for i, p := range all {
				require.NotNil(t, p.Policy, "%s: %v", op.Name, p.Notes)
				require.True(t, selects(&p.Policy.Spec.Selector, pods[i].Pod), op.Name)
				require.False(t, selects(&p.Policy.Spec.Selector, pods[1-i].Pod), op.Name)
				require.Equal(t, op.TLS == operators.TLSRequired,
					p.Policy.Spec.Probe != nil && p.Policy.Spec.Probe.TLS == v1alpha1.ProbeTLSVerifyCA, op.Name)
			}
		}
	}
}

func existing(name string, selector map[string]string) *v1alpha1.DatabasePolicy {
	p := newPolicy("db", name, state.PostgreSQL, Options{})
	p.Spec.Selector.MatchLabels = selector
	return p
}

func TestSkippedClustersHaveAReason(t *testing.T) {
	orders := []Pod{pod(t, "orders-1", cnpg+"primary"), pod(t, "orders-2", cnpg+"replica")}
	type policies = []*v1alpha1.DatabasePolicy
	for reason, c := range map[string]struct {
		pods     []Pod
		existing policies
	}{
		"already covered by policy mine":  {orders, policies{existing("mine", map[string]string{"cnpg.io/cluster": "orders"})}},
		"extend the selector to orders-2": {orders, policies{existing("mine", map[string]string{"cnpg.io/instanceRole": "primary"})}},
		"already named":                   {orders, policies{existing("orders", nil), existing("orders-postgresql", nil)}},
		"its pods have no label":          {[]Pod{pod(t, "orders-0", "version=7", state.MongoDB)}, nil},
		"several owners":                  {[]Pod{pod(t, "a-0", "@name=redis"), pod(t, "b-0", "@name=redis")}, nil},
		`also select pod "orders-1"`:      {append([]Pod{pod(t, "a-0", "@name=postgresql")}, orders...), nil},
	} {
		p := Propose(c.pods, c.existing, Options{})[0]
		require.Nil(t, p.Policy, reason)
		require.Contains(t, p.Notes[0], reason)
		require.Equal(t, strings.HasPrefix(reason, "already covered"), p.Covered, reason)
	}
}

func TestAgentsDecideWhichComponentsAreServers(t *testing.T) {
	const release = "@name=redis,@instance=shop,@component="
	exporter := pod(t, "exporter-0", release+"metrics")
	exporter.Scanned = true
	all := Propose([]Pod{exporter, pod(t, "redis-0", release+"node", state.Redis)},
		[]*v1alpha1.DatabasePolicy{existing("shop", nil)}, Options{})
	require.Len(t, all, 1)
	require.Equal(t, "shop-redis", all[0].Policy.Name)
	require.False(t, selects(&all[0].Policy.Spec.Selector, exporter.Pod))
	require.Contains(t, strings.Join(all[0].Notes, "\n"), "roles are unknown")
}
