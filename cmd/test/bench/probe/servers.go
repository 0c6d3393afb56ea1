package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// servers are the databases that are measured. PostgreSQL runs with and without pg_stat_statements.
type servers struct {
	postgres, postgresStats *dbserver.Server
	mariadb, redis          *dbserver.Server

	started []*dbserver.Server
}

// Rows of the tables that are read. They fit into the servers' own buffers.
const (
	accounts     = 200_000
	sysbenchRows = 10_000
)

// startServers starts all of them, each on a port of its own: the agent tells
// servers in one cgroup apart by it. Unless all is set, only the plain PostgreSQL and Redis start.
func (b *bench) startServers(ctx context.Context, all bool) error {
	root, err := lab.Tree(b.dir)
	if err != nil {
		return err
	}

	for _, s := range []struct {
		server **dbserver.Server
		start  func(context.Context, dbserver.Options) (*dbserver.Server, error)
		fill   func(context.Context, *dbserver.Server) error
		args   []string
	}{
		{&b.postgres, dbserver.StartPostgres, fillPostgres, []string{"-c", "max_connections=1100", "-c", "shared_preload_libraries="}},
		{&b.postgresStats, dbserver.StartPostgres, fillPostgres, []string{"-c", "max_connections=1100"}},
		{&b.mariadb, dbserver.StartMariaDB, fillMariaDB, []string{"--max-connections=1100"}},
		{&b.redis, dbserver.StartRedis, nil, nil},
	} {
		if !all && s.server != &b.postgres && s.server != &b.redis {
			continue
		}

		port, err := rig.FreePort()
		if err != nil {
			return err
		}

		*s.server, err = s.start(ctx, dbserver.Options{
			Root: root, Dir: filepath.Join("/srv", fmt.Sprint(port)), Address: "127.0.0.1", Port: port, Args: s.args,
		})
		if err != nil {
			return err
		}

		b.started = append(b.started, *s.server)
		if s.fill == nil {
			continue
		}
		if err := s.fill(ctx, *s.server); err != nil {
			return err
		}
	}

	if all {
		_, err = b.postgresStats.Query(ctx, "CREATE EXTENSION pg_stat_statements")
	}
	return err
}

func (b *bench) stopServers() error {
	var errs []error
	for _, s := range b.started {
		errs = append(errs, s.Stop())
	}
	return errors.Join(errs...)
}

func fillPostgres(ctx context.Context, s *dbserver.Server) error {
	cmd, err := pgbenchCommand(ctx, s, "-i", "-q", "-s", fmt.Sprint(accounts/100_000))
	if err != nil {
		return err
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("fill PostgreSQL: %w: %s", err, out)
	}
	return nil
}

func fillMariaDB(ctx context.Context, s *dbserver.Server) error {
	if _, err := s.Query(ctx, "CREATE DATABASE sbtest"); err != nil {
		return err
	}
	cmd, err := sysbenchCommand(ctx, s, "prepare")
	if err != nil {
		return err
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("fill MariaDB: %w: %s", err, out)
	}
	return nil
}
