package rpc

import (
	"encoding/json"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
)

func alertingOf(a *agentpb.Alerting) state.Alerting {
	t := a.GetThresholds()
	return state.Alerting{
		Grade: state.Grade(a.GetGrade()), Latency: a.GetLatency().AsDuration(), Target: a.GetTarget(),
		Thresholds: state.AlertThresholds{
			CPU: t.GetCpu(), Throttled: t.GetThrottled(), Memory: t.GetMemory(), Connections: t.GetConnections(),
		},
	}
}

func alertingToPB(a state.Alerting) *agentpb.Alerting {
	if a == (state.Alerting{}) {
		return nil
	}
	out := &agentpb.Alerting{Grade: string(a.Grade), Latency: durationpb.New(a.Latency), Target: a.Target}
	if t := a.Thresholds; t != (state.AlertThresholds{}) {
		out.Thresholds = &agentpb.AlertThresholds{Cpu: t.CPU, Throttled: t.Throttled, Memory: t.Memory, Connections: t.Connections}
	}
	return out
}

func inspectionPolicyOf(p *agentpb.InspectionPolicy) state.InspectionPolicy {
	if p == nil {
		return ""
	}
	text, _ := json.Marshal(p) // it has only strings and integers
	return state.InspectionPolicy(text)
}

// findingRulesOf accepts the kinds and severities of newer releases, which change no finding.
func findingRulesOf(all []*agentpb.FindingRule) state.FindingRules {
	var rules []state.FindingRule
	for _, r := range all {
		rules = append(rules, state.FindingRule{
			Kind: r.GetKind(), Severity: r.GetSeverity(), User: r.GetUser(), Application: r.GetApplication(), Digest: r.GetDigest(),
		})
	}
	return state.NewFindingRules(rules...)
}
