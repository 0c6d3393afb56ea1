package policy

import (
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestAGatewayHidesWhatItsDatabasesHide(t *testing.T) {
	pod := func(app, vitess, component string) *corev1.Pod {
		return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: app, Labels: map[string]string{
			"app": app, "planetscale.com/cluster": vitess, "planetscale.com/component": component,
			"planetscale.com/keyspace": app, "planetscale.com/shard": "x-x",
		}}}
	}
	policy := func(app string, engine v1alpha1.Engine, database string, s *v1alpha1.StatementsSpec) v1alpha1.DatabasePolicy {
		return v1alpha1.DatabasePolicy{ObjectMeta: metav1.ObjectMeta{Name: app}, Spec: v1alpha1.DatabasePolicySpec{
			Selector: metav1.LabelSelector{MatchLabels: map[string]string{"app": app}},
			Engine:   engine, Database: database, Statements: s,
		}}
	}
	noText := &v1alpha1.StatementsSpec{Text: v1alpha1.TextOff}
	noDigests := &v1alpha1.StatementsSpec{Digests: new(false)}
	noTLS := &v1alpha1.StatementsSpec{TLSText: new(false)}
	open := func(app string) v1alpha1.DatabasePolicy { return policy(app, "mysql", "", &v1alpha1.StatementsSpec{}) }
	secret := func(app string) v1alpha1.DatabasePolicy { return policy(app, "mysql", "", noText) }
	proxyOf := func(database string) v1alpha1.DatabasePolicy { return policy("proxy", "mysql-gateway", database, nil) }
	vtgate := pod("vtgate", "cards", "vtgate")
	proxy := pod("proxy", "", "")
	pods := []*corev1.Pod{
		vtgate, pod("shop", "cards", "vttablet"), pod("pins", "cards", "vttablet"), pod("loans", "other", "vttablet"),
		proxy, pod("a", "", ""), pod("b", "", ""),
	}
	type policies = []v1alpha1.DatabasePolicy
	for name, c := range map[string]struct {
		gateway            *corev1.Pod
		policies           policies
		noText, digestsOff bool
	}{
		"linked by labels":           {vtgate, policies{open("shop"), secret("loans")}, false, false},
		"one keyspace hides texts":   {vtgate, policies{open("shop"), secret("pins")}, true, false},
		"its database has no policy": {vtgate, policies{open("loans")}, true, false},
		"TLS is not to be read":      {vtgate, policies{policy("shop", "mysql", "", noTLS)}, true, false},
		"a policy has no pods":       {vtgate, policies{open("shop"), secret("recreated")}, true, false},
		"linked by name":             {proxy, policies{proxyOf("a"), open("a"), secret("b")}, false, false},
		"linked to a keyspace":       {proxy, policies{proxyOf("cards-shop"), open("shop"), secret("pins")}, false, false},
		"one shard has no digests":   {proxy, policies{proxyOf("a"), open("a"), policy("b", "mysql", "a", noDigests)}, true, true},
		"a misspelled database":      {proxy, policies{proxyOf("aa"), open("a")}, true, false},
		"not linked":                 {proxy, policies{proxyOf(""), open("a"), secret("b")}, true, false},
		"another protocol":           {proxy, policies{proxyOf(""), policy("b", "redis", "", noText)}, false, false},
	} {
		got := namespaceView{c.policies, pods}.textsOf(c.gateway)
		assert.Equal(t, []bool{c.noText, c.digestsOff}, []bool{got.GetNoText(), got.GetDigestsOff()}, name)
	}
}

func TestWitnessesUseTheClientPortOfAGateway(t *testing.T) {
	in := &agentpb.Instance{Ports: []uint32{15001, 15306}}
	for _, spec := range []v1alpha1.DatabasePolicySpec{
		{Engine: "vtgate"}, {Engine: "mysql-gateway", Gateway: &v1alpha1.GatewaySpec{Port: 15306}},
	} {
		assert.Equal(t, []uint32{15306}, clientPorts(&v1alpha1.DatabasePolicy{Spec: spec}, in), spec.Engine)
	}
}
