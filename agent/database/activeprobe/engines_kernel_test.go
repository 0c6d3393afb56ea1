//go:build kernel && engines

package activeprobe

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

const mysqlSetup = "CREATE DATABASE mooring; CREATE TABLE mooring.heartbeat (id varchar(255) PRIMARY KEY, ts timestamp(6) NOT NULL, seq bigint unsigned NOT NULL); " +
	"CREATE USER mooring@localhost IDENTIFIED BY 'pass word' WITH MAX_USER_CONNECTIONS 2; GRANT REPLICATION CLIENT ON *.* TO mooring@localhost; " +
	"GRANT SELECT, INSERT, UPDATE ON mooring.heartbeat TO mooring@localhost"

// startMySQL starts MySQL until the test ends.
func startMySQL(t *testing.T, release, name string, args ...string) *dbserver.Server {
	s, err := dbserver.StartMySQL(t.Context(), release,
		dbserver.Options{Dir: dir(t, name), Address: "127.0.0.1", Port: int(dbserver.Port(t)), Args: args})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	return s
}

func TestProbeOnMySQL(t *testing.T) {
	for _, release := range []string{"8.0", "8.4", "9"} {
		t.Run(release, func(t *testing.T) {
			s := startMySQL(t, release, "mysql")
			query(t, s, mysqlSetup)
			p := begin(t, &own{user: "mooring", password: "pass word"}, target("m", state.MySQL, s, replicated()))
			a := becomes(t, p, "m", func(a *state.Active) bool { return is(state.RolePrimary)(a) && len(a.Probes) == 2 })
			require.Equal(t, state.ProbeWrite, a.Probes[1].Kind)
			require.Empty(t, a.Probes[1].Err)
			require.False(t, *a.ReadOnly)
			require.Empty(t, a.Note)
			p.Set(nil)
			testBlockersInMySQL(t, s)
		})
	}
}

// groupOfMySQL starts a primary and a secondary that replicate as a group.
func groupOfMySQL(t *testing.T, release string) (primary, secondary *dbserver.Server) {
	ports := [2]uint16{dbserver.Port(t), dbserver.Port(t)}
	var members [2]*dbserver.Server
	for i := range members {
		s := startMySQL(t, release, fmt.Sprint("member", i), "--server-id="+fmt.Sprint(i+1), "--gtid-mode=ON",
			"--enforce-gtid-consistency=ON", "--report-host=127.0.0.1",
			"--plugin-load-add=group_replication.so", "--group-replication-group-name=aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa",
			"--group-replication-start-on-boot=OFF",
			fmt.Sprintf("--group-replication-local-address=127.0.0.1:%d", ports[i]),
			fmt.Sprintf("--group-replication-group-seeds=127.0.0.1:%d,127.0.0.1:%d", ports[0], ports[1]),
			"--group-replication-recovery-get-public-key=ON")
		query(t, s, "SET sql_log_bin=0; CREATE USER r IDENTIFIED BY 'r'; GRANT REPLICATION SLAVE, CONNECTION_ADMIN, BACKUP_ADMIN, GROUP_REPLICATION_STREAM ON *.* TO r; SET sql_log_bin=1; "+
			"CHANGE REPLICATION SOURCE TO SOURCE_USER='r', SOURCE_PASSWORD='r' FOR CHANNEL 'group_replication_recovery'")
		members[i] = s
	}
	query(t, members[0],
		"SET GLOBAL group_replication_bootstrap_group=ON; START GROUP_REPLICATION; SET GLOBAL group_replication_bootstrap_group=OFF")
	query(t, members[0], mysqlSetup)
	query(t, members[1], "START GROUP_REPLICATION")

	// The secondary has the probe's account only after its recovery.
	const ownState = "SELECT member_state FROM performance_schema.replication_group_members WHERE member_id = @@server_uuid"
	require.Eventually(t, func() bool { return query(t, members[1], ownState) == "ONLINE" }, 5*time.Minute, 100*time.Millisecond)

	return members[0], members[1]
}

func TestMySQLGroupReplication(t *testing.T) {
	for _, release := range []string{"8.0", "9"} {
		t.Run(release, func(t *testing.T) {
			primary, secondary := groupOfMySQL(t, release)
			p := begin(t, &own{user: "mooring", password: "pass word"}, target("p", state.MySQL, primary, replicated()),
				target("s", state.MySQL, secondary, replicated()))
			for _, id := range []string{"p", "s"} {
				a := becomes(t, p, id, func(a *state.Active) bool { return a.Note != "" })
				require.Empty(t, a.Role, "what nobody may see is not guessed")
				require.Contains(t, a.Note, "grant SELECT on performance_schema.replication_group_members")
			}

			query(t, primary, "GRANT SELECT ON performance_schema.replication_group_members TO mooring@localhost; GRANT SELECT ON performance_schema.replication_applier_status_by_worker TO mooring@localhost")
			becomes(t, p, "p", is(state.RolePrimary))
			a := becomes(t, p, "s", func(a *state.Active) bool {
				return is(state.RoleReplica)(a) && a.Lag != nil && *a.Lag < 2*time.Second && a.HeartbeatAge != nil
			})
			require.True(t, *a.ReadOnly)
			require.Empty(t, a.Note)

			held := make(chan error, 1)
			go func() {
				_, err := secondary.Query(t.Context(), "FLUSH TABLES WITH READ LOCK; SELECT SLEEP(6)")
				held <- err
			}()
			const sleepers = "SELECT count(*) FROM information_schema.processlist WHERE state = 'User sleep'"
			require.Eventually(t, func() bool { return query(t, secondary, sleepers) == "1" }, time.Minute, 50*time.Millisecond)
			query(t, primary, "CREATE DATABASE shop")
			becomes(t, p, "s", func(a *state.Active) bool { return a.Lag != nil && *a.Lag > 2*time.Second })
			require.NoError(t, <-held)
			becomes(t, p, "s", func(a *state.Active) bool { return a.Lag != nil && *a.Lag == 0 })

			query(t, primary, "CHANGE REPLICATION SOURCE TO SOURCE_HOST='127.0.0.1', SOURCE_PORT=1, SOURCE_USER='r' FOR CHANNEL 'outside'; START REPLICA FOR CHANNEL 'outside'")
			becomes(t, p, "p", func(a *state.Active) bool {
				return is(state.RolePrimary)(a) && a.Replicating != nil && *a.Replicating && len(a.Probes) == 1
			})
			query(t, primary, "STOP REPLICA FOR CHANNEL 'outside'")
			becomes(t, p, "p", func(a *state.Active) bool { return a.Replicating != nil && !*a.Replicating })
			query(t, primary, "RESET REPLICA ALL FOR CHANNEL 'outside'")
			becomes(t, p, "p", func(a *state.Active) bool { return a.Replicating == nil && len(a.Probes) == 2 })

			query(t, secondary, "STOP GROUP_REPLICATION; SET GLOBAL super_read_only=OFF; SET GLOBAL read_only=OFF")
			a = becomes(t, p, "s", func(a *state.Active) bool { return a.Role == "" && a.ReadOnly != nil && !*a.ReadOnly })
			require.Contains(t, a.Note, "not an online member")
			written := query(t, secondary, "SELECT COUNT(*) FROM mooring.heartbeat WHERE id = 's'")
			require.Equal(t, "0", written, "a heartbeat that its group does not have would keep it out")
		})
	}
}

// ruler is a session without login with a mongod that a test has started.
func ruler(t *testing.T, s *dbserver.Server) *mongodb {
	conn, err := net.Dial("unix", filepath.Join(s.Dir, fmt.Sprintf("mongodb-%d.sock", s.Port)))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, conn.Close()) })
	require.NoError(t, conn.SetDeadline(time.Now().Add(2*time.Minute)))
	return &mongodb{conn: conn}
}

func TestMongoDBPrimaryAndSecondary(t *testing.T) {
	for _, release := range []string{"7.0", "8"} {
		t.Run(release, func(t *testing.T) {
			key := filepath.Join(t.TempDir(), "key")
			require.NoError(t, os.WriteFile(key, []byte("a key of the members alone"), 0o400))
			var servers [2]*dbserver.Server
			var members bson.A
			base := dir(t, "mongo") // removed after both servers have stopped
			for i := range servers {
				s, err := dbserver.StartMongoDB(t.Context(), release, dbserver.Options{
					Dir: fmt.Sprint(base, i), Address: "127.0.0.1", Port: int(dbserver.Port(t)),
					Args: []string{"--replSet", "r", "--auth", "--keyFile", key, "--setParameter", "enableTestCommands=1"},
				})
				require.NoError(t, err)
				t.Cleanup(func() { require.NoError(t, s.Stop()) })
				servers[i] = s
				members = append(members, bson.D{
					{Key: "_id", Value: i}, {Key: "host", Value: net.JoinHostPort(s.Address, strconv.Itoa(s.Port))},
					{Key: "priority", Value: 1 - i},
				})
			}
			dba := ruler(t, servers[0])
			_, err := dba.do("admin",
				bson.E{Key: "replSetInitiate", Value: bson.D{{Key: "_id", Value: "r"}, {Key: "members", Value: members}}})
			require.NoError(t, err)
			user := func(name string, roles ...any) []bson.E {
				return []bson.E{{Key: "createUser", Value: name}, {Key: "pwd", Value: "pass word"},
					{Key: "roles", Value: append(bson.A{}, roles...)},
					// On both members: a login that the other one does not know yet is refused.
					{Key: "writeConcern", Value: bson.D{{Key: "w", Value: 2}}}}
			}
			require.Eventually(t, func() bool {
				_, err = dba.do("admin", user("dba", "root")...)
				return err == nil
			}, time.Minute, 200*time.Millisecond, "%v", &err)
			require.NoError(t, dba.authenticate("admin", &Login{Username: "dba", Password: []byte("pass word")}, nil))
			_, err = dba.do("admin", user("mooring")...)
			require.NoError(t, err)

			p := begin(t, &own{user: "mooring", password: "pass word"}, target("p", state.MongoDB, servers[0], replicated()),
				target("s", state.MongoDB, servers[1], replicated()))
			a := becomes(t, p, "p", is(state.RolePrimary))
			require.False(t, *a.ReadOnly)
			require.Nil(t, a.Lag)
			a = becomes(t, p, "s", func(a *state.Active) bool { return is(state.RoleReplica)(a) && a.Note != "" })
			require.Equal(t, membersUnreadable, a.Note)
			_, err = dba.do("admin", bson.E{Key: "grantRolesToUser", Value: "mooring"},
				bson.E{Key: "roles", Value: bson.A{"clusterMonitor"}})
			require.NoError(t, err)
			a = becomes(t, p, "s", func(a *state.Active) bool { return a.Lag != nil && *a.Lag < time.Second })
			require.True(t, *a.ReadOnly)
			require.Empty(t, a.Note)

			t.Run("blockers", func(t *testing.T) { testBlockersInMongoDB(t, servers[0]) })

			apply := func(mode string) {
				on := ruler(t, servers[1])
				require.NoError(t, on.authenticate("admin", &Login{Username: "dba", Password: []byte("pass word")}, nil))
				_, err := on.do("admin", bson.E{Key: "configureFailPoint", Value: "rsSyncApplyStop"}, bson.E{Key: "mode", Value: mode})
				require.NoError(t, err)
			}
			apply("alwaysOn")
			for range 4 {
				_, err = dba.do("shop", bson.E{Key: "insert", Value: "things"},
					bson.E{Key: "documents", Value: bson.A{bson.D{{Key: "a", Value: 1}}}},
					bson.E{Key: "writeConcern", Value: bson.D{{Key: "w", Value: 1}}})
				require.NoError(t, err)
				time.Sleep(time.Second)
			}
			becomes(t, p, "s", func(a *state.Active) bool { return a.Lag != nil && *a.Lag > 2*time.Second })
			apply("off")
			becomes(t, p, "s", func(a *state.Active) bool { return a.Lag != nil && *a.Lag < time.Second })

			q := begin(t, &own{user: "mooring", password: "wrong"}, target("q", state.MongoDB, servers[0], replicated()))
			a = becomes(t, q, "q", func(a *state.Active) bool {
				return a.Up != nil && len(a.Probes) == 2 && a.Probes[1].Failures[ReasonAuth] == 1
			})
			require.True(t, *a.Up, "the server is there although the login is refused")
			require.Contains(t, a.Probes[1].Err, "error 18")
		})
	}
}
