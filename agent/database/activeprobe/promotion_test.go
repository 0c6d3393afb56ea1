package activeprobe

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestWatchedPromotionIsSeenAtOnce(t *testing.T) {
	f := newFake()
	f.answers = func() (reading, error) { return reading{role: state.RoleReplica}, nil }
	requireUsualPeriod := func(t *testing.T) {
		before := f.count(&f.reads)
		after(2 * spec().Read)
		require.Equal(t, before+2, f.count(&f.reads))
	}
	probing(t, f, spec(), func(t *testing.T, p *Prober) {
		after(time.Minute)
		p.WatchPromotion("a", time.Second)
		after(2 * time.Second)
		requireUsualPeriod(t)

		p.WatchPromotion("a", time.Minute)
		after(time.Second)
		f.set(func() { f.answers = primary })
		after(promotionPeriod)
		require.Equal(t, state.RolePrimary, p.Results()["a"].Role)
		requireUsualPeriod(t)
	})
}

func TestOnlyAddressesAreReportedAsUpstreams(t *testing.T) {
	for address, valid := range map[string]bool{
		"10.0.0.1:6379": true, "[fd00::1]:5432": true, "pg-0.pg.shop.svc:5432": true,
		":": false, "/run/postgresql:5432": false, "a\xff:1": false,
	} {
		require.Equal(t, valid, sanitized(state.Replication{Upstream: address}).Upstream != "", address)
	}
}
