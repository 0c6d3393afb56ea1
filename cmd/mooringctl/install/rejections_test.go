package install

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/yaml"
)

func TestDiffListsWhatTheUpgradeRejects(t *testing.T) {
	const target = "target: {policy: orders}, duration: 30s"
	objects := fake.NewClientBuilder()
	add := func(version, kind, name, body string) {
		o := &object{}
		require.NoError(t, yaml.Unmarshal([]byte("{apiVersion: "+version+", kind: "+kind+
			", metadata: {namespace: shop, name: "+name+", labels: {app: orders}}, "+body+"}"), o))
		objects.WithObjects(o)
	}
	add("v1", "Pod", "orders-0", "spec: {volumes: [{name: data, emptyDir: {}}, {name: tls, secret: {}}]}")
	add(mooringAPI, "DatabasePolicy", "orders",
		"spec: {engine: postgresql, selector: {matchLabels: {app: orders}}, probe: {secretRef: {name: login}}}")
	add(mooringAPI, "DatabasePolicy", "carts", "spec: {engine: mariadb, selector: {matchLabels: {app: carts}}}")
	add(mooringAPI, "ChaosExperiment", "waits", "spec: {"+target+", suspend: true, fault: {diskFull: {}}}")
	add(mooringAPI, "ChaosExperiment", "done", "spec: {"+target+", fault: {diskFull: {}}}, status: {phase: Recovered}")
	add(mooringAPI, "ChaosExperiment", "accepted", "spec: {"+target+", fault: {podKill: {accept: Damage}}}")
	add(mooringAPI, "ChaosExperiment", "verified", "spec: {"+target+", fault: {containerKill: {}}}")
	add(mooringAPI, "ChaosSchedule", "nightly", "spec: {experiment: {"+target+", fault: {podKill: {}}}}")
	add(mooringAPI, "ChaosTemplate", "frozen", "spec: {experiment: {duration: 1m, target: {role: primary}, fault: {freeze: {}}}}")
	add(mooringAPI, "ChaosSchedule", "weekly", "spec: {workflow: {experiments: [{name: a, template: frozen, policy: carts}]}}")

	var out strings.Builder
	c := &Cluster{client: objects.Build(), out: &out}
	c.printRejections(t.Context(), settings{})
	require.Regexp(t, `^After this change, Mooring rejects these stored experiments:
  ChaosExperiment shop/waits: it is not verified that postgresql recovers from disk-full .*accept=damage.*
  ChaosSchedule shop/nightly: .*none of its volumes would survive: set accept=damage.*
  ChaosSchedule shop/weekly, experiment a: .*set spec.probe in policy "carts".*
$`, out.String())

	out.Reset()
	c.printRejections(t.Context(), settings{options: map[string]string{optVerified: ""}})
	require.NotContains(t, out.String(), "shop/waits")
}
