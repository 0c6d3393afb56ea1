package canary

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
)

// probe checks whether the server accepts writes. It normally rolls its write back, because a commit on
// a previous primary is an errant transaction that keeps the server from replicating again. It commits
// only with group or semisynchronous replication, where a write also depends on other servers.
func (s *mySQL) probe(ctx context.Context, key int64) (r probeResult, err error) {
	settings, err := s.settings(ctx)
	if err != nil {
		return r, err
	}
	r.multiPrimary = settings.multiPrimary()
	err = s.conn.QueryRowContext(ctx, "SELECT COALESCE(MAX(number), 0) FROM "+table+" WHERE experiment = ?",
		s.experiment).Scan(&r.latest)
	if err != nil || r.multiPrimary || settings["read_only"] != "OFF" {
		return r, mysqlError(err)
	}
	if replica, err := s.replicating(ctx); err != nil || replica {
		return r, err
	}
	commit, err := s.needsAgreement(ctx, settings)
	if err != nil {
		return r, err
	}
	end := "ROLLBACK"
	if commit {
		end = "COMMIT"
	}
	if err := s.exec(ctx, "BEGIN"); err != nil {
		return r, err
	}
	err = s.exec(ctx, "INSERT INTO "+table+" (experiment, number) VALUES (?, ?) "+
		"ON DUPLICATE KEY UPDATE probes = probes + 1", s.experiment, key)
	if err != nil {
		return r, err
	}
	r.writable = true
	return r, s.exec(ctx, end)
}

// replicating reports whether a replication thread runs. Many replicas do not set read_only.
func (s *mySQL) replicating(ctx context.Context) (running bool, err error) {
	each := func(names []string, row []sql.RawBytes) {
		for i, name := range names {
			running = running || strings.HasSuffix(name, "_Running") && string(row[i]) != "No"
		}
	}
	statement := "SHOW REPLICA STATUS"
	if s.mariaDB {
		statement = "SHOW ALL SLAVES STATUS"
	}
	if err = s.query(ctx, statement, each); isMySQLError(err, mysqlSyntax) {
		err = s.query(ctx, "SHOW SLAVE STATUS", each) // before MySQL 8.0.22
	}
	if err != nil {
		return false, fmt.Errorf("read the replication status: %w", err)
	}
	return running, nil
}

// needsAgreement reports whether commits wait for other servers.
func (s *mySQL) needsAgreement(ctx context.Context, settings mysqlSettings) (bool, error) {
	if settings.grouped() || settings["rpl_semi_sync_source_enabled"] != "ON" {
		return settings.grouped(), nil
	}
	status, err := s.show(ctx, "SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_%'")
	if err != nil || status["rpl_semi_sync_source_status"] != "ON" {
		return false, err
	}
	if status["rpl_semi_sync_source_clients"] == "0" {
		return false, errors.New("the server waits for a semisynchronous replica and has none")
	}
	return true, nil
}
