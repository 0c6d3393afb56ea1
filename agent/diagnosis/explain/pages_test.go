package explain

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

func unreadBy(engine state.Engine, n uint64) trendbook.History {
	return on(engine, always(func(p *trend.Summary) {
		p.Unread.Encrypted = n
		p.Sessions.Unreadable = 2
	}))
}

func replicating(r trend.Replication) trendbook.History {
	return always(func(p *trend.Summary) { p.Replication = r })
}

// Each measurement is either checked or listed as not measured, and nothing is said about one that does not apply.
func TestCoverageOfAPage(t *testing.T) {
	noDisk := func(p *trend.Summary) {
		p.Fsync = trend.Quick{}
		p.Block = trend.Quick{}
		p.Replication = trend.Replication{}
	}
	bare := always(func(p *trend.Summary) { *p = trend.Summary{Start: p.Start, Length: p.Length} })
	gaps := always(func(p *trend.Summary) { p.Length -= 2 * seconds })
	for _, c := range []struct {
		history     trendbook.History
		says, omits string
	}{
		{always(), `100/s, mean 3 ms.*0 TCP`, `pool|logins|server counters|running|gap|estimated|at least|session\w* with`},
		{bare, `timing is disabled.*not read for.*fsync and block.*no active probe`, `coverage|digests,|transactions:|network: 0|the last`},
		{gaps, `2 s from .* gap in the history.*24 later gaps`, `the last`},
		{always(func(p *trend.Summary) {
			p.SocketBytes = 0
			p.Activity.Connections.Known = false
		}),
			`fail outside a statement.*socket byte counters`, `bytes observed`},
		{always(func(p *trend.Summary) { p.Waits[trend.Client].Known = false }), `digests, transactions`, `blocked in send`},
		{always(func(p *trend.Summary) { p.Fsync.Known = false }), `block I/O: 50/s`, `fsync`},
		{always(func(p *trend.Summary) { p.Block.Known = false }), `fsync: 30/s`, `block I/O`},
		{always(func(p *trend.Summary) { p.LoadSplit = p.Total.Time }), `statement time`, `including running`},
		{always(unanswered), `running for 60 s: digest tls`, `including running`},
		{always(func(p *trend.Summary) { p.Limits.MemoryBytes = 0 }), `in use, no limit`, `of the limit`},
		{always(missing, refusing("28P01")), `logins: 600.*server counters: 0% cache hits`, `checkpoint`},
		{calm(1, func(p *trend.Summary) { p.Activity.Checkpoints = 1 }), `1 checkpoint\b`, `cache hits`},
		{on(state.PgBouncer, always(noDisk)), `no connection to a data node`, `fsync|replication|pool: up`},
		{on(state.PgBouncer, always(pool(2, 0, 0))), `pool: up to 2`, `no connection`},
		{on(state.VTGate, always(pool(2, 0, 0))), `do not show its size`, `pool: up`},
		{on(state.VTGate, always()), `do not show its size`, `no connection`},
		{replicating(trend.Replication{ProbeFailing: true}), `probe is failing`, `no active probe|behind`},
		{replicating(trend.Replication{Stopped: true, ProbeFailing: true}), `replication: stopped`, `failing`},
		{replicating(trend.Replication{Known: true, Bytes: 1 << 20, Role: state.RoleReplica}), `0 µs behind`, `Mi behind|in seconds`},
		{unreadBy(state.PostgreSQL, 2000), `errors unknown.*at least 1 transaction open.*2 sessions with TLS`, `MongoDB`},
		{unreadBy(state.Redis, 2000), `errors unknown`, `may be open`},
		{unreadBy(state.MongoDB, 0), `idle MongoDB transactions`, `errors unknown`},
		{always(supplied(state.SupplySpace, "data", 1<<30, 9<<30)), `disk space \(data\) 1Gi of 9Gi`, `disk space,|rising`},
		{always(supplied(state.SupplyPageCache, "", 0, 1<<30)), `cache of 1Gi`, `cache 0`},
		{always(supplied(state.SupplyPageCache, "", 1<<20, 1<<30)), `cache 1Mi of 1Gi`, `cache of`},
		{always(supplied(state.SupplyThreads, "", 0, 50)), `threads 0 of 50`, `threads of`},
		{calm(1, func(p *trend.Summary) {
			p.Sessions.Access = []state.AccessEvent{{Kind: state.AccessUnchecked, Count: 1}}
		}), `not visible once`, `1 times`},
		{always(ago(9, 8, blockedBy(analyst, step), func(p *trend.Summary) { p.Sessions.Notes = []string{"a note"} })), `a note`, `gap`},
	} {
		p := page(c.history)
		text := strings.Join(slices.Concat(p.Checked, p.NotMeasured), "; ")
		assert.Regexp(t, c.says, text)
		assert.NotRegexp(t, c.omits, text, c.says)
	}
}

func TestNamesAppearOnlyOnRequest(t *testing.T) {
	standby := func(p *trend.Summary) { p.Sessions.Standby = "analyst" }
	for i, h := range []trendbook.History{
		minute(slowCommits, standby),
		minute(dearer, sentBy(orders, "analyst", 9)),
		minute(bloating, openTransaction),
		minute(bloating, holding(state.HeldSnapshot, state.HolderSlot)),
		minute(lagging, holding(state.HeldReplay, state.HolderSession)),
		minute(fullVolume, retaining),
		minute(openTransaction, func(p *trend.Summary) { p.OldestTransaction = time.Hour }),
	} {
		assert.NotRegexp(t, "analyst|sent by", fmt.Sprint(page(h)), i)
		f := warnings(h)[0]
		assert.Contains(t, fmt.Sprint(f.Evidence), "analyst", i)
		assert.NotContains(t, f.Title, "analyst", i)
	}
	assert.NotContains(t, fmt.Sprint(warnings(minute(sleeping, standby))), "analyst", "the standby is not the cause")
}

func retaining(p *trend.Summary) {
	p.Sessions.Holders = []state.Holder{{Of: state.HeldLog, Kind: state.HolderSlot, Name: "analyst", Amount: 9 << 30, Stalled: true}}
}
