package explain_test

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands/explain"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
)

func TestExplainSaysWhatAFileWouldDoWithoutACluster(t *testing.T) {
	c := plugintest.NewCluster(t, interceptor.Funcs{})
	c.ConnectErr = errors.New("must not connect")
	for args, says := range map[string][]string{
		"examples/slow-replica.yaml": {
			"ChaosExperiment slow-replica\n  Max duration: 32s\n  Start deadline: 10s\n  Fault: net-delay\n  Effect: ",
			"\n  Parameters: delay 300ms, jitter 20ms, direction to, peers any, ports any\n  Targets: any one instance with role replica of policy orders\n",
			"\n  Duration: 20s\n  Ends: The kernel stops", "Controller unreachable: the agent stops the fault after 15s\n",
			"After an agent restart: stopped, not injected again\n", "If it ends with its container: not injected again\n",
		},
		"examples/guarded-replica.yaml": {
			"Guard: stop if p99 exceeds 300% of baseline for 10s on another instance in the same database cluster\n",
			"the error rate exceeds 1%", "statements per second fall below 50% of baseline", "replication lag exceeds 30s for 30s",
		},
		"examples/lagging-replication.yaml": {"peers resolved at start (replication), ports any"},
		"examples/orders-go-on.yaml":        {`Guard: stop if Prometheus metric "orders paid `, `" is below 50 for 20s`},
		"examples/killed-primary.yaml":      {"Ends: The fault is a single action and cannot be rolled back", "Timeout: 10s\n"},
		"examples/nightly-drill.yaml": {
			"Schedule: one experiment at 02:30 from Monday to Friday", "Time zone: Europe/Berlin\n",
			"Concurrency: a new run waits for the previous run to finish\n  Start deadline: 2h after the scheduled time\n",
			"Windows: from 02:00 to 04:00 (every day)", "Blackout: 2026-12-28T00:00:00Z to 2027-01-08T00:00:00Z, ",
			"\n  each experiment\n    Max duration: 1m12s\n    Start deadline",
		},
		"scenarios/replica-behind.yaml --policy orders --set delay=5s --duration 30s": {
			"Max duration: 42s", "Hypothesis: The application ", "delay 5s", "of policy orders",
		},
		"scenarios/node-lost.yaml":       {"Scope: The fault affects the whole node of each target"},
		"scenarios/hot-digest-slow.yaml": {"of the policy chosen at run time", "Required parameters: statement (example values are shown)"},
	} {
		t.Run(args, func(t *testing.T) {
			out, _, err := c.Run(t.Context(), strings.Fields("explain "+plugintest.DeployDir+args)...)
			require.NoError(t, err)
			for _, s := range says {
				require.Contains(t, out, s)
			}
		})
	}

	out, _, err := c.Run(t.Context(), "explain", plugintest.DeployDir+"examples/killed-primary.yaml")
	require.NoError(t, err)
	require.NotContains(t, out, "Controller unreachable", "it is over by then")
}

func TestExplainGoesThroughAWorkflowStepByStep(t *testing.T) {
	c := plugintest.NewCluster(t, interceptor.Funcs{}, plugintest.Scenarios(t)...)
	out, _, err := c.Run(t.Context(), "explain", plugintest.DeployDir+"examples/payday-drill.yaml")
	require.NoError(t, err)
	last := 0
	for _, s := range []string{
		"ChaosWorkflow payday-drill\n  Max duration: 25h23m54s\n", "On step failure: stop the workflow",
		"  step one-slow-replica\n    Max duration: 17m12s\n", "Queue timeout: waits up to 10m for other operations",
		"    experiment slow\n      Max duration: 2m12s\n", "      Duration: 2m\n",
		"  step well-again\n    Max duration: 16m\n", "all databases of policy orders to be healthy for 1m\n", "not healthy within 15m\n",
		"  step look-at-it\n    Max duration: 24h\n    Approval: Did the application ", "not approved within 24h\n",
		"Runs: narrow and lost;", "Timeout: 15m; unfinished experiments are then aborted", "waits up to 13m for",
		"  step one-slow-statement\n    Max duration: 25m30s\n", "    step slow-statement\n",
		"statement select * from orders where id = ?, delay 100ms", "    step ledger-is-well\n",
		"  step let-it-rest\n    Max duration: 5m\n    Pause: 5m\n",
	} {
		at := strings.Index(out[last:], s)
		require.GreaterOrEqual(t, at, 0, "%q after\n%s", s, out[:last])
		last += at
	}
	out, _, err = c.Run(t.Context(), "explain", plugintest.DeployDir+"examples/payday-drill.yaml", "-o", "json")
	require.NoError(t, err)
	var s explain.Explanation
	require.NoError(t, json.Unmarshal([]byte(out), &s))
	require.Len(t, s.Parts, 6)
	require.Equal(t, "25h23m54s", s.AtMost.Duration.String())

	_, _, err = plugintest.NewCluster(t, interceptor.Funcs{}).Run(t.Context(), "explain", plugintest.DeployDir+"examples/payday-drill.yaml")
	require.ErrorContains(t, err, `there is no template "replica-behind"`)
	require.ErrorContains(t, err, "chaos templates --builtin -o yaml | kubectl create -n shop -f -")
}

func TestEverythingThatShipsCanBeExplained(t *testing.T) {
	c := plugintest.NewCluster(t, interceptor.Funcs{}, plugintest.Scenarios(t)...)
	paths, err := filepath.Glob(plugintest.DeployDir + "*/*.yaml")
	require.NoError(t, err)
	for _, path := range paths {
		data, err := os.ReadFile(path)
		require.NoError(t, err)
		if strings.Contains(string(data), "\nkind: Chaos") {
			out, _, err := c.Run(t.Context(), "explain", path)
			require.NoError(t, err, path)
			for line := range strings.Lines(out) {
				require.Regexp(t, `^ *((Chaos\w+|step|experiment|each) \S+|[A-Z][a-z ]+: .+)\n$`, line, "a heading or a labelled field")
			}
		}
	}
}

func TestExplainRejectsInvalidResources(t *testing.T) {
	c := plugintest.NewCluster(t, interceptor.Funcs{})
	for args, says := range map[string]string{
		"": "specify a FILE",
		"../../../importer/testdata/mesh-delay.yaml":                            "convert it with `kubectl mooring chaos import`",
		plugintest.DeployDir + "examples/slow-replica.yaml --set delay=1s":      "cannot be combined with --set",
		plugintest.DeployDir + "scenarios/replica-behind.yaml --set speed=1":    "no such parameter",
		plugintest.DeployDir + "scenarios/replica-behind.yaml --duration 1000h": "is too long",
	} {
		_, _, err := c.Run(t.Context(), strings.Fields("explain "+args)...)
		require.Equal(t, 2, plugintest.ExitStatus(err), "%s: %v", args, err)
		require.ErrorContains(t, err, says)
	}
}

func TestExplainAccountsForEveryResource(t *testing.T) {
	text := "apiVersion: v1\nkind: Secret\nmetadata: {name: login}\n---\n" +
		"apiVersion: mooring.dev/v1alpha1\nkind: DatabasePolicy\nmetadata: {name: orders}\n" +
		"spec: {selector: {matchLabels: {app: orders}}, engine: postgresql}\n---\n" +
		plugintest.ExperimentText("slow-disk", "replica", "diskDelay: {delay: 50ms}")
	out, _, err := plugintest.NewCluster(t, interceptor.Funcs{}).Run(t.Context(), "explain", plugintest.TempFile(t, text))
	require.NoError(t, err)
	require.Contains(t, out, "Secret login\n  Not checked:")
	require.Contains(t, out, "DatabasePolicy orders\n  Validation: passed")
	require.Regexp(t, "Unavailable by default: .*diskThrottle", out)
}

func TestImportedWorkflowIsExplainedWithItsOwnTemplates(t *testing.T) {
	c := plugintest.NewCluster(t, interceptor.Funcs{})
	imported, _, err := c.Run(t.Context(), "chaos", "import", "-f", "../../../importer/testdata/mesh-workflow.yaml", "--policy", "orders")
	require.NoError(t, err)
	out, _, err := c.Run(t.Context(), "explain", plugintest.TempFile(t, imported))
	require.NoError(t, err)
	require.Regexp(t, `(?s)ChaosWorkflow failover\n.*step kill\n.*Fault: pod-kill.*Targets: [^\n]*role=replica`, out)
}

func TestExplainWarnsAboutAScheduleOutsideItsWindows(t *testing.T) {
	for schedule, warns := range map[string]bool{"0 3 * * *": true, "0 22 * * *": false} {
		text := "apiVersion: mooring.dev/v1alpha1\nkind: ChaosSchedule\nmetadata: {name: nightly}\n" +
			"spec: {schedule: '" + schedule + "', windows: [{from: '22:00', to: '23:00'}],\n" +
			"  experiment: {target: {policy: orders}, fault: {freeze: {}}, duration: 10s}}\n"
		out, _, err := plugintest.NewCluster(t, interceptor.Funcs{}).Run(t.Context(), "explain", plugintest.TempFile(t, text))
		require.NoError(t, err)
		require.Equal(t, warns, strings.Contains(out, "\n  Warning: no run can start in the next 12 months"), out)
	}
}
