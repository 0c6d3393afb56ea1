package inventory

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/report"
)

const (
	// historyTimeout bounds the reply of one agent.
	historyTimeout = 3 * time.Second
	// watchTimeout is short, because a fault waits for WatchPromotion.
	watchTimeout = time.Second
	// maxHistory is the longest period that one request to an agent may cover.
	maxHistory = 6 * time.Hour
)

// HistoryTimedOut is why a history is missing if its agent was too slow. Another request may succeed.
const HistoryTimedOut = "the agent did not reply in time"

// History returns an agent's measurements of an instance. Connections from peers do not count as clients.
func (inv *Inventory) History(ctx context.Context, node, instance string, from, to time.Time, peers ...string) report.Memory {
	if to.Sub(from) > maxHistory {
		from = to.Add(-maxHistory)
	}

	h, err := inv.history(ctx, node, instance, from, to)
	switch {
	case status.Code(err) == codes.DeadlineExceeded:
		return report.Memory{Missing: HistoryTimedOut}
	case err != nil:
		return report.Memory{Missing: fleet.Text(err)}
	}

	m := report.Memory{Begin: h.GetRemembered().AsTime(), Steps: report.StepsWithNetwork(h, peers)}
	m.Probed = h.GetProbe() != nil
	m.ProbeFailure = kube.Clip(h.GetProbe().Failure())
	m.InGroup = h.GetProbe().GetMultiPrimary() || h.GetProbe().GetReplication().GetGroup() != ""
	for _, s := range h.GetRoles() {
		t := report.Turn{Since: s.GetSince().AsTime(), Role: roleOf(s)}
		if s.GetAfter() != nil {
			t.After = s.GetAfter().AsTime()
		}
		m.Roles = append(m.Roles, t)
	}

	for _, f := range h.GetFindings() {
		found := report.Finding{Severity: kube.Clip(f.GetSeverity()), Title: f.GetTitle(), Evidence: f.GetEvidence(), Next: f.GetNext()}
		m.Findings = append(m.Findings, report.Diagnosed{Finding: found, Since: f.GetSince().AsTime()})
	}
	return m
}

func (inv *Inventory) history(ctx context.Context, node, instance string, from, to time.Time) (*agentpb.HistoryReply, error) {
	ctx, cancel := context.WithTimeout(ctx, historyTimeout)
	defer cancel()
	return inv.agents.History(ctx, node,
		&agentpb.HistoryRequest{Instance: instance, Since: timestamppb.New(from), Until: timestamppb.New(to)})
}

// WatchPromotion has a member's agent time a promotion that happens within d. After a failure, reports are only
// less precise.
func (inv *Inventory) WatchPromotion(ctx context.Context, p *v1alpha1.DatabasePolicy, m Member, d time.Duration) {
	in, no := inv.InstanceOf(p, m)
	if no != nil || m.replication == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, watchTimeout)
	defer cancel()
	request := &agentpb.WatchPromotionRequest{Instance: in.GetId(), Duration: durationpb.New(d)}
	_, _ = inv.agents.WatchPromotion(ctx, m.Pod.Spec.NodeName, request)
}

func roleOf(s *agentpb.RoleStep) report.Role {
	switch role := report.Role(s.GetRole()); {
	case s.Up == nil:
		return report.Untold
	case !s.GetUp():
		return report.Silent
	case role == report.Primary || role == report.Replica:
		return role
	}
	return report.NoRole
}
