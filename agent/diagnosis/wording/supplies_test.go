package wording

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/supply"
)

func TestShortages(t *testing.T) {
	slot := &state.Holder{Of: state.HeldLog, Kind: state.HolderSlot, Name: "cdc", Amount: 1 << 30, Stalled: true}
	clients := &state.Holder{Of: state.HeldConnections, Kind: state.HolderClients, Amount: 80}
	session := &state.Holder{Of: state.HeldSnapshot, Kind: state.HolderSession, Session: state.Session{ID: 7}}
	row := func(kind state.SupplyKind, used, limit int64, h *state.Holder) supply.Row {
		return supply.Row{Supply: state.Supply{Kind: kind, Used: used, Limit: limit}, Holder: h}
	}
	growing := row(state.SupplyThreads, 6, 9, nil)
	dropping := row(state.SupplyListenQueue, 0, 0, nil)
	growing.Growth = 1
	dropping.Overflows = 3
	for want, s := range map[string]supply.Shortage{
		`^the log cannot be recycled; an inactive replication slot retains.*slots 1Gi\|.*\("cdc"\)`: {
			Level: supply.Low, Row: row(state.SupplySlotLog, 1<<30, 0, slot),
		},
		`^running out of disk space: 90% full; an inactive`: {Level: supply.Low, Row: row(state.SupplySpace, 9, 10, slot)},
		`^running out of transaction IDs.*a session \(ID 7\)`: {
			Level: supply.Low,
			Row:   row(state.SupplyTransactionIDs, 9, 10, session),
		},
		`connections\)\|connections 90 of 90\|a group of clients holds 80`: {Row: row(state.SupplyConnections, 90, 90, clients)},
		`full in 3 s.*rising by 3600 an hour$`:                             {Level: supply.Low, Row: growing, Left: 3 * time.Second},
		`connections\|3 were dropped at the limit$`:                        {Row: dropping},
		`\|cache of 1Gi\|20% of lookups miss it`:                           {Row: row(state.SupplyPageCache, 0, 1<<30, nil), Misses: 0.2},
	} {
		assert.Regexp(t, want, shortageTitle(state.PostgreSQL, s)+"|"+strings.Join(shortageEvidence(s, true), "|"))
	}
}
