package operators

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const crunchyPrefix = "postgres-operator.crunchydata.com/"

// Gateway describes the poolers or routers that an operator runs in pods of their own.
type Gateway struct {
	Server
	// shared are the labels whose values a gateway has in common with the servers behind it.
	shared []string
}

var gateways = []Gateway{
	{Server{state.VTGate, Labels{"planetscale.com/component": "vtgate"}}, []string{"planetscale.com/cluster"}},
	{Server{state.PgBouncer, Labels{"cnpg.io/podRole": "pooler"}}, []string{"cnpg.io/cluster"}},
	{Server{state.PgBouncer, Labels{"application": "db-connection-pooler"}}, []string{"cluster-name"}},
	{Server{state.PgBouncer, Labels{crunchyPrefix + "role": "pgbouncer"}}, []string{crunchyPrefix + "cluster"}},
	{Server{state.ProxySQL, Labels{name: "percona-xtradb-cluster", component: "proxysql"}}, []string{name, instance}},
	{Server{state.Mongos, Labels{component: "mongos"}}, []string{name, instance}},
}

// GatewayByLabels returns the gateway that a pod runs. Its Engine is empty if the labels name none.
func GatewayByLabels(labels map[string]string) Gateway {
	for _, g := range gateways {
		if g.Labels.Match(labels) {
			return g
		}
	}
	return Gateway{}
}

// Shared returns the labels that the servers behind a gateway have, given its own.
func (g Gateway) Shared(own map[string]string) map[string]string {
	if g.Engine == "" {
		return nil
	}

	shared := map[string]string{}
	for _, key := range g.shared {
		shared[key] = own[key]
	}
	return shared
}

// Links reports whether the labels of the gateway's pod and of another pod name the same installation.
func (g Gateway) Links(own, other map[string]string) bool {
	differs := func(key string) bool { return own[key] == "" || own[key] != other[key] }
	return g.Engine != "" && !slices.ContainsFunc(g.shared, differs)
}
