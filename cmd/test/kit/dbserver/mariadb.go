package dbserver

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// MariaDBUser is who may log in to a MariaDB server of this package; the
// password is the same word.
const MariaDBUser = "sbtest"

// MariaDB starts a MariaDB server with its data in dir. It has a database
// sbtest, MariaDBUser may do everything, and it offers TLS.
func MariaDB(t testing.TB, dir string, port uint16, cgroup string, flags ...string) *Database {
	t.Helper()
	owner := hostCredential(t, "mysql")
	data := filepath.Join(dir, "mariadb")
	// Copying the data directory that Debian's package created is much faster than mariadb-install-db.
	ownedDir(t, data, owner)
	Run(t, "tar", "-xf", "/var/lib/mysql.tar", "-C", data)
	Certificate(t, data, owner)
	d := &Database{Port: port, Socket: filepath.Join(data, "s"), Cgroup: cgroup}
	defaults := []string{"--no-defaults", "--datadir=" + data, "--socket=" + d.Socket,
		"--bind-address=127.0.0.1", fmt.Sprintf("--port=%d", port), "--innodb-flush-log-at-trx-commit=0",
		"--innodb-flush-method=nosync", "--innodb-buffer-pool-size=64M",
		"--ssl-cert=" + filepath.Join(data, "server.crt"), "--ssl-key=" + filepath.Join(data, "server.key"),
		"--performance-schema=off", "--skip-name-resolve", "--pid-file=" + filepath.Join(data, "pid")}
	startOnHost(t, d, owner, "mariadbd", append(defaults, flags...)...)
	d.MariaDB(t, "CREATE DATABASE sbtest; CREATE USER sbtest@'127.0.0.1' IDENTIFIED BY 'sbtest'; "+
		"GRANT ALL ON *.* TO sbtest@'127.0.0.1'", "--user=root", "--socket="+d.Socket)
	return d
}

// MariaDB runs statements by the command line client and returns what they
// print, without TLS. Without arguments it connects over TCP as MariaDBUser.
func (d *Database) MariaDB(t testing.TB, statements string, connect ...string) string {
	t.Helper()
	if len(connect) == 0 {
		connect = []string{"--user=" + MariaDBUser, "--password=" + MariaDBUser, "--host=127.0.0.1", fmt.Sprintf("--port=%d", d.Port)}
	}
	require.NotEmpty(t, statements)
	return Run(t, "mariadb",
		append([]string{"--no-defaults", "--skip-ssl", "--batch", "--skip-column-names", "--execute=" + statements}, connect...)...)
}
