package activeprobe

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/database/locktree"
)

type standbyReader interface{ awaitedStandby() (string, error) }

// readStandby returns state.Active.AwaitedStandby. It sends no query unless a commit waits.
func readStandby(s waitsReader, g *locktree.Graph) (string, error) {
	for _, n := range g.Nodes {
		if r, ok := s.(standbyReader); ok && locktree.ForStandby(n.Session) {
			return r.awaitedStandby()
		}
	}
	return "", nil
}

// postgresStandbys returns a row even if no standby is connected.
const postgresStandbys = `/* mooring */ SELECT names, sync_state, application_name, host(client_addr),
pg_wal_lsn_diff(pg_current_wal_flush_lsn(), flush_lsn) AS flushed,
pg_wal_lsn_diff(pg_current_wal_flush_lsn(), replay_lsn) AS replayed
FROM current_setting('synchronous_standby_names') names
LEFT JOIN pg_stat_replication ON sync_state IN ('sync', 'quorum') ORDER BY flushed DESC, replayed DESC LIMIT 8`

func (s *postgres) awaitedStandby() (string, error) {
	rows, err := s.query(postgresStandbys)
	if len(rows) == 0 {
		return "", err
	}

	setting := fmt.Sprintf("synchronous_standby_names = %.128q", rows[0]["names"])
	// Replay delays only the commits with remote_apply.
	for _, stage := range []string{"flushed", "replayed"} {
		var behind []string
		for _, r := range rows {
			if n, _ := strconv.ParseFloat(r[stage], 64); n > 0 {
				behind = append(behind, fmt.Sprintf("standby %.63q (%.45s) has not %s %s of WAL",
					r["application_name"], cmp.Or(r["host"], state.ClientLocal), stage, units.FormatBytes(n, rounded)))
			}
		}
		if behind != nil {
			return strings.Join(behind, ", ") + "; " + setting, nil
		}
	}

	if rows[0]["sync_state"] == "" {
		return "no standby of " + setting + " is streaming", nil
	}
	return fmt.Sprintf("%s needs more standbys than the %d streaming, or the wait has just ended", setting, len(rows)), nil
}

const mysqlReplicas = `/* mooring */ SELECT HOST AS host FROM information_schema.PROCESSLIST
WHERE COMMAND LIKE 'Binlog Dump%' ORDER BY HOST LIMIT 8`

// awaitedStandby lists all replicas, because a source reports neither which are semi-synchronous nor their positions.
func (s *mysqlSession) awaitedStandby() (string, error) {
	rows, err := s.query(mysqlReplicas)
	var hosts []string
	for _, r := range rows {
		hosts = append(hosts, state.Truncate(r["host"], maxName, ""))
	}

	switch {
	case err != nil:
		return "", err
	case hosts == nil:
		return "commits need a semi-synchronous replica, and none is connected", nil
	}
	return "commits wait for a semi-synchronous replica; connected replicas: " + strings.Join(hosts, ", "), nil
}
