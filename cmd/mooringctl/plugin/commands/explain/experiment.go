package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/templates"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

// explainExperiment describes an experiment, using the text from the fault catalog.
func explainExperiment(name string, x *v1alpha1.ChaosExperimentSpec) (Explanation, error) {
	s := Explanation{Name: name}
	kind, params := faultspec.Of(&x.Fault)
	chosen := map[string]string{}
	if peers := faultspec.Peers(&x.Fault); peers != "" {
		chosen["peers"] = "resolved at start (" + peers + ")"
	}

	whose := "the policy chosen at run time"
	if x.Target.Policy != "" {
		whose = "policy " + x.Target.Policy
	}

	targets := report.Whom(&x.Target) + " of " + whose
	e, err := chaos.Explain(chaos.Spec{
		UID:      "explained",
		Kind:     kind,
		Instance: "each target",
		Params:   params,
		Duration: x.Duration.Duration,
	}, chosen)
	if err != nil {
		return s, fmt.Errorf("%s: %w", name, err)
	}

	waits, err := x.StartingDeadline.Or(faultspec.StartWithin)
	if err != nil {
		return s, fmt.Errorf("%s: startingDeadline: %w", name, err)
	}

	waits = max(waits, faultspec.StartWithin)
	s.AtMost.Duration = waits + x.Duration.Duration + faultspec.StartAllowance
	if x.Scenario != nil {
		s.addf("Hypothesis: %s", x.Scenario.Proves)
	}

	switch {
	case x.DryRun:
		s.addf("Dry run: the experiment is checked and planned, but no fault is injected")
	case x.Suspend:
		s.AtMost.Duration = 0
		s.addf("Suspended: waits indefinitely until spec.suspend is unset")
		s.addf("Start deadline: %v after it is resumed", waits)
	default:
		s.addf("Start deadline: %v", waits)
	}

	if x.StartAt != nil && !x.DryRun {
		late, _ := x.StartingDeadline.Or(0) // parsed above
		s.addf("Start time: %s; rejected if it has not started %v later", x.StartAt.UTC().Format(time.RFC3339), late+faultspec.LateStart)
	}
	if x.Canary != nil && !x.DryRun {
		s.explainCanary(x.Canary)
		if !x.Suspend {
			s.AtMost.Duration += faultspec.CanaryTime(x.Canary)
		}
	}

	s.addf("Fault: %s", kind)
	effect, parameters, _ := strings.Cut(e.Does, " Parameters: ")
	s.addf("Effect: %s", effect)
	if parameters != "" {
		s.addf("Parameters: %s", strings.TrimSuffix(parameters, "."))
	}

	s.addf("Targets: %s", targets)
	k, _ := chaos.Find(kind)
	if prerequisite := k.Prerequisite(); prerequisite != "" {
		s.addf("Unavailable by default: requires %s", prerequisite)
	}
	if k.WholeNode() || k.Family == chaos.Custom {
		s.addf("Scope: %s", e.Whom) // these faults affect more than their targets
	}

	ends := e.Ends
	if k.Lasts() {
		s.addf("Duration: %v", x.Duration.Duration)
		if first, rest, _ := strings.Cut(ends, ". "); strings.HasPrefix(first, "The fault lasts ") {
			ends = rest
		}
	}

	s.addf("Ends: %s", ends)
	for _, risk := range x.AcceptRisks {
		s.addf("Accepted risk: %s", risk)
	}
	if !k.Lasts() {
		s.addf("Timeout: %v", x.Duration.Duration)
		return s, nil // such a fault cannot be stopped early
	}

	for i := range x.Guards {
		s.addf("%s", explainGuard(&x.Guards[i]))
	}

	for i := range x.Metrics {
		m := &x.Metrics[i]
		s.addf("Guard: stop if Prometheus metric %q is %s for %s", m.Name,
			cmp.Or(screen.Prefixed("below ", m.Min), screen.Prefixed("above ", m.Max)), guardTolerance(m.For))
	}
	if x.AllowWiderOutage {
		s.addf("Wider outage: the fault continues if other members or their nodes fail")
	} else {
		s.addf("Wider outage: stop if another failure exceeds the availability limit, or if another member's node is not ready")
	}

	if x.OnControlLoss == v1alpha1.ContinueUntilDeadline {
		s.addf("Controller unreachable: the fault continues until its deadline")
	} else {
		s.addf("Controller unreachable: the agent stops the fault after %v", faultspec.Lease)
	}

	after := map[v1alpha1.OnRestart]string{v1alpha1.Resume: "injected again for the remaining time"}
	s.addf("After an agent restart: %s", cmp.Or(after[x.OnAgentRestart], "stopped, not injected again"))
	s.addf("If it ends with its container: %s", cmp.Or(after[x.OnContainerRestart], "not injected again"))
	return s, nil
}

// explainCanary adds the canary and its objectives to the explanation of an experiment.
func (s *Explanation) explainCanary(c *v1alpha1.Canary) {
	s.addf("Canary: writes through Service %s with Secret %s; adds up to %v before the fault and %v after it",
		c.Service, c.SecretRef.Name, faultspec.CanaryStartWithin, faultspec.CanaryResultWithin(c))
	if o := c.Objectives; o != nil && o.MaxDowntime != nil {
		s.addf("Objective: write downtime of at most %s", *o.MaxDowntime)
	}
	if o := c.Objectives; o != nil && o.MaxConnectDowntime != nil {
		s.addf("Objective: new clients cannot connect for at most %s", *o.MaxConnectDowntime)
	}
	if o := c.Objectives; o != nil && o.MaxLostCommits != nil {
		s.addf("Objective: at most %d lost commits", *o.MaxLostCommits)
	}
}

// guardTolerance returns how long a guard tolerates a violation.
func guardTolerance(d *crdtypes.Duration) string {
	if d == nil {
		return "10s"
	}
	return string(*d)
}

// explainGuard describes the condition under which a guard stops the fault.
func explainGuard(g *v1alpha1.Guard) string {
	who := "another instance in the same database cluster"
	if g.Of == v1alpha1.GuardTargets {
		who = "a target"
	}

	than := func(limit string) string {
		if share, relative := strings.CutSuffix(limit, "%"); relative {
			return share + "% of baseline"
		}
		return limit
	}
	var does string
	switch {
	case g.MaxP99 != "":
		does = "p99 exceeds " + than(g.MaxP99)
	case g.MaxErrors != "":
		does = "the error rate exceeds " + g.MaxErrors
	case g.MinRate != nil:
		does = "statements per second fall below " + than(g.MinRate.String())
	case g.MaxReplicationDelay != nil:
		does = "replication lag exceeds " + string(*g.MaxReplicationDelay)
	case g.MaxThrottled != "":
		does = "CPU throttling exceeds " + g.MaxThrottled + " of demand"
	case g.MaxMemoryStall != "":
		does = "memory stalls exceed " + g.MaxMemoryStall + " of the time"
	case g.MaxRoundTrip != nil:
		does = "the client round-trip time exceeds " + string(*g.MaxRoundTrip)
	case g.MaxRetransmissions != nil:
		does = fmt.Sprintf("retransmissions exceed %d per second", *g.MaxRetransmissions)
	case g.MaxResets != nil:
		does = fmt.Sprintf("resets exceed %d per second", *g.MaxResets)
	case g.MaxFailedConnects != nil:
		does = fmt.Sprintf("failed connects exceed %d per second", *g.MaxFailedConnects)
	}
	return fmt.Sprintf("Guard: stop if %s for %s on %s", does, guardTolerance(g.For), who)
}

// explainTemplate describes a template as it would run with these flags. A required parameter that is not
// set gets its example value.
func explainTemplate(t *v1alpha1.ChaosTemplate, f options) (Explanation, error) {
	missing := slices.DeleteFunc(slices.Clone(t.Spec.Ask), func(name string) bool {
		return slices.ContainsFunc(f.set, func(set string) bool { return strings.HasPrefix(set, name+"=") })
	})

	// A template has no example of an acceptance, because it would then accept the damage for the user.
	set := f.set
	if slices.Contains(missing, "accept") {
		set = append(slices.Clone(set), "accept=damage")
	}

	x, err := templates.Experiment(t, f.policy, set, func(chaos.Param) bool { return false })
	if err != nil {
		return Explanation{}, err
	}
	if f.duration > 0 {
		x.Duration.Duration = f.duration
	}
	s, err := explainExperiment("ChaosTemplate "+t.Name, &x)
	if len(missing) > 0 {
		s.addf("Required parameters: %s (example values are shown)", strings.Join(missing, ", "))
	}
	return s, err
}
