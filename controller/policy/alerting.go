package policy

import (
	"cmp"
	"strconv"
	"strings"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// alertingOf returns nil for a policy without a grade, an objective and thresholds.
func alertingOf(p *v1alpha1.DatabasePolicy) *agentpb.Alerting {
	o := p.Spec.Objective
	thresholds := alertThresholdsOf(p.Spec.Alerts)
	if o == nil && thresholds == nil && p.Spec.Grade == "" {
		return nil
	}

	a := &agentpb.Alerting{Grade: string(p.Spec.Grade), Thresholds: thresholds}
	if o != nil {
		// Every API server enforces the patterns of both fields.
		latency, _ := o.Latency.Parse()
		a.Latency = durationpb.New(latency)
		a.Target, _ = strconv.ParseFloat(strings.Replace(cmp.Or(o.Target, "99.9%"), "%", "e-2", 1), 64)
	}
	return a
}

func findingRulesOf(p *v1alpha1.DatabasePolicy) (rules []*agentpb.FindingRule) {
	for _, r := range p.Spec.Findings {
		rules = append(rules, &agentpb.FindingRule{
			Kind: r.Kind, Severity: r.Severity, User: r.User, Application: r.Application, Digest: r.Digest,
		})
	}
	return rules
}
