package dbserver

import (
	"fmt"
	"path/filepath"
	"testing"
)

// Redis starts a Redis server with its data in dir. It takes TLS on a port of its
// own.
func Redis(t testing.TB, dir string, port uint16, cgroup string, flags ...string) *Database {
	t.Helper()
	owner := hostCredential(t, "redis")
	data := filepath.Join(dir, "redis")
	ownedDir(t, data, owner)
	Certificate(t, data, owner)
	d := &Database{Port: port, TLSPort: Port(t), Socket: filepath.Join(data, "s"), Cgroup: cgroup}
	defaults := []string{"--bind", "127.0.0.1", "--port", fmt.Sprint(port), "--unixsocket", d.Socket,
		"--tls-port", fmt.Sprint(d.TLSPort), "--tls-auth-clients", "no", "--tls-cert-file", filepath.Join(data, "server.crt"),
		"--tls-key-file", filepath.Join(data, "server.key"), "--tls-ca-cert-file", filepath.Join(data, "server.crt"),
		"--dir", data, "--save", "", "--appendonly", "no"}
	startOnHost(t, d, owner, "redis-server", append(defaults, flags...)...)
	return d
}
