package commands_test

import (
	"context"
	"encoding/json"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands/capacity"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands/explain"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands/get"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands/status"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
	"github.com/mooring-dev/mooring/controller/answers/web/document"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

func TestCompatCommands(t *testing.T) {
	facts := contract.CommandFacts("kubectl mooring", commands.Command("kubectl mooring", "v1", io.Discard, io.Discard))
	for _, n := range resources.Types() {
		for _, name := range n.Names {
			facts = append(facts, "TYPE "+name+" = "+n.Names[0])
		}
	}
	contract.Check(t, "commands", facts)
}

// compatJSONRuns has the arguments for each form of JSON that a command prints. FILE holds a ChaosExperiment,
// and WORKFLOW a ChaosWorkflow. A command without JSON output has an empty list.
var compatJSONRuns = map[string][]string{
	"adopt":                  {""},
	"advise":                 {""},
	"capacity":               {""},
	"chaos":                  {},
	"chaos abort":            {"done"},
	"chaos compare":          {"done done"},
	"chaos halt":             {"", "--off"},
	"chaos import":           {"-f ../../importer/testdata/mesh-delay.yaml --policy orders"},
	"chaos list":             {""},
	"chaos report":           {"done"},
	"chaos rerun":            {"done"},
	"chaos run":              {"FILE"},
	"chaos templates":        {"", "slow"},
	"chaos workflow":         {},
	"chaos workflow abort":   {"done"},
	"chaos workflow approve": {"waiting"},
	"chaos workflow list":    {""},
	"chaos workflow report":  {"done"},
	"chaos workflow run":     {"WORKFLOW"},
	"chaos workflow watch":   {"done"},
	"compare":                {""},
	"describe":               {"policy orders", "instance orders-0", "instances orders-0 orders-1"},
	"diagnose":               {""},
	"doctor":                 {"n1"},
	"explain":                {"FILE"},
	"get":                    {"policies", "policy orders", "instances", "instance orders-0"},
	"inspect":                {""},
	"install":                {"--registry registry.example.com/mooring --dry-run"},
	"instances":              {""},
	"login":                  {"orders --dry-run"},
	"numa":                   {""},
	"pin":                    {"orders-0 --watch=false"},
	"unpin":                  {"orders-0 --watch=false"},
	"plan":                   {"FILE"},
	"resize":                 {"--policy orders --cpu 2"},
	"resize abort":           {"running"},
	"resize approve":         {"running"},
	"resize resume":          {"running"},
	"resize suspend":         {"running"},
	"incidents":              {""},
	"index-plan":             {""},
	"query-plan":             {"orders-0 0123456789abcdef"},
	"records":                {""},
	"sessions":               {""},
	"status":                 {""},
	"top":                    {"--interval 2ms"},
	"ui":                     {},
	"uninstall":              {},
	"wait":                   {"experiment done"},
}

func TestCompatJSONOutput(t *testing.T) {
	// The runs show which document a command prints, and the types show all its fields.
	// Package deploy checks the fields of the custom resources.
	facts := slices.Concat(
		contract.TypeShape[capacity.Advice](t, "advise, all fields:"),
		contract.TypeShape[report.Report](t, "chaos report, all fields:"),
		contract.TypeShape[report.Drill](t, "chaos workflow report, all fields:"),
		contract.TypeShape[status.Health](t, "doctor, all fields:"),
		contract.TypeShape[explain.Explanation](t, "explain, all fields:"),
		contract.TypeShape[status.FleetHealth](t, "doctor without a node, all fields:"),
		contract.TypeShape[query.Inspection](t, "inspect, all fields:"),
		contract.TypeShape[get.InstanceList](t, "instances, all fields:"),
		contract.TypeShape[status.Overview](t, "status, all fields:"),
	)
	dir := t.TempDir()
	const head = "apiVersion: mooring.dev/v1alpha1\nmetadata: {name: new}\n"
	contract.Write(t, dir, "experiment.yaml", []byte(head+
		"kind: ChaosExperiment\nspec: {target: {policy: orders}, duration: 30s, fault: {networkDelay: {delay: 1ms}}}"))
	contract.Write(t, dir, "workflow.yaml", []byte(head+"kind: ChaosWorkflow\n"+
		"spec: {experiments: [{name: x, template: t, policy: orders}], steps: [{name: ask, approval: {question: Ready}}]}"))
	expand := strings.NewReplacer("FILE", dir+"/experiment.yaml", "WORKFLOW", dir+"/workflow.yaml")
	for path, cmd := range contract.Commands("", commands.Command("kubectl mooring", "v1", io.Discard, io.Discard)) {
		path = strings.TrimSpace(path)
		runs, covered := compatJSONRuns[path]
		assert.True(t, covered || !cmd.HasParent(), "add the command %q to compatJSONRuns", path)
		for _, args := range runs {
			line := strings.TrimSpace(path + " " + args)
			stdout, stderr, err := compatCluster(t).Run(t.Context(), strings.Fields(expand.Replace(line)+" -o json")...)
			if !assert.NotEmpty(t, stdout, "%s: %v: %s", line, err, stderr) {
				continue
			}

			name := path
			if len(runs) > 1 {
				name = line
			}

			facts = append(facts, contract.Shape(t, name+":", []byte(stdout), 2)...)
			var document struct{ Kind string }
			require.NoError(t, json.Unmarshal([]byte(stdout), &document))
			if document.Kind != "" {
				facts = append(facts, name+": is a "+document.Kind)
			}
		}
	}
	contract.Check(t, "json", facts)
}

// compatCluster has objects in such states that no command has to wait for a controller.
func compatCluster(t *testing.T) *plugintest.Cluster {
	named := func(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Namespace: "shop", Name: name} }
	_, experimentReport, err := (&report.Report{Version: 1}).Pack(document.WriteExperiment)
	require.NoError(t, err)
	workflowReport, err := (&report.Drill{Version: 1}).Pack(document.WriteWorkflow)
	require.NoError(t, err)
	answer := interceptor.Funcs{Create: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
		err := c.Create(ctx, o, opts...)
		if x, ok := o.(*v1alpha1.ChaosExperiment); ok && err == nil && x.Spec.DryRun {
			x.Status.Phase = v1alpha1.ExperimentDryRun
			return c.Status().Update(ctx, x)
		}
		return err
	}}
	return plugintest.NewCluster(t, answer, append(plugintest.SystemObjects(), plugintest.Policy(),
		&corev1.ConfigMap{ObjectMeta: named("experiment"), BinaryData: experimentReport},
		&corev1.ConfigMap{ObjectMeta: named("workflow"), BinaryData: workflowReport},
		&v1alpha1.ChaosTemplate{ObjectMeta: named("slow")},
		&v1alpha1.ChaosExperiment{ObjectMeta: named("done"),
			Status: v1alpha1.ChaosExperimentStatus{Phase: v1alpha1.ExperimentRecovered, Report: "experiment"}},
		&v1alpha1.ChaosWorkflow{ObjectMeta: named("done"),
			Status: v1alpha1.ChaosWorkflowStatus{Phase: v1alpha1.WorkflowAborted, Report: "workflow"}},
		&v1alpha1.ChaosWorkflow{ObjectMeta: named("waiting"),
			Status: v1alpha1.ChaosWorkflowStatus{Phase: v1alpha1.WorkflowWaiting, Steps: []v1alpha1.WorkflowStepStatus{{Name: "ask"}}}},
		&v1alpha1.InstanceResize{ObjectMeta: named("running"),
			Spec:   v1alpha1.InstanceResizeSpec{Resources: v1alpha1.ResizeResources{CPU: new(resource.MustParse("2"))}},
			Status: v1alpha1.InstanceResizeStatus{Phase: v1alpha1.ResizeRunning, Next: "orders-0"}},
		&v1alpha1.MooringConfig{ObjectMeta: metav1.ObjectMeta{Name: v1alpha1.ConfigName},
			Status: v1alpha1.MooringConfigStatus{Conditions: []metav1.Condition{{Type: v1alpha1.Halted, Status: metav1.ConditionTrue}}}},
	)...)
}
