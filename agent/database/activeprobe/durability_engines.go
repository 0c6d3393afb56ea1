package activeprobe

import (
	"cmp"
	"errors"
	"path"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/pgfiles"
)

// postgresDurability returns a row even if no standby is connected. Without pg_read_all_stats, a standby has no state.
const postgresDurability = `/* mooring */ SELECT names, pid, state, application_name, host(client_addr), sync_priority,
pg_wal_lsn_diff(flush_lsn, '0/0') AS received, pg_wal_lsn_diff(pg_current_wal_flush_lsn(), '0/0') AS position
FROM current_setting('synchronous_standby_names') names LEFT JOIN pg_stat_replication ON true ORDER BY pid LIMIT 65`

// readDurability ignores synchronous_commit, which each session can change.
func (s *postgres) readDurability(last *state.Active) (*durabilityReading, error) {
	if last.Role != state.RolePrimary {
		return nil, nil
	}
	rows, err := s.query(postgresDurability)
	if len(rows) == 0 {
		return nil, err
	}

	r := &durabilityReading{}
	r.Needed = pgfiles.NeededStandbys(rows[0]["names"])
	r.Rule = pgfiles.StandbysSetting
	r.Position.Offset = countOf(rows[0]["position"])
	r.Listed = len(rows) <= maxStandbys
	for _, row := range rows {
		if row["pid"] != "" && row["state"] == "" {
			r.Listed = false
		}
		if row["received"] == "" { // a backup, or a standby that has not replied yet
			continue
		}
		standby := state.Standby{
			Name: row["application_name"], Host: row["host"],
			Acknowledges: row["state"] == "streaming" && countOf(row["sync_priority"]) > 0,
		}
		r.standbys = append(r.standbys, standbyReading{standby, countOf(row["received"])})
	}
	return r, nil
}

func (s *redisVoter) readDurability(last *state.Active) (*durabilityReading, error) {
	if last.Role != state.RolePrimary {
		return nil, nil
	}
	info, err := s.r.do("INFO", "replication")
	if err != nil {
		return nil, err
	}
	r := redisDurability(string(info.text))
	if r.Needed == 0 || time.Since(s.denied["CONFIG"]) < redisDeniedPause {
		return r, nil
	}

	setting, err := s.r.do("CONFIG", "GET", "min-*-to-write")
	f, failed := errors.AsType[*Failure](err)
	if failed && f.Answered {
		s.denied["CONFIG"] = time.Now()
		return r, nil
	}
	if len(setting.list) >= 2 {
		r.Needed = int(amountOf(string(setting.list[1].text)))
		r.Rule = "min-replicas-to-write"
	}
	return r, err
}

// redisDurability parses a primary's INFO replication. That shows whether min-replicas-to-write is set, but not its
// value, so all good replicas count as needed.
func redisDurability(info string) *durabilityReading {
	r := &durabilityReading{}
	r.Listed = true
	for line := range strings.FieldsSeq(info) {
		switch name, value, _ := strings.Cut(line, ":"); {
		case name == "master_repl_offset":
			r.Position.Offset = countOf(value)
		case name == "min_slaves_good_slaves":
			r.Needed = max(1, int(amountOf(value)))
			r.Rule = "min-replicas-to-write, whose value the probe may not read"
		case strings.HasPrefix(name, "slave") && strings.HasPrefix(value, "ip="):
			r.standbys = append(r.standbys, redisStandby(value))
		}
	}
	return r
}

// redisStandby parses "ip=10.0.0.2,port=6379,state=online,offset=14,lag=0".
func redisStandby(text string) standbyReading {
	fields := map[string]string{}
	for pair := range strings.SplitSeq(text, ",") {
		name, value, _ := strings.Cut(pair, "=")
		fields[name] = value
	}
	standby := state.Standby{Host: fields["ip"], Port: int(amountOf(fields["port"])), Acknowledges: fields["state"] == "online"}
	return standbyReading{standby, countOf(fields["offset"])}
}

// The names of the semisynchronous plugin's variables depend on its version.
const (
	mysqlSourceVariables = `SHOW /* mooring */ GLOBAL VARIABLES WHERE Variable_name IN ('server_id', 'server_uuid', 'gtid_mode',
'rpl_semi_sync_master_enabled', 'rpl_semi_sync_source_enabled',
'rpl_semi_sync_master_wait_for_slave_count', 'rpl_semi_sync_source_wait_for_replica_count')`
	mysqlAcknowledges = `SHOW /* mooring */ GLOBAL STATUS WHERE Variable_name IN
('Rpl_semi_sync_slave_status', 'Rpl_semi_sync_replica_status')`
	mariaPosition = `SHOW /* mooring */ STATUS WHERE Variable_name IN ('Binlog_snapshot_file', 'Binlog_snapshot_position')`
	mysqlExecuted = `/* mooring */ SELECT @@GLOBAL.gtid_executed AS executed`
)

// readDurability counts a semisynchronous replica as needed even with a timeout: commits wait until it expires, and
// are no longer safe afterward. A source does not report its replicas' positions.
func (s *mysqlSession) readDurability(last *state.Active) (*durabilityReading, error) {
	if last.Role != state.RolePrimary {
		return s.replicaDurability()
	}
	v, err := s.globalStatus(mysqlSourceVariables)
	if err != nil {
		return nil, err
	}

	r := &durabilityReading{}
	if v["rpl_semi_sync_master_enabled"] == "ON" || v["rpl_semi_sync_source_enabled"] == "ON" {
		count := cmp.Or(v["rpl_semi_sync_source_wait_for_replica_count"], v["rpl_semi_sync_master_wait_for_slave_count"], "1")
		r.Needed = int(amountOf(count))
		r.Rule = "semisynchronous replication"
	}
	r.Position, err = s.sourcePosition(v)
	if err != nil && !asFailure(err).Answered {
		return nil, err
	}
	return r, nil
}

// sourcePosition prefers the ways that do not take the lock of the binary log, which a commit holds on a full disk.
func (s *mysqlSession) sourcePosition(variables map[string]string) (state.LogPosition, error) {
	if s.maria {
		status, err := s.globalStatus(mariaPosition)
		return binlogPosition(variables["server_id"], status["Binlog_snapshot_file"], status["Binlog_snapshot_position"]), err
	}
	if variables["gtid_mode"] == "ON" {
		rows, err := s.query(mysqlExecuted)
		if len(rows) == 0 {
			return state.LogPosition{}, err
		}
		return gtidPosition(variables["server_uuid"], rows[0]["executed"]), nil
	}

	replicas, err := s.query(mysqlReplicas)
	if len(replicas) == 0 {
		return state.LogPosition{}, err
	}
	rows, err := s.query("SHOW /* mooring */ BINARY LOG STATUS")
	if err != nil && asFailure(err).Detail == "error 1064" { // before MySQL 8.2
		rows, err = s.query("SHOW /* mooring */ MASTER STATUS")
	}
	if len(rows) == 0 {
		return state.LogPosition{}, err
	}
	return binlogPosition(variables["server_id"], rows[0]["File"], rows[0]["Position"]), nil
}

func (s *mysqlSession) replicaDurability() (*durabilityReading, error) {
	channels, err := s.status()
	if len(channels) != 1 {
		return nil, err
	}
	status, err := s.globalStatus(mysqlAcknowledges)
	if err != nil {
		return nil, err
	}

	r := &durabilityReading{}
	c := channels[0]
	r.Acknowledges = status["Rpl_semi_sync_slave_status"] == "ON" || status["Rpl_semi_sync_replica_status"] == "ON"
	r.Position = binlogPosition(column(c, "Source_Server_Id"), column(c, "Source_Log_File"), column(c, "Read_Source_Log_Pos"))
	if c["Executed_Gtid_Set"] != "" || c["Auto_Position"] == "1" {
		r.Position = gtidPosition(column(c, "Source_UUID"), c["Executed_Gtid_Set"]+","+c["Retrieved_Gtid_Set"])
	}
	return r, nil
}

// binlogPosition orders positions by the number of their file, as in "binlog.000012", and then by their offset.
func binlogPosition(serverID, file, offset string) state.LogPosition {
	const offsetBits = 40
	number := countOf(strings.TrimPrefix(path.Ext(file), "."))
	if number == 0 || serverID == "" {
		return state.LogPosition{}
	}
	return state.LogPosition{Log: state.Truncate(serverID, maxName, ""), Offset: number<<offsetBits + countOf(offset)}
}

// gtidPosition returns the last transaction of one source in a set such as "UUID:1-7:9,UUID:1-3".
func gtidPosition(source, set string) state.LogPosition {
	p := state.LogPosition{Log: state.Truncate(source, maxName, "")}
	for part := range strings.SplitSeq(set, ",") {
		intervals, own := strings.CutPrefix(strings.TrimSpace(part), source+":")
		if !own {
			continue
		}
		for interval := range strings.SplitSeq(intervals, ":") {
			first, last, _ := strings.Cut(interval, "-")
			if countOf(first) == 0 {
				break // a tag, whose transactions have numbers of their own
			}
			p.Offset = max(p.Offset, countOf(cmp.Or(last, first)))
		}
	}
	return p
}

// readDurability counts the majority as needed whatever the default is, because clients and the server itself ask for
// it. A secondary already measures its lag against the primary.
func (s *mongodb) readDurability(last *state.Active) (*durabilityReading, error) {
	if last.Role != state.RolePrimary || last.Replication.Group == "" {
		return nil, nil
	}
	rows, err := s.execute(`{"replSetGetStatus": 1, "maxTimeMS": 1000}`, "writeMajorityCount")
	if err != nil || rows[0][0] == "" {
		return nil, err
	}
	r := &durabilityReading{}
	r.Needed = max(0, int(amountOf(rows[0][0]))-1)
	r.Rule = `the write concern "majority"`
	if s.noDefaultConcern {
		return r, nil
	}

	rows, err = s.execute(`{"getDefaultRWConcern": 1, "inMemory": true, "maxTimeMS": 1000}`, "defaultWriteConcern/w")
	if err != nil && asFailure(err).Answered {
		s.noDefaultConcern = asFailure(err).Reason != ReasonTimeout
		return r, nil
	}
	if err != nil {
		return nil, err
	}
	others := int(amountOf(rows[0][0])) - 1
	if others > r.Needed {
		r.Needed = others
		r.Rule = "the default write concern"
	}
	return r, nil
}
