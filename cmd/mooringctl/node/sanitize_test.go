package node

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// steers has a terminal take a title, and clears it by a character of its own.
const steers = "\x1b]0;title\x07\u009b2J"

// loud is an agent that repeats what a pod has written.
type loud struct {
	agentpb.UnimplementedAgentServer
}

func (loud) Apply(context.Context, *agentpb.ApplyRequest) (*agentpb.ApplyReply, error) {
	return &agentpb.ApplyReply{
		Instance: steers, Reasons: []string{steers}, Changes: []string{steers},
		Fault: &agentpb.Fault{Kind: "net-delay", Params: map[string]string{"peers": steers}, Error: steers},
	}, nil
}

func TestAgentOutputIsSanitized(t *testing.T) {
	socket := serve(t, loud{})
	code, out, stderr := ctl(socket, "pin", "orders")
	require.Zero(t, code, stderr)
	require.Contains(t, out, "?]0;title??2J\nchanged: ?]0;title??2J\n")
	require.Contains(t, out, "peers=?]0;title??2J")
	require.NotRegexp(t, "[\x1b\x07\u009b]", out)
	code, out, stderr = ctl(socket, "pin", "orders", "-o", "json")
	require.Zero(t, code, stderr)
	require.Contains(t, out, `\u001b]0;title`, "programs get what there is")

	f := &fakeAgent{fail: status.Error(codes.FailedPrecondition, "refused: "+steers+"\nand more")}
	code, _, stderr = ctl(serve(t, f), "pin", "orders")
	require.Equal(t, 1, code)
	require.Equal(t, "mooringctl: refused: ?]0;title??2J\nand more\n", stderr)
}
