package guard

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/measure"
)

// thousandCalls is one step that starts at noon.
func thousandCalls(errors uint64, unread *agentpb.Unread) []measure.Measured {
	return measure.Steps(&agentpb.HistoryReply{Engine: "postgresql", Steps: []*agentpb.HistoryStep{{
		Start: timestamppb.New(noon), Length: durationpb.New(MinWindow), Statements: true, Calls: 1000, Errors: errors,
		P99: durationpb.New(time.Millisecond), Unread: unread,
		Waits: map[string]*durationpb.Duration{"throttled": durationpb.New(0)},
	}}})
}

func TestErrorGuardThatCannotSeeIsRejected(t *testing.T) {
	limit := &crdtypes.GuardLimit{MaxErrors: "5%"}
	for want, unread := range map[string]*agentpb.Unread{
		"90% of requests (TLS); set statements.tlsText": {Encrypted: 900},
		"2% of requests (compressed); disable":          {Compressed: 20},
		"did not report":                                nil,
	} {
		_, _, err := NewGuard(limit, thousandCalls(0, unread))
		require.ErrorContains(t, err, want)
	}

	_, applies, err := NewGuard(limit, thousandCalls(0, &agentpb.Unread{Encrypted: 9, Textless: 900}))
	require.NoError(t, err, "nearly all replies are read")
	require.True(t, applies)
}

func TestDefaultResizeGuardsWorkWithTLS(t *testing.T) {
	before := thousandCalls(0, &agentpb.Unread{Encrypted: 1000})
	limits := DefaultLimits(before, true, true)
	require.Len(t, limits, 2)
	for i := range limits {
		_, applies, err := NewGuard(&limits[i], before)
		require.NoError(t, err)
		require.True(t, applies)
	}
}

func TestErrorGuardTriggersWhenTrafficBecomesUnreadable(t *testing.T) {
	s, _, err := NewGuard(&crdtypes.GuardLimit{MaxErrors: "5%"}, thousandCalls(0, &agentpb.Unread{}))
	require.NoError(t, err)
	half := &agentpb.Unread{Encrypted: 500}

	v, err := Evaluate(&s, thousandCalls(0, half), noon, noon, noon.Add(MinWindow))
	require.NoError(t, err)
	require.Contains(t, v.Broken, "the error rate was unknown for 10s")
	require.Empty(t, Worst(&s, v.Worst), "0% was not measured")

	v, err = Evaluate(&s, thousandCalls(100, half), noon, noon, noon.Add(MinWindow))
	require.NoError(t, err)
	require.Equal(t, "errors 10% for 10s (limit: 5%)", v.Broken, "the visible errors alone exceed the limit")
}
