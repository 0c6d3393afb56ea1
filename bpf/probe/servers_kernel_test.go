//go:build kernel && servers

package probe

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// The tests of this file need what cmd/test/setup.sh servers makes, on the machine
// itself.

func TestStatementsOfReleases(t *testing.T) {
	for _, mode := range testModes(t) {
		timer := openTimer(t, mode)
		for release, names := range map[string][3]string{
			"bullseye": {"PostgreSQL 13", "MariaDB 10.5", "Redis 6.0"},
			"bookworm": {"PostgreSQL 15", "MariaDB 10.11", "Redis 7.0"},
			"trixie":   {"PostgreSQL 17", "MariaDB 11.8", "Redis 8.0"},
		} {
			root, err := dbserver.Tree(release)
			require.NoError(t, err)
			tests := []engineTest{
				{names[0], root, ProtocolPostgres, dbserver.StartPostgres, "VALUES (1)", "select"},
				{names[1], root, ProtocolMySQL, dbserver.StartMariaDB, "DO 1", "call"},
				{names[2], root, ProtocolRedis, dbserver.StartRedis, "STRLEN k", "read"},
			}
			if release == "trixie" {
				tests = append(tests, engineTest{"Valkey 8.1", root, ProtocolRedis, dbserver.StartValkey, "STRLEN k", "read"})
			}

			for _, tt := range tests {
				t.Run(string(mode)+", "+tt.name, func(t *testing.T) { tt.run(t, timer) })
			}
		}
	}
}

// TestStatementsOfAServerInGo is about one that reads ahead on one thread and
// answers on another.
func TestStatementsOfAServerInGo(t *testing.T) {
	client, err := dbserver.Tree("bookworm")
	require.NoError(t, err)
	for _, mode := range testModes(t) {
		t.Run(string(mode), func(t *testing.T) {
			timer := openTimer(t, mode)
			o := options(t, "")
			s, err := dbserver.StartMySQLServer(t.Context(), o)
			require.NoError(t, err)
			defer func() { require.NoError(t, s.Stop()) }()
			w := watchServer(t, timer, o, ProtocolMySQL)
			for range 3 {
				cmd, err := dbserver.Command(t.Context(), client, "", "mariadb", "--no-defaults", "--skip-ssl", "-h", o.Address,
					"-P", strconv.Itoa(o.Port), "-u", "root", "-BN", "-e",
					"CREATE TABLE IF NOT EXISTS t (a INT); INSERT INTO t VALUES (1)", "test")
				require.NoError(t, err)
				out, err := cmd.CombinedOutput()
				require.NoError(t, err, "%s", out)
			}
			requireOperations(t, timer, w.ID, counts{"insert": 3, "ddl": 3})
		})
	}
}

// TestStatementsOfFerretDB is about MongoDB's protocol in another server's hands.
func TestStatementsOfFerretDB(t *testing.T) {
	for _, mode := range testModes(t) {
		t.Run(string(mode), func(t *testing.T) {
			timer := openTimer(t, mode)
			o := options(t, "")
			s, err := dbserver.StartFerretDB(t.Context(), o)
			require.NoError(t, err)
			defer func() { require.NoError(t, s.Stop()) }()
			talkMongo(t, timer, watchServer(t, timer, o, ProtocolMongo), o)
		})
	}
}
