package status

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/api/verdict"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/system"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	// renewBefore matches the alert MooringCertificateExpires.
	renewBefore = 30 * 24 * time.Hour
	// metricsTimeout keeps status usable if a firewall drops the API server's connections to pods.
	metricsTimeout = 10 * time.Second
)

// failOnProblems is the flag that turns problems into an exit status.
type failOnProblems bool

func (f *failOnProblems) register(cmd *cobra.Command) {
	cmd.Flags().BoolVar((*bool)(f), "fail-on-problems", false, "exit with status 1 if there is a problem or a check cannot run")
}

func (f failOnProblems) check(problems, incomplete bool) error {
	if !f {
		return nil
	}

	v := verdict.Good("the installation", "each check has run")
	if problems {
		v = verdict.Bad("problems were found")
	}
	if incomplete {
		v = v.Lacking("some checks could not run")
	}
	return plugin.Conclude(v)
}

func (o *Overview) problem(format string, args ...any) {
	o.Problems = append(o.Problems, fmt.Sprintf(format, args...))
}

func (o *Overview) notChecked(what string, err error) {
	o.NotChecked = append(o.NotChecked, what+": "+err.Error())
}

// missing reports whether the namespace is known to have no pod of Mooring.
func (o *Overview) missing() bool {
	return o.Agents != nil && o.Controller.Pods+o.Agents.Wanted+len(o.Agents.Pods) == 0
}

// agentOnly reports whether the installation has no controller, CRDs and certificates by design.
func (o *Overview) agentOnly() bool {
	if o.Agents == nil || o.Agents.ready == nil || o.Controller.Pods > 0 {
		return false
	}
	return slices.ContainsFunc(o.Agents.ready.Spec.Containers, func(c corev1.Container) bool {
		return slices.Contains(c.Args, "--kubernetes") && !strings.Contains(strings.Join(c.Args, " "), "--listen")
	})
}

// checkInstallation adds the problems of the controller and the agents.
func (o *Overview) checkInstallation(ctx context.Context, c *plugin.Client, s *plugin.Session) {
	if o.missing() {
		o.problem("Mooring does not run in namespace %q: run `%s install`, or set --system-namespace", o.Namespace, c.Name)
		return
	}
	if x := o.Agents; x.Ready < max(1, x.Wanted) {
		o.problem("%d of %d agents are ready: run `%s doctor`", x.Ready, x.Wanted, c.Name)
	}
	if o.agentOnly() {
		return
	}

	if x := o.Controller; x.Ready < max(1, x.Pods) || x.Leader == "" {
		o.problem("the controller is not fully available: see `kubectl -n %s describe deployment %s` and its logs",
			o.Namespace, system.ControllerName)
	}
	if f, err := readMetrics(ctx, c, s, o.Controller.leader); err != nil {
		o.notChecked("the CRDs, and the controller's certificate and connections", err)
	} else {
		o.checkCertificate(c, "the controller's", f, "mooring_controller_certificate_expiration_timestamp_seconds")
		o.checkConnections(f)
		o.checkStateDisks(c, f)
		o.checkCRDs(c, f)
		o.checkUsers(c, f)
	}

	// All agents mount the same Secret.
	if f, err := readMetrics(ctx, c, s, o.Agents.ready); err != nil {
		o.notChecked("the agents' certificate", err)
	} else {
		o.checkCertificate(c, "the agents'", f, "mooring_certificate_expiration_timestamp_seconds")
	}
}

func readMetrics(ctx context.Context, c *plugin.Client, s *plugin.Session, pod *corev1.Pod) (system.Metrics, error) {
	if pod == nil {
		return nil, errors.New("no pod is available to query")
	}
	ctx, cancel := context.WithTimeout(ctx, metricsTimeout)
	defer cancel()
	f, err := system.ReadMetrics(ctx, c, s, pod, "mooring_certificate_", "mooring_controller_certificate_", "mooring_controller_agents",
		"mooring_controller_crd_outdated", "mooring_controller_users_recorded", "mooring_controller_state_disk_failing")
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("pod %s did not respond: check that the API server can reach its metrics port", pod.Name)
	}
	return f, err
}

func (o *Overview) checkCertificate(c *plugin.Client, whose string, f system.Metrics, metric string) {
	seconds, loaded := f.Value(metric)
	expires := time.Unix(int64(seconds), 0).UTC()
	var state string
	switch left := expires.Sub(c.Now()); {
	case !loaded:
		state = "is missing or invalid"
	case left <= 0:
		state = "expired on " + expires.Format(time.DateOnly)
	case left < renewBefore:
		state = "expires on " + expires.Format(time.DateOnly)
	default:
		return
	}
	o.problem("%s certificate %s: run `%s install --certificates-only`, or renew it at its issuer", whose, state, c.Name)
}

func (o *Overview) checkConnections(f system.Metrics) {
	for _, m := range f["mooring_controller_agents"].GetMetric() {
		state := system.Label(m, "state")
		n := m.GetGauge().GetValue()
		if n > 0 && !slices.Contains([]string{"connected", "AgentNotReady"}, state) {
			o.problem("the controller has no connection to %.0f of the nodes (%s): see `kubectl -n %s logs %s`",
				n, state, o.Namespace, o.Controller.Leader)
		}
	}
}

func (o *Overview) checkStateDisks(c *plugin.Client, f system.Metrics) {
	var nodes []string
	for _, m := range f["mooring_controller_state_disk_failing"].GetMetric() {
		nodes = append(nodes, system.Label(m, "node"))
	}

	if nodes != nil {
		o.problem("the agent's state disk is full, read-only or stalled on these nodes, so no change can start there: %s; run `%s doctor %s`",
			abbreviate(nodes), c.Name, nodes[0])
	}
}

func (o *Overview) checkCRDs(c *plugin.Client, f system.Metrics) {
	series := f["mooring_controller_crd_outdated"].GetMetric()
	if len(series) == 0 {
		o.notChecked("the CRDs", errors.New("the controller has no permission to get them"))
	}

	var outdated []string
	for _, m := range series {
		if m.GetGauge().GetValue() > 0 {
			outdated = append(outdated, system.Label(m, "crd"))
		}
	}
	if outdated != nil {
		o.problem("these CRDs are older than the controller, so new fields are lost: %s; run `%s install`, or with "+
			"Helm apply the CRDs of the controller's release", strings.Join(outdated, ", "), c.Name)
	}
}

// checkUsers reports that names are not recorded, unless recording is off and no policy needs it.
func (o *Overview) checkUsers(c *plugin.Client, f system.Metrics) {
	recorded, checked := f.Value("mooring_controller_users_recorded")
	enabled := slices.ContainsFunc(o.Controller.leader.Spec.Containers, func(c corev1.Container) bool {
		return slices.ContainsFunc(c.Args, func(arg string) bool {
			return strings.HasPrefix(arg, "--record-users") && arg != "--record-users="
		})
	})
	needed := slices.ContainsFunc(o.Policies, func(x client.Object) bool {
		s := &x.(*v1alpha1.DatabasePolicy).Spec
		return s.Chaos.FourEyes || s.Resize != nil && s.Resize.FourEyes
	})
	switch {
	case checked && recorded == 0:
		o.problem("users are not recorded, because the API server does not call the webhook mooring-users: check its " +
			"MutatingWebhookConfiguration, and allow connections from the API server to port 9757 of the controller pods")
	case !checked && enabled:
		o.notChecked("whether users are recorded", errors.New("the controller has just started"))
	case !checked && needed:
		o.problem("users are not recorded, so no approval satisfies fourEyes: run `%s install --record-users`", c.Name)
	}
}

func (o *Overview) checkPolicies(c *plugin.Client) {
	var failing, critical []string
	for _, x := range o.Policies {
		p := x.(*v1alpha1.DatabasePolicy)
		for _, in := range p.Status.Instances {
			if in.Health == agentpb.HealthCritical {
				critical = append(critical, p.Namespace+"/"+in.Pod)
			}
		}
		applied := meta.FindStatusCondition(p.Status.Conditions, v1alpha1.PolicyApplied)
		if applied == nil || applied.Status != metav1.ConditionTrue {
			failing = append(failing, p.Namespace+"/"+p.Name)
		}
	}

	if critical != nil {
		o.problem("these instances have a critical finding: %s; run `%s diagnose -n NAMESPACE POD`", abbreviate(critical), c.Name)
	}
	if failing != nil {
		o.problem("these policies are not fully applied: %s; run `%s describe policy NAME`", abbreviate(failing), c.Name)
	}
}

// abbreviate joins the first few names.
func abbreviate(names []string) string {
	const limit = 3
	return units.Abbreviate(names, limit)
}
