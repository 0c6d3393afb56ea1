package canary

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAnInstanceThatRejectsLoginsGetsOneASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logins := 0
		starting := engine{open: func(context.Context, *login, dialFunc) (session, error) {
			logins++
			return nil, errNotServing
		}}
		o := &observer{route: &route{engine: starting}, ledger: newLedger(), history: newHistory()}
		o.history.add("orders-1", 0)
		ctx, cancel := context.WithTimeout(t.Context(), 9500*time.Millisecond)
		defer cancel()
		o.probe(ctx, "orders-1", "")
		require.InDelta(t, 10, logins, 1)
	})
}
