package canary

import (
	"context"
	"errors"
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

	r.latest, err = s.latest(ctx)
	if err != nil {
		return r, err
	}

	// Read-only servers are checked too, so that a missing privilege shows before a failover.
	role := s.checkRole(ctx, settings)
	stopped := errors.Is(role, errStoppedReplica)
	switch {
	case role != nil && !errors.Is(role, errReplica):
		return r, role
	case role != nil && !stopped, r.multiPrimary, settings["read_only"] != "OFF":
		return r, nil
	}
	commit, err := s.needsAgreement(ctx, settings)
	if err != nil {
		return r, err
	}
	end := "ROLLBACK"
	if commit && !stopped {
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

// latest returns the highest write number that the server has stored.
func (s *mySQL) latest(ctx context.Context) (number int64, err error) {
	const query = "SELECT COALESCE(MAX(number), 0) FROM " + table + " WHERE experiment = ?"
	err = s.conn.QueryRowContext(ctx, query, s.experiment).Scan(&number)
	return number, mysqlError(err)
}

// needsAgreement reports whether commits wait for other servers.
func (s *mySQL) needsAgreement(ctx context.Context, settings mysqlSettings) (bool, error) {
	if settings.grouped() {
		return true, nil
	}
	on, replicas, err := s.semisynchronous(ctx, settings)
	if on && replicas == 0 {
		return false, errors.New("the server waits for a semisynchronous replica and has none")
	}
	return on, err
}
