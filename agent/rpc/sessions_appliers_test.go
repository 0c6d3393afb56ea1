package rpc

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestSessionsListEachApplierOnce(t *testing.T) {
	applier := func(id uint64) state.Holder {
		return state.Holder{
			Of:      state.HeldApplier,
			Session: state.Session{ID: id, Age: time.Minute, Wait: "applying", Text: "delete from t"},
		}
	}
	in := &state.InstanceStatus{
		Active:   &state.Active{Holders: []state.Holder{applier(7), applier(8), {Of: state.HeldSnapshot}}},
		Sessions: &state.Sessions{List: []state.Session{{ID: 8}}, NoText: true},
	}
	all := sessionsToPB(in).GetSessions()
	require.Len(t, all, 2)
	for _, x := range all {
		require.Equal(t, []any{time.Minute, "applying", ""}, []any{x.GetAge().AsDuration(), x.GetWait(), x.GetText()})
	}
}
