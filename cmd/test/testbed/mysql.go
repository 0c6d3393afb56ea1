package testbed

import "fmt"

const (
	mysqlPort = 3306
	mysqlTLS  = " --require-secure-transport=ON --ssl-cert=" + certFile + " --ssl-key=" + keyFile + " --ssl-ca=" + certFile
	// mysqlAccounts lets root log in from anywhere.
	mysqlAccounts = `CREATE USER IF NOT EXISTS root IDENTIFIED BY 'any';
GRANT ALL ON *.* TO root WITH GRANT OPTION;
ALTER USER root@localhost IDENTIFIED BY 'any';`
	writeInitFile = `echo "` + mysqlAccounts + `" >/tmp/init; `
)

var (
	mysqlRelease = software{"servers/mysql-8.4", "engines"}
	mysqlClient  = databaseClient{
		command: "MYSQL_PWD=any " + mysqlRelease.dir() + "/bin/mysql --no-defaults --unbuffered -BN -u root %s -h %s -P %d",
		plain:   "--ssl-mode=DISABLED --get-server-public-key", secure: "--ssl-mode=VERIFY_CA --ssl-ca=" + certFile,
		ping: "SELECT 1", pong: "1",
	}
	mariaDBClient = databaseClient{
		command: "MYSQL_PWD=any mariadb --no-defaults --unbuffered -BN -u root %s -h %s -P %d",
		plain:   "--skip-ssl", secure: "--ssl-ca=" + certFile,
		ping: "SELECT 1", pong: "1",
	}
)

// MariaDB starts MariaDB 10.11 with its data in /data/db. The administrator is "root".
func (b *Bed) MariaDB(name string, s Spec) *Database {
	b.T.Helper()
	b.seed(name, "mysql")
	access := "--skip-grant-tables"
	if s.TLS { // without grant tables, the server does not require TLS
		access = "--init-file=/tmp/init" + mysqlTLS
	}
	script := s.ifTLS(writeInitFile) + "exec mariadbd --no-defaults --user=mysql --datadir=/data/db --socket=/tmp/mysql.sock " +
		"--skip-name-resolve --innodb-buffer-pool-size=64M " + access
	return b.startDatabase(name, script, s, mariaDBClient, mysqlPort).AwaitUp()
}

// MySQL starts MySQL 8.4 with its data in /data/db. The administrator is "root".
func (b *Bed) MySQL(name string, s Spec) *Database {
	b.T.Helper()
	server := fmt.Sprintf("%s/bin/mysqld --no-defaults --user=root --basedir=%[1]s --datadir=/data/db ", mysqlRelease.dir())
	script := writeInitFile + server + "--initialize-insecure --init-file=/tmp/init; exec " +
		server + "--socket=/tmp/mysql.sock --mysqlx=OFF --skip-log-bin --skip-name-resolve --innodb-use-native-aio=0"
	return b.startDatabase(name, script+s.ifTLS(mysqlTLS), b.withSoftware(s, mysqlRelease), mysqlClient, mysqlPort).AwaitUp()
}
