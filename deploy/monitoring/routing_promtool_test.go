//go:build promtool

package monitoring

import (
	"bytes"
	"encoding/json"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"
)

func TestPromtoolAlertsCarryClusterAndGrade(t *testing.T) {
	core := routed("db/shop", "Core", steady(1))
	open := of("db_server_transaction_open_age_seconds", sys, steady(400))
	dead := of("mooring_controller_dead_instances", `namespace="db",policy="pg"`, steady(1))
	second := of("mooring_instance_routing_info", `namespace="db",pod="b",policy="db/pg",db_cluster="db/b",grade="Core"`, steady(1))
	const both = `{db_cluster="db/shop",grade="Core"}`
	needed := map[string]bool{routingInfo: true}
	var tests []any
	for _, c := range []struct {
		name, alert, want string
		input             series
	}{
		{"instance", "DBLongTransaction", both, join(open, core, second)},
		{"first audit loss", "DBAuditIncomplete", both, join(core,
			of("db_probe_lost_total", and(self, `reason="audit"`), "0x27 1x5"),
			of("db_probe_instance_lost_total", and(id, `reason="audit"`), "_x28 1x5"))},
		{"no policy", "DBLongTransaction", `{db_cluster="-",grade="-"}`, join(open, second)},
		{"pod is gone", "DBLongTransaction", both, join(open, routed("db/shop", "Core", "1x15 stale"))},
		{"node is down for long", "MooringInstanceDead", both, join(dead, routed("db/shop", "Core", "1 stale"))},
		{"grade has changed", "DBLongTransaction", both, join(open, core, routed("db/shop", "Normal", "1x15 stale"))},
		{"cluster", "DBTwoPrimaries", both, join(core, of(primaries, `cluster="db/shop"`, steady(2)))},
		{"policy", "MooringInstanceDead", both, join(dead, core)},
		{"policy with two clusters", "MooringInstanceDead", `{db_cluster="-",grade="Core"}`, join(dead, core, second)},
	} {
		needed[c.alert] = true
		expr := `count by (db_cluster, grade) (ALERTS{alertstate="firing",alertname="` + c.alert + `"})`
		tests = append(tests, promtoolTest(c.name, c.input, expr, 30, []any{map[string]any{"labels": c.want, "value": 1}}))
	}

	groups := Groups()
	for i := range groups {
		groups[i].Rules = slices.DeleteFunc(groups[i].Rules, func(r Rule) bool { return !needed[r.Record+r.Alert] })
	}

	rules, err := ruleFile(groups)
	require.NoError(t, err)
	cases, err := yaml.Marshal(map[string]any{"rule_files": []string{"rules.yaml"}, "tests": tests})
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "cases.yaml")
	require.NoError(t, os.WriteFile(file, cases, 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(filepath.Dir(file), "rules.yaml"), rules, 0o644))
	promtool(t, "test", "rules", file)
}

// startAlertmanager runs Debian's Alertmanager with the shipped configuration, and returns the URL of its alerts.
func startAlertmanager(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	require.NoError(t, l.Close())
	root := os.Getenv("ALERTMANAGER_ROOT")
	// It reads its templates from /usr/share, so a private mount namespace gets the unpacked directory there.
	cmd := exec.CommandContext(t.Context(), "unshare", "--mount", "sh", "-c", `mount --bind "$0" /usr/share && exec "$@"`,
		root+"/usr/share", root+"/usr/bin/prometheus-alertmanager", "--config.file=alertmanager.yaml",
		"--storage.path="+t.TempDir(), "--cluster.listen-address=", "--web.listen-address="+l.Addr().String())
	cmd.Stderr = t.Output()
	require.NoError(t, cmd.Start(), "run make monitoring-test")
	t.Cleanup(func() { _ = cmd.Wait() }) // the context has killed it
	return "http://" + l.Addr().String() + "/api/v2/alerts"
}

type postedAlert struct {
	Labels map[string]string `json:"labels"`
	EndsAt time.Time         `json:"endsAt,omitzero"`
}

// shipped returns an alert with the severity of its rule.
func shipped(t *testing.T, name, cluster, grade string) postedAlert {
	groups := groupsFor(name)
	require.NotEmpty(t, groups, name)
	severity := groups[len(groups)-1].Rules[0].Labels["severity"]
	labels := map[string]string{"alertname": name, "severity": severity, "db_cluster": cluster, "grade": grade, "pod": cluster}
	maps.DeleteFunc(labels, func(_, value string) bool { return value == "" })
	return postedAlert{Labels: labels}
}

// requireGroups posts alerts, and waits until those that are not muted form the wanted groups.
func requireGroups(t *testing.T, url string, alerts []postedAlert, want ...string) {
	body, err := json.Marshal(alerts)
	require.NoError(t, err)
	require.EventuallyWithT(t, func(t *assert.CollectT) {
		reply, err := http.Post(url, "application/json", bytes.NewReader(body))
		require.NoError(t, err)
		reply.Body.Close()
		reply, err = http.Get(url + "/groups?inhibited=false")
		require.NoError(t, err)
		defer reply.Body.Close()
		var groups []struct {
			Labels   map[string]string
			Receiver struct{ Name string }
			Alerts   []postedAlert
		}
		require.NoError(t, json.NewDecoder(reply.Body).Decode(&groups))
		var got []string
		for _, g := range groups {
			var names []string
			for _, a := range g.Alerts {
				names = append(names, a.Labels["alertname"])
			}
			slices.Sort(names)
			got = append(got, g.Receiver.Name+" "+g.Labels["db_cluster"]+": "+strings.Join(names, " "))
		}
		require.ElementsMatch(t, want, got)
	}, time.Minute, 100*time.Millisecond)
}

func TestAlertmanagerGroupsRoutesAndMutes(t *testing.T) {
	url := startAlertmanager(t)
	alerts := []postedAlert{
		shipped(t, "MooringExperimentRunning", "test/orders", ""),
		shipped(t, "DBDown", "-", "-"), shipped(t, "MooringInstanceDead", "-", "Core"),
	}
	for _, name := range []string{"DBDown", "DBLatencyHigh", "DBTwoPrimaries", "DBUnexpectedAccess", "MooringFaultStuck"} {
		alerts = append(alerts, shipped(t, name, "test/orders", "Normal"), shipped(t, name, "shop/orders", "Core"))
	}
	unaffected := []string{
		"databases : DBDown",
		"databases-urgent -: MooringInstanceDead",
		"databases shop/orders: DBLatencyHigh DBUnexpectedAccess",
		"databases-urgent shop/orders: DBDown DBTwoPrimaries MooringFaultStuck",
	}
	requireGroups(t, url, alerts, append(unaffected,
		"discard : MooringExperimentRunning", "databases test/orders: DBTwoPrimaries DBUnexpectedAccess MooringFaultStuck")...)

	alerts[0].EndsAt = time.Now()
	requireGroups(t, url, alerts, append(unaffected,
		"databases test/orders: DBDown DBLatencyHigh DBTwoPrimaries DBUnexpectedAccess MooringFaultStuck")...)
}

// onPod returns alerts of a member of shop/orders. A name can have a kind of finding after a colon.
func onPod(t *testing.T, pod string, names ...string) (all []postedAlert) {
	for _, name := range names {
		name, kind, _ := strings.Cut(name, ":")
		a := shipped(t, name, "shop/orders", "Normal")
		a.Labels["namespace"] = "shop"
		a.Labels["pod"] = pod
		a.Labels["kind"] = kind
		all = append(all, a)
	}
	return all
}

func TestAlertmanagerMutesOutagesOnlyOnTargets(t *testing.T) {
	names := []string{"DBAuditIncomplete", "DBCriticalFinding:oom-kill", "DBDiskNearlyFull", "DBDown", "DBReplicationLag"}
	url := startAlertmanager(t)
	alerts := slices.Concat(
		onPod(t, "", "MooringExperimentRunning"), onPod(t, "orders-1", append(names, "MooringExperimentRunning")...))
	const sources = "discard : MooringExperimentRunning MooringExperimentRunning"
	requireGroups(t, url, alerts, sources, "databases shop/orders: DBAuditIncomplete")
	requireGroups(t, url, slices.Concat(alerts, onPod(t, "orders-0", names...), onPod(t, "", "MooringInstanceDead")), sources,
		"databases shop/orders: DBAuditIncomplete DBAuditIncomplete DBCriticalFinding DBDiskNearlyFull DBDown MooringInstanceDead")
}

func TestAlertmanagerMutesTheSymptomsOfAFinding(t *testing.T) {
	requireGroups(t, startAlertmanager(t), slices.Concat(
		onPod(t, "orders-0", "DBCriticalFinding:lock-shaped-wait", "DBNoTraffic", "DBLongTransaction", "DBDown", "DBThrottled"),
		onPod(t, "orders-1", "DBCriticalFinding:replication-behind", "DBReplicationLag", "DBLatencyHigh"),
	), "databases shop/orders: DBCriticalFinding DBCriticalFinding DBDown DBLatencyHigh DBThrottled")
}
