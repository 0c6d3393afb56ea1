package rpc

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/system/usage"
)

// workloadOf summarizes an instance's statements between since and until, and lists its current connections.
func (a *Components) workloadOf(h trendbook.History, since, until time.Time) *agentpb.Workload {
	sum := trend.Merge(slices.DeleteFunc(slices.Clone(h.Points), func(p trend.Summary) bool {
		return !p.Statements || !p.End().After(since) || !p.Start.Before(until)
	}), math.MaxInt)
	calls := func(c trend.Counts) *agentpb.CountedCalls {
		return &agentpb.CountedCalls{
			Calls: c.Calls, Batched: c.Batched, Rows: c.Rows, Busy: durationpb.New(c.Busy), TimeSplit: timeSplitToPB(c.Time),
		}
	}
	w := &agentpb.Workload{Length: durationpb.New(sum.Length), Total: calls(sum.Total)}
	in, err := cmp.Or(a.Snapshots.Latest(), &state.Snapshot{}).Find(h.ID)
	if err != nil {
		w.Error = "the instance is not running"
		return w
	}

	if d := in.Declared; d != nil {
		w.Role = d.Role
		w.FindingRules = string(d.FindingRules)
	}

	// Unlike the history, the current digests have no text that the policy has hidden since.
	operations := map[string]string{}
	texts := map[string]string{}
	for _, d := range cmp.Or(in.Statements, &state.Statements{}).Digests {
		operations[d.ID] = d.Operation
		texts[d.ID] = d.Text
	}

	for _, d := range sum.Digests {
		w.Digests = append(w.Digests, &agentpb.CountedDigest{
			Id: d.ID, Operation: operations[d.ID], Text: sanitizeUTF8(texts[d.ID]), Counts: calls(d.Counts),
		})
	}

	w.Endpoints, err = usage.Endpoints(a.Config.ProcRoot, a.Config.NodeName, &in.Instance)
	if err != nil || in.Engine.Gateway() && in.Gateway == nil {
		w.Error = "the agent cannot list them (see mooringctl status)"
	} else if in.Gateway != nil {
		for _, b := range in.Gateway.Backends {
			w.Backends = append(w.Backends, &agentpb.Backend{Address: b.Address, Connections: int32(b.Connections), Endpoints: b.Endpoints})
		}
	}
	return w
}

// withLayers adds to an explanation how the instance compares with the gateways and data nodes that are linked to
// it on this node.
func (a *Components) withLayers(r *agentpb.ExplainReply, snap *state.Snapshot, in *state.InstanceStatus) *agentpb.ExplainReply {
	related := slices.DeleteFunc(slices.Clone(snap.Instances), func(o state.InstanceStatus) bool {
		return o.Namespace != in.Namespace || o.Engine.Wire() != in.Engine.Wire()
	})
	if !slices.ContainsFunc(related, func(o state.InstanceStatus) bool { return o.Engine.Gateway() }) {
		return r
	}

	since := TimeOf(r.GetFrom())
	until := TimeOf(r.GetTo())
	var members []explain.Member
	for _, o := range related {
		h, err := a.Trends.History(o.ID)
		if err != nil {
			continue // it has just started
		}
		if _, err := snap.Find(o.Name); err != nil {
			o.Name = o.ID // the name is ambiguous
		}
		history := historyToPB(h, since, until, false)
		history.Workload = a.workloadOf(h, since, until)
		members = append(members, explain.Member{Name: sanitizeUTF8(o.Name), History: history, Selected: o.ID == in.ID})
	}

	if layers := explain.CompareLayers(members); layers != nil {
		if a.Config.Kubernetes { // gateways on other nodes add to the shards' calls
			fanOut := func(f *agentpb.Finding) bool { return f.GetKind() == explain.KindFanOut }
			layers.Findings = slices.DeleteFunc(layers.Findings, fanOut)
		}
		addLayers(r, layers)
	} else if !a.Config.Kubernetes { // no policy can link a gateway such as vtgate to its shards
		r.Findings = append(r.Findings, explain.UnevenLoad(members)...)
	}
	return r
}

func addLayers(r *agentpb.ExplainReply, l *agentpb.Layers) {
	r.Checked = append(r.Checked, "statement time on this node: "+explain.LayersSummary(l))
	for _, g := range l.GetGateways() {
		if len(g.GetBackends()) > 0 {
			r.Checked = append(r.Checked, "gateway "+g.GetName()+": connected to "+strings.Join(g.GetBackends(), ", "))
		}
	}

	r.NotMeasured = append(r.NotMeasured, l.GetNotMeasured()...)
	// The comparison repeats a gateway's exhausted pool with more evidence.
	r.Findings = slices.DeleteFunc(r.Findings, func(f *agentpb.Finding) bool { return f.GetKind() == explain.KindPool })
	// The controller's comparison also covers the shards on other nodes.
	added := slices.DeleteFunc(l.GetFindings(), func(f *agentpb.Finding) bool {
		return slices.ContainsFunc(r.Findings, func(own *agentpb.Finding) bool { return own.GetKind() == f.GetKind() })
	})
	r.Findings = append(added, r.Findings...)
	severities := []string{explain.Critical.String(), explain.Warning.String(), explain.Notice.String()}
	slices.SortStableFunc(r.Findings, func(a, b *agentpb.Finding) int {
		return slices.Index(severities, a.GetSeverity()) - slices.Index(severities, b.GetSeverity())
	})
}
