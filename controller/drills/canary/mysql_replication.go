package canary

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// mysqlSettings maps lowercase server variable names to values. In the names, "master" is replaced by
// "source".
type mysqlSettings map[string]string

func (s *mySQL) settings(ctx context.Context) (mysqlSettings, error) {
	return s.show(ctx, "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('read_only', 'wsrep_on', 'wsrep_provider', "+
		"'group_replication_group_name', 'group_replication_single_primary_mode', "+
		"'rpl_semi_sync_master_enabled', 'rpl_semi_sync_source_enabled')")
}

func (s *mySQL) show(ctx context.Context, statement string) (mysqlSettings, error) {
	values := mysqlSettings{}
	return values, s.query(ctx, statement, func(_ []string, row []sql.RawBytes) {
		values[strings.Replace(strings.ToLower(string(row[0])), "master", "source", 1)] = string(row[1])
	})
}

func (v mysqlSettings) grouped() bool { return v["group_replication_group_name"] != "" }

func (v mysqlSettings) galera() bool { return state.IsGalera(v["wsrep_provider"], v["wsrep_on"]) }

func (v mysqlSettings) multiPrimary() bool {
	return v.galera() || v.grouped() && v["group_replication_single_primary_mode"] == "OFF"
}

// checkPrimary does not rely on read_only. Many replicas do not set it, and neither does a group member between its
// start and START GROUP_REPLICATION. A commit there is an errant transaction, which keeps the server from rejoining.
func (s *mySQL) checkPrimary(ctx context.Context) error { return s.checkRole(ctx, s.atLogin) }

func (s *mySQL) checkRole(ctx context.Context, settings mysqlSettings) error {
	if settings.grouped() {
		if primary, _, err := s.group(ctx); err != nil || !primary {
			return cmp.Or(err, errReplica)
		}
	}

	switch configured, running, err := s.replication(ctx); {
	case err != nil:
		return err
	case running, configured && settings["read_only"] != "OFF":
		return errReplica
	case configured:
		// MOCO promotes a replica without removing its source. Semisynchronous replicas show that it is the primary.
		if _, replicas, err := s.semisynchronous(ctx, settings); err != nil || replicas == 0 {
			return cmp.Or(err, errStoppedReplica)
		}
	}
	return nil
}

// group reports whether the server is an online primary of its group, and how many members are online.
func (s *mySQL) group(ctx context.Context) (primary bool, online int, err error) {
	const members = "SELECT MEMBER_ID = @@server_uuid AS own, m.* FROM performance_schema.replication_group_members m " +
		"WHERE MEMBER_STATE = 'ONLINE'"
	err = s.query(ctx, members, func(names []string, row []sql.RawBytes) {
		online++
		if string(row[0]) == "1" {
			// MySQL 5.7 has no role column. Its secondaries set super_read_only.
			role := slices.Index(names, "MEMBER_ROLE")
			primary = role < 0 || string(row[role]) == "PRIMARY"
		}
	})
	if err != nil {
		return false, 0, fmt.Errorf("read the state of the replication group: %w", err)
	}
	return primary, online, nil
}

// replication reports whether the server has a source outside its group, and whether a thread replicates from it.
func (s *mySQL) replication(ctx context.Context) (configured, running bool, err error) {
	each := func(names []string, row []sql.RawBytes) {
		if i := slices.Index(names, "Channel_Name"); i >= 0 && strings.HasPrefix(string(row[i]), "group_replication_") {
			return
		}
		configured = true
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
		return false, false, fmt.Errorf("read the replication status: %w", err)
	}
	return configured, running, nil
}

// semisynchronous reports whether commits wait for a semisynchronous replica, and how many are connected.
func (s *mySQL) semisynchronous(ctx context.Context, settings mysqlSettings) (on bool, replicas int, err error) {
	if settings["rpl_semi_sync_source_enabled"] != "ON" {
		return false, 0, nil
	}
	status, err := s.show(ctx, "SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_%'")
	replicas, _ = strconv.Atoi(status["rpl_semi_sync_source_clients"]) // zero if it is missing
	return err == nil && status["rpl_semi_sync_source_status"] == "ON", replicas, err
}

func (s *mySQL) durability(ctx context.Context) (durability, error) {
	switch {
	case s.atLogin.galera():
		status, err := s.show(ctx, "SHOW GLOBAL STATUS LIKE 'wsrep_cluster_size'")
		size, _ := strconv.Atoi(status["wsrep_cluster_size"]) // zero if it is missing
		return synchronousIf(size > 1, "wsrep_cluster_size = %d", size), err
	case s.atLogin.grouped():
		_, online, err := s.group(ctx)
		return synchronousIf(online > 1, "online members of the replication group: %d", online), err
	}

	on, replicas, err := s.semisynchronous(ctx, s.atLogin)
	if !on {
		return synchronousIf(false, "semisynchronous replication is off"), err
	}
	return synchronousIf(replicas > 0, "semisynchronous replicas: %d", replicas), nil
}
