package kube

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// health is the output of doctor for one node.
type health struct {
	Node  string      `json:"node"`
	Agent *agentState `json:"agent,omitempty"`
	// Built is the version that the agent reports. Probe is the mode of its statement probe.
	Built string `json:"built"`
	Probe string `json:"probe"`
	// Problems has one sentence for each problem of the agent.
	Problems     []string     `json:"problems"`
	Capabilities []capability `json:"capabilities"`
	// Complaints are the status messages of policies and experiments about pods on this node.
	Complaints []complaint `json:"complaints"`
}

// capability is the result of one of the agent's capability checks.
type capability struct {
	Name   string `json:"name"`
	OK     bool   `json:"ok"`
	Detail string `json:"detail"`
}

type complaint struct {
	Object  string `json:"object"`
	Pod     string `json:"pod"`
	Message string `json:"message"`
}

func (c *command) doctorCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "doctor NODE",
		Short: "Check a node's capabilities and report problems",
		Long: "doctor reads the metrics of the node's agent through the API server. It lists the capabilities that\n" +
			"are available, the options that are switched off and the problems on the node, and ends with a\n" +
			"verdict. The agent tests each capability when it starts, and a capability is available only if that\n" +
			"test succeeded.",
		Args:    cobra.ExactArgs(1),
		Example: "  " + c.name + " doctor worker-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := c.open()
			if err != nil {
				return err
			}
			// Show the messages of policies and experiments even if the agent does not respond. They are
			// most useful in that case.
			h := &health{Node: args[0], Problems: []string{}, Capabilities: []capability{}, Complaints: []complaint{}}
			err = joinDistinct(c.examine(cmd.Context(), s, h), c.complaints(cmd.Context(), s, h))
			return errors.Join(c.show(h, func() error { return c.printHealth(h, err != nil) }), err)
		},
	}
}

// examine adds the state, capabilities and problems of the node's agent to h.
func (c *command) examine(ctx context.Context, s *session, h *health) error {
	ctx, cancel := c.within(ctx)
	defer cancel()
	p, err := c.agentOf(ctx, s, h.Node)
	if err != nil {
		return err
	}
	h.Agent = agentStateOf(p)
	f, err := c.metrics(ctx, s, p)
	if err != nil {
		return err
	}
	h.Built, h.Probe = cmp.Or(f.first("mooring_build_info", "version"), "?"), cmp.Or(f.first("db_probe_mode", "mode"), "?")
	h.Problems = append(h.Problems, f.problems()...)
	details := map[string]string{}
	for _, m := range f["mooring_capability_info"].GetMetric() {
		details[label(m, "name")] = label(m, "detail")
	}
	for _, m := range f["mooring_capability"].GetMetric() {
		name := label(m, "name")
		h.Capabilities = append(h.Capabilities, capability{Name: name, OK: m.GetGauge().GetValue() == 1, Detail: details[name]})
	}
	slices.SortFunc(h.Capabilities, func(a, b capability) int { return cmp.Compare(a.Name, b.Name) })
	return nil
}

// metrics reads all metrics of an agent through the API server.
func (c *command) metrics(ctx context.Context, s *session, agent *corev1.Pod) (families, error) {
	return c.metricsAt(ctx, s, agent, "metrics")
}

// metricsAt reads the metrics that an agent serves at path.
func (c *command) metricsAt(ctx context.Context, s *session, agent *corev1.Pod, path string) (families, error) {
	data, err := s.pods.Read(ctx, c.system, agent.Name, metricsPort, path)
	switch {
	case apierrors.IsServiceUnavailable(err), apierrors.IsInternalError(err):
		return nil, failed("agent %s on node %q is not responding on port %s: %w; see `kubectl -n %s logs %s`", agent.Name, agent.Spec.NodeName, metricsPort, err, c.system, agent.Name)
	case err != nil:
		return nil, c.explain("read metrics of "+agent.Name, err)
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	m, err := parser.TextToMetricFamilies(bytes.NewReader(data))
	if err != nil {
		return nil, failed("read metrics of %s: %w", agent.Name, err)
	}
	return m, nil
}

// agentOf returns the agent pod of a node. If there are several, as during a rollout, it returns the
// newest.
func (c *command) agentOf(ctx context.Context, s *session, node string) (*corev1.Pod, error) {
	pods, err := c.systemPods(ctx, s, agentName)
	if err != nil {
		return nil, c.explain("list pods of "+c.system, err)
	}
	var found *corev1.Pod
	for i := range pods {
		if pods[i].Spec.NodeName == node && (found == nil || found.CreationTimestamp.Before(&pods[i].CreationTimestamp)) {
			found = &pods[i]
		}
	}
	if found != nil {
		return found, nil
	}
	if len(pods) == 0 {
		return nil, failed("no agents found in namespace %q: check that Mooring is installed there, or set --system-namespace", c.system)
	}
	return nil, failed("no agent on node %q (%d on other nodes): check the node name with `kubectl get nodes` and the DaemonSet with `kubectl -n %s describe daemonset %s`", node, len(pods), c.system, agentName)
}

// families are the metrics of one agent, by name.
type families map[string]*dto.MetricFamily

// label returns the value of a label, or "" if it is missing.
func label(m *dto.Metric, name string) string {
	for _, l := range m.GetLabel() {
		if l.GetName() == name {
			return l.GetValue()
		}
	}
	return ""
}

// first returns a label value from the first series of a metric family.
func (f families) first(family, name string) string {
	if m := f[family].GetMetric(); len(m) > 0 {
		return label(m[0], name)
	}
	return ""
}

// value returns the value of the first series of a metric family, and whether that series exists.
func (f families) value(family string) (float64, bool) {
	m := f[family].GetMetric()
	if len(m) == 0 {
		return 0, false
	}
	return cmp.Or(m[0].GetGauge().GetValue(), m[0].GetCounter().GetValue(), m[0].GetUntyped().GetValue()), true
}

// problems returns the problems that an agent reports in its metrics.
func (f families) problems() []string {
	var all []string
	if v, ok := f.value("mooring_snapshot_present"); ok && v == 0 {
		all = append(all, "the agent has not finished its first scan of the node")
	}
	if v, ok := f.value("mooring_snapshot_age_seconds"); ok && v > 10 {
		all = append(all, fmt.Sprintf("the agent's main loop is stuck: its snapshot is %s old", screen.Duration(time.Duration(v)*time.Second)))
	}
	if v, _ := f.value("mooring_journal_damaged"); v > 0 {
		all = append(all, "the journal was damaged and has been moved aside: faults from before the agent restarted may not have been rolled back")
	}
	for _, m := range f["mooring_fault_stuck"].GetMetric() {
		if m.GetGauge().GetValue() > 0 {
			all = append(all, fmt.Sprintf("the rollback of %s on %s/%s could not be verified: inspect that instance", label(m, "kind"), label(m, "namespace"), label(m, "pod")))
		}
	}
	for _, m := range f["mooring_collector_success"].GetMetric() {
		if m.GetGauge().GetValue() == 0 {
			all = append(all, fmt.Sprintf("collector %s failed in its last run", label(m, "collector")))
		}
	}
	return all
}

func (c *command) printHealth(h *health, incomplete bool) error {
	found := screen.Checkup{Incomplete: incomplete}
	problem := func(subject, detail string) {
		found.Problems = append(found.Problems, screen.Problem{Subject: subject, Detail: oneLine(detail)})
	}
	if a := h.Agent; a != nil {
		fmt.Fprintf(c.out, "node %s  agent %s  version %s  ready %s  restarts %d\n", h.Node, a.Pod, a.Version, yes(a.Ready), a.Restarts)
		if h.Built != "" {
			fmt.Fprintf(c.out, "build %s  statement probe %s\n", h.Built, h.Probe)
		}
		fmt.Fprintln(c.out)
		if !a.Ready {
			problem("agent", "not ready"+prefixed(": ", a.Message))
		}
	}
	for _, x := range h.Capabilities {
		found.Capabilities = append(found.Capabilities, screen.Capability(x))
	}
	for _, p := range h.Problems {
		problem("agent", p)
	}
	for _, x := range h.Complaints {
		problem(x.Object, x.Pod+prefixed(": ", x.Message))
	}
	return screen.WriteCheckup(c.out, found)
}

// complaints adds to h the status messages of policies and experiments about pods on the node.
func (c *command) complaints(ctx context.Context, s *session, h *health) error {
	ctx, cancel := c.within(ctx)
	defer cancel()
	var policies v1alpha1.DatabasePolicyList
	err := s.List(ctx, &policies, client.InNamespace(""))
	var experiments v1alpha1.ChaosExperimentList
	if err == nil {
		err = s.List(ctx, &experiments, client.InNamespace(""))
	}
	if apierrors.IsForbidden(err) {
		fmt.Fprintln(c.errOut, "cannot show policy and experiment messages for this node: you need permission to list them in all namespaces")
		return nil
	}
	if err != nil {
		return c.explain("list databasepolicies and chaosexperiments", err)
	}
	for _, p := range policies.Items {
		for _, in := range p.Status.Instances {
			if in.Node == h.Node && !in.Ready {
				h.Complaints = append(h.Complaints, complaint{"policy " + p.Namespace + "/" + p.Name, in.Pod, in.Message})
			}
		}
	}
	for i := range experiments.Items {
		x := &experiments.Items[i]
		for _, target := range x.Status.Targets {
			if target.Node == h.Node && target.Message != "" && !experimentOver(x) {
				h.Complaints = append(h.Complaints, complaint{"experiment " + x.Namespace + "/" + x.Name, target.Pod, target.Message})
			}
		}
	}
	return nil
}
