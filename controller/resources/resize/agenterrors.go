package resize

import (
	"strings"

	"google.golang.org/grpc/status"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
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

// reasonOf classifies an agent's error.
func reasonOf(err error) agentpb.Rejection_Reason { return detailOf(err).GetReason() }

// causeOf returns an agent's message without the advice for users of the node's CLI.
func causeOf(err error) string {
	return strings.TrimSuffix(inventory.AgentCause(err), detailOf(err).GetCliAdvice())
}

// capacityReason returns the condition reason for an agent's capacity error, or "" for other errors.
func capacityReason(err error) string {
	return map[agentpb.Rejection_Reason]string{
		agentpb.Rejection_ABOVE_RED_LINE:  reasonAboveRed,
		agentpb.Rejection_ABOVE_NODE:      reasonAboveNode,
		agentpb.Rejection_ABOVE_NUMA_NODE: reasonAboveNUMA,
	}[reasonOf(err)]
}
