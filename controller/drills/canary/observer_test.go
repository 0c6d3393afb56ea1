package canary

import (
	"context"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOnlyRejectedLoginsAreLimitedToOneASecond(t *testing.T) {
	for failure, want := range map[error]int{errNotServing: 10, syscall.ECONNREFUSED: 38} {
		synctest.Test(t, func(t *testing.T) {
			logins := 0
			failing := engine{open: func(context.Context, *login, dialFunc) (session, error) {
				logins++
				return nil, failure
			}}
			o := &observer{route: &route{engine: failing}, ledger: newLedger(), history: newHistory()}
			o.history.add("orders-1", 0)
			ctx, cancel := context.WithTimeout(t.Context(), 9500*time.Millisecond)
			defer cancel()
			o.probe(ctx, "orders-1", "")
			require.InEpsilon(t, want, logins, 0.2, failure)
		})
	}
}
