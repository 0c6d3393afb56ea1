//go:build kernel

package probe

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// tlsServer is a real server that accepts clients with and without TLS.
type tlsServer struct {
	dbserver.Database
	protocol Protocol
	// plugin authenticates the user root of a MySQL server.
	plugin string
	// reads is Watched.Reads.
	reads bool
	// watches is the number of names that it has had.
	watches int
	// batch is the number of executions in a PostgreSQL pipeline, if it is not the usual one.
	batch int
}

// tlsServerKinds returns functions that start the servers of a Debian tree.
func tlsServerKinds(root string) map[string]func(testing.TB) *tlsServer {
	return map[string]func(testing.TB) *tlsServer{
		"PostgreSQL": func(t testing.TB) *tlsServer {
			crt, key := certificateFor(t, root, "postgres")
			return startTLSServer(t, root, ProtocolPostgres, dbserver.StartPostgres, "--ssl=on", "--ssl_cert_file="+crt,
				"--ssl_key_file="+key, "--dynamic_shared_memory_type=mmap") // a tree has no /dev/shm
		},
		"MariaDB": func(t testing.TB) *tlsServer {
			crt, key := certificateFor(t, root, "mysql")
			s := startTLSServer(t, root, ProtocolMySQL, dbserver.StartMariaDB, "--ssl-cert="+crt, "--ssl-key="+key)
			s.plugin = "mysql_native_password"
			return s
		},
		"Redis": func(t testing.TB) *tlsServer {
			crt, key := certificateFor(t, root, "redis")
			port := dbserver.Port(t)
			s := startTLSServer(t, root, ProtocolRedis, dbserver.StartRedis, "--tls-port", strconv.Itoa(int(port)),
				"--tls-auth-clients", "optional", "--tls-cert-file", crt, "--tls-key-file", key, "--tls-ca-cert-file", crt)
			s.TLSPort = port
			return s
		},
	}
}

// withoutNUMABalancing keeps the kernel from unmapping a server's buffer during a statement, which is then unread.
func withoutNUMABalancing(t *testing.T) {
	const path = "/proc/sys/kernel/numa_balancing"
	before, err := os.ReadFile(path)
	if os.IsNotExist(err) || string(before) == "0\n" {
		return
	}
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, []byte("0"), 0))
	t.Cleanup(func() { require.NoError(t, os.WriteFile(path, before, 0)) })
}

// certificateFor returns the paths, inside a tree, of a new certificate and key that belong to a user.
func certificateFor(t testing.TB, root, user string) (crt, key string) {
	owner, err := dbserver.Command(t.Context(), root, user, "true")
	require.NoError(t, err)
	dir, err := os.MkdirTemp(root+"/tmp", "certificate-")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(dir)) })
	require.NoError(t, os.Chmod(dir, 0o755))
	dbserver.Certificate(t, dir, owner.SysProcAttr.Credential)
	return dir[len(root):] + "/server.crt", dir[len(root):] + "/server.key"
}

type serverStarter func(context.Context, dbserver.Options) (*dbserver.Server, error)

func startTLSServer(t testing.TB, root string, protocol Protocol, start serverStarter, args ...string) *tlsServer {
	o := options(t, root)
	if root == "" {
		o.Dir = filepath.Join(dbserver.Dir(t), "data")
	}
	o.Args = args
	server, err := start(t.Context(), o)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Stop()) })
	return &tlsServer{Database: dbserver.Database{Port: uint16(o.Port), Cgroup: o.Cgroup}, protocol: protocol}
}

// watch makes it the only watched server, under a new name.
func (s *tlsServer) watch(t testing.TB, timer *Statements) Watched {
	s.watches++
	w := watchedWithTLS(t, t.Name()+strconv.Itoa(s.watches), s.protocol, &s.Database)
	w.Reads = s.reads
	require.NoError(t, timer.Set([]Watched{w}))
	return w
}

func (s *tlsServer) tlsAddress() string {
	if s.TLSPort == 0 {
		return s.Address()
	}
	return "127.0.0.1:" + strconv.Itoa(int(s.TLSPort))
}

// options are a server's on a free port in a cgroup of its own.
func options(t testing.TB, root string) dbserver.Options {
	t.Helper()
	port := dbserver.Port(t)
	o := dbserver.Options{
		Root:    root,
		Dir:     filepath.Join("/srv/test", strconv.Itoa(int(port))),
		Address: "127.0.0.1",
		Port:    int(port),
		Cgroup:  dbserver.Cgroup(t),
	}
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(filepath.Join("/", root, o.Dir))) })
	return o
}
