package dbserver

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"

	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// StartMySQL starts MySQL itself and waits until it serves queries: release 8.0, 8.4 or 9.
// root needs no password. Root is not used; the server runs as root.
func StartMySQL(ctx context.Context, release string, o Options) (*Server, error) {
	mysqld, err := engine("mysql-"+release, "mysqld")
	if err != nil {
		return nil, err
	}

	data := filepath.Join(o.Dir, "data")
	if err := os.MkdirAll(o.Dir, 0o755); err != nil {
		return nil, fmt.Errorf("make data directory: %w", err)
	}

	cmd, err := Command(ctx, "/", "", mysqld, "--no-defaults", "--initialize-insecure", "--user=root", "--datadir="+data)
	if err != nil {
		return nil, err
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("make data directory %s: %w: %s", data, err, out)
	}

	o.Root = "/"
	args := []string{
		"--no-defaults", "--user=root", "--datadir=" + data, "--bind-address=" + o.Address, "--port=" + strconv.Itoa(o.Port),
		"--loose-mysqlx=OFF",
		"--socket=" + filepath.Join(o.Dir, "sock"), "--pid-file=" + filepath.Join(o.Dir, "pid"), "--innodb-buffer-pool-size=64M",
	}
	return start(ctx, o, "", mysqld, append(args, o.Args...)...)
}

// StartMongoDB starts mongod and waits until it takes connections: release 7.0 or 8. Root
// is not used; the server runs as root.
func StartMongoDB(ctx context.Context, release string, o Options) (*Server, error) {
	mongod, err := engine("mongodb-"+release, "mongod")
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(o.Dir, 0o755); err != nil {
		return nil, fmt.Errorf("make data directory: %w", err)
	}

	o.Root = "/"
	args := []string{
		"--dbpath", o.Dir, "--bind_ip", o.Address, "--port", strconv.Itoa(o.Port), "--unixSocketPrefix", o.Dir,
		"--wiredTigerCacheSizeGB", "0.25",
	}
	return start(ctx, o, "", mongod, append(args, o.Args...)...)
}

// StartTiDB starts TiDB with embedded storage and waits until it takes connections. root needs no password. Root is
// not used. The environment variable MOORING_TEST_TIDB replaces the cached program, which a guest does not see.
func StartTiDB(ctx context.Context, o Options) (s *Server, err error) {
	program := os.Getenv("MOORING_TEST_TIDB")
	if program == "" {
		program, err = engine("tidb", "tidb-server")
		if err != nil {
			return nil, err
		}
	}
	if err := os.MkdirAll(o.Dir, 0o755); err != nil {
		return nil, fmt.Errorf("make data directory: %w", err)
	}

	o.Root = "/"
	args := []string{
		"--store=unistore", "--path=" + filepath.Join(o.Dir, "data"), "--temp-dir=" + o.Dir, "--report-status=false",
		"--host=" + o.Address, "--advertise-address=" + o.Address, "-P", strconv.Itoa(o.Port), "-L", "error",
		"--socket=" + filepath.Join(o.Dir, "sock"), "--log-slow-query=" + filepath.Join(o.Dir, "slow.log"),
	}
	return start(ctx, o, "", program, append(args, o.Args...)...)
}

// MakeMongoUser gives a mongod that asks nobody for a login an account with one role.
func MakeMongoUser(s *Server, name, password, role string) error {
	conn, err := net.Dial("tcp", net.JoinHostPort(s.Address, strconv.Itoa(s.Port)))
	if err != nil {
		return fmt.Errorf("make account: %w", err)
	}
	defer conn.Close()
	if _, err := conn.Write(wire.Msg(0, wire.D{
		{Name: "createUser", Value: name}, {Name: "pwd", Value: password},
		{Name: "roles", Value: []wire.D{{{Name: "role", Value: role}, {Name: "db", Value: "admin"}}}}, {Name: "$db", Value: "admin"},
	})); err != nil {
		return fmt.Errorf("make account: %w", err)
	}

	if _, err = io.ReadFull(conn, make([]byte, 16)); err != nil {
		return fmt.Errorf("make account: %w", err)
	}
	return nil
}

// engine returns a program of a server that is not in Debian.
func engine(name, program string) (string, error) {
	cache, err := Cache()
	if err != nil {
		return "", err
	}
	path := filepath.Join(cache, "servers", name, "bin", program)
	if _, err := os.Stat(path); err != nil {
		return "", fmt.Errorf("find %s (cmd/test/setup.sh engines installs it): %w", program, err)
	}
	return path, nil
}
