package adopt

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func ownedBy(p Pod, kind, name string) Pod {
	p.OwnerReferences = nil
	if kind != "" {
		p.OwnerReferences = []metav1.OwnerReference{{Kind: kind, Name: name}}
	}
	return p
}

func TestPoliciesForUnknownWorkloads(t *testing.T) {
	const pg = state.PostgreSQL
	const perPod = ",controller-revision-hash=a1,apps.kubernetes.io/pod-index=0,statefulset.kubernetes.io/pod-name="
	for name, c := range map[string]struct {
		pods []Pod
		// want has the name, the selector and the role label of each policy.
		want []string
	}{
		"StatefulSet with one pod": {
			[]Pod{pod(t, "orders-0", "app=pg,helm.sh/chart=pg-1.2,@version=15,topology.kubernetes.io/zone=a"+perPod+"orders-0", pg)},
			[]string{"orders app=pg"},
		},
		"a replica whose server has not started": {
			[]Pod{pod(t, "orders-0", "app=pg,role=master", pg), pod(t, "orders-1", "app=pg,role=slave")},
			[]string{"orders app=pg role"},
		},
		"Deployment during a rollout": {
			[]Pod{
				ownedBy(pod(t, "wiki-a1-x", "db=wiki,pod-template-hash=a1", state.MySQL), "ReplicaSet", "wiki-a1"),
				ownedBy(pod(t, "wiki-b2-y", "db=wiki,pod-template-hash=b2"), "ReplicaSet", "wiki-b2"),
			},
			[]string{"wiki db=wiki"},
		},
		"one StatefulSet for each role": {
			[]Pod{pod(t, "rw-0", "app=bank,db-role=primary", pg), pod(t, "ro-0", "app=bank,db-role=standby", pg)},
			[]string{"bank app=bank db-role"},
		},
		"two databases of one application": {
			[]Pod{pod(t, "a-0", "app=pg,db=a", pg), pod(t, "b-0", "app=pg,db=b", pg)},
			[]string{"a app=pg,db=a", "b app=pg,db=b"},
		},
		"pods without an owner": {
			[]Pod{ownedBy(pod(t, "n-0", "app=orders,name=n-0", pg), "", ""), ownedBy(pod(t, "n-1", "app=orders,name=n-1", pg), "", "")},
			[]string{"orders app=orders"},
		},
		"kubectl run": {
			[]Pod{ownedBy(pod(t, "try-it", "run=try-it", state.Redis), "", "")},
			[]string{"try-it run=try-it"},
		},
		"a client with the same labels": {
			[]Pod{pod(t, "db-0", "app=shop"+perPod+"db-0", pg), ownedBy(pod(t, "web-x", "app=shop"), "ReplicaSet", "web")},
			[]string{"db app=shop,statefulset.kubernetes.io/pod-name"},
		},
		"a job with one more label": {
			[]Pod{ownedBy(pod(t, "db-0", "app=shop", pg), "", ""), ownedBy(pod(t, "dump-x", "app=shop,job-name=dump"), "Job", "dump")},
			[]string{"shop app=shop,!job-name"},
		},
		"two primaries": {
			[]Pod{pod(t, "db-0", "app=shop,role=primary", pg), pod(t, "db-1", "app=shop,role=primary", pg)},
			[]string{"db app=shop"},
		},
	} {
		var got []string
		var policies []*v1alpha1.DatabasePolicy
		for _, p := range Propose(c.pods, nil, Options{}) {
			require.NotNil(t, p.Policy, "%s: %v", name, p.Notes)
			words := []string{p.Name, metav1.FormatLabelSelector(&p.Policy.Spec.Selector)}
			if role := p.Policy.Spec.Role; role != nil {
				words = append(words, role.Label)
			}
			got = append(got, strings.Join(words, " "))
			policies = append(policies, p.Policy)
		}
		require.Equal(t, c.want, got, name)

		for _, again := range Propose(c.pods, policies, Options{}) {
			require.True(t, again.Covered, name)
		}
	}
}

func TestAnUnknownWorkloadThatNoSelectorSeparatesIsSkipped(t *testing.T) {
	all := Propose([]Pod{pod(t, "db-0", "app=shop", state.MySQL), pod(t, "web-0", "app=shop")}, nil, Options{})
	require.Len(t, all, 1)
	require.Nil(t, all[0].Policy)
	require.Contains(t, all[0].Notes[0], `also select pod "web-0"`)
}
