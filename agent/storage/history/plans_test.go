package history

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

func TestPlansAreStoredAndRemovedWithTheTexts(t *testing.T) {
	n := newNode(t, t.TempDir())
	plan := func(index string, at time.Time) *agentpb.ExecutionPlan {
		return &agentpb.ExecutionPlan{
			Digest: "d", FirstSeen: timestamppb.New(at), LastSeen: timestamppb.New(at), Root: &agentpb.PlanNode{Index: index},
		}
	}
	n.cfg.Plans = func(string) []*agentpb.ExecutionPlan {
		return []*agentpb.ExecutionPlan{plan("later_index", night.Add(time.Second)), plan("earlier_index", night)}
	}
	n.run(2 * time.Minute)
	n.restart()
	stored, err := n.Plans(t.Context(), n.query())
	require.NoError(t, err)
	require.Len(t, stored, 2)
	require.Equal(t, "earlier_index", stored[0].GetRoot().GetIndex())
	require.NotContains(t, n.read().Texts, planKey(stored[0]))

	n.HideTexts(n.query().Identity)
	n.wait(time.Hour)
	require.False(t, n.diskContains("earlier_index"))
}
