package node

import (
	"bytes"
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// explainAgent has a fixed set of instances and explains whichever one is requested.
type explainAgent struct {
	agentpb.UnimplementedAgentServer
	instances []*agentpb.Instance
}

func (a *explainAgent) Status(context.Context, *agentpb.StatusRequest) (*agentpb.StatusReply, error) {
	return &agentpb.StatusReply{Instances: a.instances}, nil
}

func (*explainAgent) Explain(_ context.Context, r *agentpb.ExplainRequest) (*agentpb.ExplainReply, error) {
	return &agentpb.ExplainReply{Instance: r.GetInstance(), Engine: "redis"}, nil
}

func TestExplainNeedsNoArgumentWithOneInstance(t *testing.T) {
	all := []*agentpb.Instance{{Id: "/a/orders", Name: "orders"}, {Id: "/b/orders", Name: "orders"}, {Id: "/c", Name: "cache"}}
	code, out, stderr := ctl(serve(t, &explainAgent{instances: all[:1]}), "explain")
	require.Zero(t, code, stderr)
	require.Contains(t, out, "/a/orders (redis)")

	several := serve(t, &explainAgent{instances: all})
	code, out, stderr = ctl(several, "explain")
	require.Equal(t, 2, code)
	require.Empty(t, out)
	require.Contains(t, stderr, "this node has 3 instances: specify one of /a/orders, /b/orders, cache")
	code, out, stderr = ctl(several, "explain", "cache")
	require.Zero(t, code, stderr)
	require.Contains(t, out, "cache (redis)")

	code, _, stderr = ctl(serve(t, &explainAgent{}), "explain")
	require.Equal(t, 2, code)
	require.Contains(t, stderr, "no database instances found")
}

func TestRollbackReasonIsPrintedOnce(t *testing.T) {
	var out bytes.Buffer
	f := stepPrinter{out: &out, lines: true}
	end := &agentpb.Resizing{State: "RolledBack", Step: "p99: 3x baseline; it has CPU 2 again"}
	require.Equal(t, end.GetStep(), f.outcome(end), "the reason has not been printed yet")
	f.print(&agentpb.Resizing{State: "RollingBack", Step: "restoring CPU 2: p99: 3x baseline"})
	require.Equal(t, "restoring CPU 2: p99: 3x baseline\n", out.String())
	require.Equal(t, "the resize was stopped for the reason above; it has CPU 2 again", f.outcome(end))
}

func TestDoctorEndsWithAVerdict(t *testing.T) {
	code, out, stderr := ctl(serve(t, &fakeAgent{}), "doctor")
	require.Zero(t, code, stderr)
	require.Equal(t, "Problems:\n  io-error  refused; by the kernel\n\nVerdict: 1 problem found\n", out)
}

func TestFaultExplainPrintsLabelledFields(t *testing.T) {
	code, out, stderr := ctl("/nonexistent", "fault", "explain", "freeze", "orders", "--duration", "30s")
	require.Zero(t, code, stderr)
	require.Regexp(t, `^Effect: .+\nScope: .*orders.*\nEnds: .*30s.*\nVerification: .+\n(Conflicts: .+\n)?$`, out)
}

func TestDefaultSocket(t *testing.T) {
	require.Equal(t, "/run/mooring/agent.sock", tree("mooringctl").Flag("socket").DefValue)
}
