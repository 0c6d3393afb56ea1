package advice

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/supply"
)

func TestAdviceForShortages(t *testing.T) {
	next := func(e state.Engine, kind state.SupplyKind, h *state.Holder) string {
		row := supply.Row{Supply: state.Supply{Kind: kind}, Holder: h}
		return Reader{Engine: e}.Next(ForShortage(e, supply.Shortage{Row: row}))
	}
	for kind := state.SupplySpace; kind <= state.SupplyMultixactIDs; kind++ {
		assert.NotEmpty(t, next(state.TiDB, kind, nil), kind)
	}

	slot := &state.Holder{Of: state.HeldLog, Kind: state.HolderSlot}
	assert.Regexp(t, "pg_replication_slots.*expand the volume", next(state.PostgreSQL, state.SupplySpace, slot))
	assert.NotRegexp(t, "catch up.*catch up", next(state.PostgreSQL, state.SupplySlotLog, slot))
	assert.Contains(t, next(state.MariaDB, state.SupplySpace, nil), "PURGE")
	assert.Contains(t, next(state.Valkey, state.SupplyMemory, nil), "maxmemory")
	assert.Regexp(t, "each database.*relkind", next(state.PostgreSQL, state.SupplyTransactionIDs, nil),
		"pg_class covers one database, and its indexes and views have the highest age")
	pool := &state.Holder{Of: state.HeldConnections, Kind: state.HolderClients}
	assert.NotContains(t, next(state.MySQL, state.SupplyConnections, pool), "CLIENT LIST")
}
