package resize

import (
	"regexp"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/mooring-dev/mooring/agent/agentpb"
	"github.com/mooring-dev/mooring/controller/fleet"
	"github.com/mooring-dev/mooring/controller/internal/inventory"
)

// detailOf returns the typed reason of an agent's error, or nil.
func detailOf(err error) *agentpb.Rejection {
	for _, d := range status.Convert(err).Details() {
		if r, ok := d.(*agentpb.Rejection); ok {
			return r
		}
	}
	return nil
}

// reasonOf classifies an agent's error. Agents up to v0.5.0 send only a message.
func reasonOf(err error) agentpb.Rejection_Reason {
	if d := detailOf(err); d != nil || err == nil {
		return d.GetReason()
	}
	switch text := fleet.Text(err); {
	case strings.Contains(text, ", where it is: "):
		return agentpb.Rejection_ABOVE_NUMA_NODE
	case strings.Contains(text, "red line"):
		return agentpb.Rejection_ABOVE_RED_LINE
	case status.Code(err) == codes.OutOfRange, strings.Contains(text, "more than this machine has"):
		return agentpb.Rejection_ABOVE_NODE
	case status.Code(err) == codes.InvalidArgument && strings.Contains(text, "that this agent knows"):
		return agentpb.Rejection_UNSUPPORTED
	}
	return agentpb.Rejection_UNSPECIFIED
}

// legacyAdvice matches what Rejection.cli_advice would contain for agents up to v0.5.0.
var legacyAdvice = regexp.MustCompile("; see `mooringctl pool`.*$|: (retry later|try again then), or use --force$")

// causeOf returns an agent's message without the advice for users of the node's CLI.
func causeOf(err error) string {
	if d := detailOf(err); d != nil {
		return strings.TrimSuffix(inventory.AgentCause(err), d.GetCliAdvice())
	}
	return legacyAdvice.ReplaceAllString(inventory.AgentCause(err), "")
}

// unsupportedRequest reports whether an agent is too old to know a request.
func unsupportedRequest(err error) bool { return reasonOf(err) == agentpb.Rejection_UNSUPPORTED }

// capacityReason returns the condition reason for an agent's capacity error, or "" for other errors.
func capacityReason(err error) string {
	return map[agentpb.Rejection_Reason]string{
		agentpb.Rejection_ABOVE_RED_LINE:  reasonAboveRed,
		agentpb.Rejection_ABOVE_NODE:      reasonAboveNode,
		agentpb.Rejection_ABOVE_NUMA_NODE: reasonAboveNUMA,
	}[reasonOf(err)]
}
