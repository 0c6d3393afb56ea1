package inspect

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/query"
)

func TestChangesAreClaimedOnlyForTheObservedTime(t *testing.T) {
	at := func(hour int) *timestamppb.Timestamp {
		return timestamppb.New(time.Date(2027, 1, 5, hour, 0, 0, 0, time.UTC))
	}
	for title, reply := range map[string]*agentpb.InspectReply{
		"No changes since 2027-01-05T10:00:00Z":                            {KnownSince: at(9)},
		"No changes since 2027-01-05T11:00:00Z (earlier ones are unknown)": {KnownSince: at(11)},
		"No changes since 2027-01-05T11:00:00Z (earlier ones were lost)":   {KnownSince: at(11), ChangesLost: true},
		"No changes since 2027-01-05T12:00:00Z (earlier ones are unknown)": {Time: at(12)},
	} {
		a := &query.Audit{Since: at(10).AsTime()}
		limitToKnown(a, []reading{{reply: &agentpb.InspectReply{KnownSince: at(1)}}, {reply: reply}, {}})
		require.Equal(t, title, a.ChangesTitle())
	}
}
