package monitoring

import (
	"fmt"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// A statement passes a gateway and a data node, so a total must select one of the layers.
var (
	atGateways  = fmt.Sprintf("db_system_name=~%q", gatewayEngines())
	atDataNodes = fmt.Sprintf("db_system_name!~%q", gatewayEngines())
)

func gatewayEngines() string {
	var names []string
	for _, f := range state.Engines() {
		if f.Engine.Gateway() {
			names = append(names, string(f.Engine))
		}
	}
	return strings.Join(names, "|")
}

// gatewayRow compares a cluster's data nodes with each other and with the gateways of its namespace.
func gatewayRow() Row {
	const about = "Shows all gateways of the cluster's namespace. kubectl mooring diagnose shows which are connected to it."
	nearby := func(expr string) string {
		return fmt.Sprintf(`(%s) and on (namespace) %s{cluster=~"$cluster"}`, expr, clusterInfo)
	}
	named := func(name, expr string) string {
		return fmt.Sprintf(`label_replace(%s, "layer", %q, "", "")`, expr, name)
	}
	seconds := func(layer string) string { return sumRate(operations, and(layer, statementsOnly), bySystem, window) }
	calls := func(layer string) string { return countRate(operations, and(layer, statementsOnly), bySystem, window) }
	byNode := members(share(seconds(atDataNodes), calls(atDataNodes)))
	means := either(
		named("gateway", nearby(share(seconds(atGateways), calls(atGateways)))),
		named("data nodes", share(sum(members(seconds(atDataNodes))), sum(members(calls(atDataNodes))))))
	pools := either(
		named("running at data nodes", sum(members(load5m+braces(atDataNodes)))), either(
			named("connections of", nearby("sum by ("+byInstance+") (db_gateway_backend_connections)")),
			named("waiting at", nearby("db_gateway_waiting_clients"))))
	return Row{"Gateways and data nodes", []Panel{
		lines("Mean duration by layer", "s", 12, q(means, "{{layer}} {{instance}}")).about(about),
		lines("Connection pools", "short", 12, q(pools, "{{layer}} {{instance}}")).about(about),
		lines("Mean duration by data node", "s", 12, q(byNode, "{{instance}}")).linked(toInstance()),
		table("Slowest shards", 12, column(top(3, tableLabels(byNode)), "Mean", "s")).linked(toInstance()).
			about("The data nodes with the highest mean duration. They may run different statements."),
	}}
}
