package activeprobe

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestGaleraNodeIsPrimaryOnlyWhileItServes(t *testing.T) {
	for _, c := range []struct {
		name, provider, component, ready, local string
		role, note                              string
	}{
		{"synced", "Galera", "Primary", "ON", "4", state.RolePrimary, ""},
		{"donor", "Galera", "Primary", "ON", "2", state.RolePrimary, ""},
		{"catching up", "Galera", "Primary", "ON", "3", "", "not synchronized"},
		{"joining", "Galera", "Primary", "OFF", "1", "", "not synchronized"},
		{"partitioned", "Galera", "non-Primary", "OFF", "0", "", "not in the primary component"},
		{"disconnected", "Galera", "Disconnected", "OFF", "0", "", "not in the primary component"},
		{"without Galera", "", "Disconnected", "OFF", "", state.RolePrimary, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			const version = "10.11.6-MariaDB"
			_, r := ask(t, state.MariaDB, speakMySQL(version, saying{
				"SELECT VERSION()": {rows: [][]string{{"VERSION()"}, {version}}},
				"SET SESSION":      {},
				"read_only":        {rows: [][]string{{"ro"}, {"0"}}},
				"SLAVES STATUS":    {},
				"wsrep_": {rows: [][]string{
					{"Variable_name", "Value"}, {"wsrep_provider_name", c.provider}, {"wsrep_cluster_status", c.component},
					{"wsrep_ready", c.ready}, {"wsrep_local_state", c.local},
				}},
			}))
			require.Equal(t, c.role, r.role)
			require.Equal(t, c.provider != "", r.multiPrimary)
			require.Contains(t, r.note, c.note)
			require.Equal(t, c.role == "", r.replicating != nil && !*r.replicating)
		})
	}
}
