package status

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/system"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Health is the output of doctor for one node.
type Health struct {
	Node  string      `json:"node"`
	Agent *agentState `json:"agent,omitempty"`
	// Built is the version that the agent reports. Probe is the mode of its statement probe.
	Built string `json:"built"`
	Probe string `json:"probe"`
	// Problems has one sentence for each problem of the agent.
	Problems     []string     `json:"problems"`
	Capabilities []capability `json:"capabilities"`
	// Complaints are the status messages of policies and experiments about pods on this node.
	Complaints []statusMessage `json:"complaints"`
	// Error is why the agent could not be read during a check of all nodes.
	Error string `json:"error,omitempty"`
}

// capability is the result of one of the agent's capability checks.
type capability struct {
	Name   string `json:"name"`
	OK     bool   `json:"ok"`
	Detail string `json:"detail"`
}

type statusMessage struct {
	Object  string `json:"object"`
	Pod     string `json:"pod"`
	Message string `json:"message"`
}

// NewDoctorCommand returns the doctor command.
func NewDoctorCommand(c *plugin.Client) *cobra.Command {
	var fail failOnProblems
	cmd := &cobra.Command{
		Use:   "doctor [NODE]",
		Short: "Check the capabilities of one node or all nodes, and report problems",
		Long: "doctor reads the metrics of the node's agent through the API server. It lists the capabilities that\n" +
			"are available, the options that are switched off and the problems on the node, and ends with a\n" +
			"verdict. The agent tests each capability when it starts, and a capability is available only if that\n" +
			"test succeeded.\n\n" +
			"Without a node, doctor checks all nodes and lists each problem once, with the nodes that have it.",
		Args:    cobra.MaximumNArgs(1),
		Example: "  " + c.Name + " doctor worker-1\n  " + c.Name + " doctor --fail-on-problems",
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := c.Open()
			if err != nil {
				return err
			}
			if len(args) == 0 {
				return doctorAll(cmd.Context(), c, s, fail)
			}
			return doctorNode(cmd.Context(), c, s, args[0], fail)
		},
	}
	fail.register(cmd)
	return cmd
}

func doctorNode(ctx context.Context, c *plugin.Client, s *plugin.Session, node string, fail failOnProblems) error {
	// Show the messages of policies and experiments even if the agent does not respond. They are
	// most useful in that case.
	messages, messagesErr := statusMessages(ctx, c, s)
	h := newHealth(node, messages)
	agent, err := system.AgentOn(ctx, c, s, node)
	if err == nil {
		err = checkAgent(ctx, c, s, agent, h)
	}
	err = plugin.JoinDistinct(err, messagesErr)
	return errors.Join(c.Print(h, func() error { return printHealth(c, h, err != nil) }),
		cmp.Or(err, fail.check(len(h.checkup().AllProblems()) > 0, messages == nil || len(h.Capabilities) == 0)))
}

func newHealth(node string, messages map[string][]statusMessage) *Health {
	complaints := append([]statusMessage{}, messages[node]...)
	return &Health{Node: node, Problems: []string{}, Capabilities: []capability{}, Complaints: complaints}
}

// checkAgent adds the state, capabilities and problems of the node's agent to h.
func checkAgent(ctx context.Context, c *plugin.Client, s *plugin.Session, p *corev1.Pod, h *Health) error {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	h.Agent = agentStateOf(p)
	f, err := system.ReadMetrics(ctx, c, s, p, "mooring_build_info", "db_probe_mode", "mooring_capability", "mooring_snapshot_",
		"mooring_journal_damaged", "mooring_fault_stuck", "mooring_collector_success")
	if err != nil {
		return err
	}

	h.Built = cmp.Or(f.FirstLabel("mooring_build_info", "version"), "?")
	h.Probe = cmp.Or(f.FirstLabel("db_probe_mode", "mode"), "?")
	h.Problems = append(h.Problems, problems(f)...)
	for _, x := range f.Capabilities() {
		h.Capabilities = append(h.Capabilities, capability(x))
	}

	slices.SortFunc(h.Capabilities, func(a, b capability) int { return cmp.Compare(a.Name, b.Name) })
	return nil
}

// problems returns the problems that an agent reports in its metrics.
func problems(f system.Metrics) []string {
	var all []string
	if v, ok := f.Value("mooring_snapshot_present"); ok && v == 0 {
		all = append(all, "the agent has not finished its first scan of the node")
	}
	if v, ok := f.Value("mooring_snapshot_age_seconds"); ok && v > 10 {
		all = append(all,
			fmt.Sprintf("the agent's main loop is stuck: its snapshot is %s old", units.ExactDuration(time.Duration(v)*time.Second)))
	}
	if v, _ := f.Value("mooring_journal_damaged"); v > 0 {
		all = append(all,
			"the journal was damaged and has been moved aside: faults from before the agent restarted may not have been rolled back")
	}

	for _, m := range f["mooring_fault_stuck"].GetMetric() {
		if m.GetGauge().GetValue() > 0 {
			all = append(all, fmt.Sprintf("the rollback of %s on %s/%s could not be verified: inspect that instance",
				system.Label(m, "kind"), system.Label(m, "namespace"), system.Label(m, "pod")))
		}
	}

	for _, m := range f["mooring_collector_success"].GetMetric() {
		// The capabilities show why the probe is off.
		probeOff := system.Label(m, "collector") == "statements" && f.FirstLabel("db_probe_mode", "mode") == "off"
		switch {
		case m.GetGauge().GetValue() != 0 || probeOff:
		case system.Label(m, "collector") == "gap":
			all = append(all, "the agent's state disk accepts no writes, so no change can start on the node")
		default:
			all = append(all, fmt.Sprintf("collector %s failed in its last run", system.Label(m, "collector")))
		}
	}
	return all
}

func printHealth(c *plugin.Client, h *Health, incomplete bool) error {
	if a := h.Agent; a != nil {
		fmt.Fprintf(c.Out, "node %s  agent %s  version %s  ready %s  restarts %d\n", h.Node, a.Pod, a.Version, screen.YesNo(a.Ready),
			a.Restarts)
		if h.Built != "" {
			fmt.Fprintf(c.Out, "build %s  statement probe %s\n", h.Built, h.Probe)
		}
		fmt.Fprintln(c.Out)
	}
	found := h.checkup()
	found.Incomplete = incomplete
	return screen.WriteCheckup(c.Out, found)
}

func (h *Health) checkup() (found screen.Checkup) {
	problem := func(subject, detail string) {
		found.Problems = append(found.Problems, screen.Problem{Subject: subject, Detail: screen.OneLine(detail)})
	}
	if a := h.Agent; a != nil && !a.Ready {
		problem("agent", "not ready"+screen.Prefixed(": ", a.Message))
	}

	for _, x := range h.Capabilities {
		found.Capabilities = append(found.Capabilities, screen.Capability(x))
	}

	for _, p := range h.Problems {
		problem("agent", p)
	}

	for _, x := range h.Complaints {
		problem(x.Object, x.Pod+screen.Prefixed(": ", x.Message))
	}
	return found
}

// statusMessages returns the status messages of policies and experiments by node, or nil if they cannot be read.
func statusMessages(ctx context.Context, c *plugin.Client, s *plugin.Session) (map[string][]statusMessage, error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	var policies v1alpha1.DatabasePolicyList
	err := s.List(ctx, &policies, client.InNamespace(""))
	var experiments v1alpha1.ChaosExperimentList
	if err == nil {
		err = s.List(ctx, &experiments, client.InNamespace(""))
	}
	if apierrors.IsForbidden(err) {
		fmt.Fprintln(c.ErrOut, "cannot show policy and experiment messages: you need permission to list them in all namespaces")
		return nil, nil
	}

	if err != nil && !meta.IsNoMatchError(err) { // an agent-only installation has no CRDs
		return nil, c.APIError("list databasepolicies and chaosexperiments", err)
	}

	all := map[string][]statusMessage{}
	for _, p := range policies.Items {
		for _, in := range p.Status.Instances {
			if in.Node != "" && !in.Ready {
				all[in.Node] = append(all[in.Node], statusMessage{"policy " + p.Namespace + "/" + p.Name, in.Pod, in.Message})
			}
		}
	}

	for i := range experiments.Items {
		x := &experiments.Items[i]
		for _, target := range x.Status.Targets {
			if target.Node != "" && target.Message != "" && !resources.ExperimentFinished(x) {
				all[target.Node] = append(all[target.Node],
					statusMessage{"experiment " + x.Namespace + "/" + x.Name, target.Pod, target.Message})
			}
		}
	}
	return all, nil
}
