package rules

import (
	"net/netip"
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/catalog"
)

// Package inspection breaks each rule on a real server. These tests have the cases that are hard to produce there.

const day = 24 * time.Hour

var now = time.Unix(2e9, 0)

func input(engine state.Engine, settings ...string) *Input {
	in := &Input{
		Now: now, OwnUser: "mooring", Policy: WithDefaults(&agentpb.InspectionPolicy{}), MemoryLimit: 1 << 30,
		Facts: &catalog.Facts{
			Engine:   engine,
			Version:  "8.0.36",
			Settings: map[string]catalog.Setting{},
			Gaps:     map[catalog.Part]catalog.Gap{},
		},
		Access: &Access{Since: now.Add(-40 * day)}, Workload: &Workload{Since: now.Add(-time.Hour)},
	}
	for i := 0; i < len(settings); i += 2 {
		in.Settings[settings[i]] = catalog.Setting{Value: settings[i+1]}
	}
	return in
}

func judged(t *testing.T, in *Input, name string) *agentpb.CheckResult {
	for _, c := range Judge(in) {
		if c.Name == name {
			return c
		}
	}
	require.FailNow(t, "no such check", name)
	return nil
}

func TestEveryRuleIsDocumentedAndCanBeExempt(t *testing.T) {
	manual, err := os.ReadFile("../../../docs/reference/checks.md")
	require.NoError(t, err)
	crd, err := os.ReadFile("../../../deploy/crds/mooring.dev_databasepolicies.yaml")
	require.NoError(t, err)
	for _, r := range table {
		assert.True(t, regexp.MustCompile("`"+r.name+"`").Match(manual), "describe %s in docs/reference/checks.md", r.name)
		assert.True(t, regexp.MustCompile(`- `+r.name+`\n`).Match(crd), "add %s to v1alpha1.Exemption", r.name)
	}
}

func TestNothingPassesWithoutFacts(t *testing.T) {
	for _, engine := range all {
		in := input(engine)
		in.Version = ""
		in.Access.Since = time.Time{}
		in.Workload.Unread = &catalog.Gap{Reason: "unread", Remedy: "grant it"}
		for _, part := range []catalog.Part{
			catalog.Settings, catalog.Sessions, catalog.Accounts, catalog.Passwords, catalog.Allowlist, catalog.Tables, catalog.Archiving,
			catalog.Slots, catalog.Prepared,
		} {
			in.Gaps[part] = *in.Workload.Unread
		}

		for _, c := range Judge(in) {
			assert.Contains(t, []string{agentpb.CheckUnknown, agentpb.CheckNotApplicable}, c.Result, "%s of %s", c.Name, engine)
			assert.Equal(t, c.Result == agentpb.CheckUnknown, c.Remedy != "", "%s of %s", c.Name, engine)
		}
	}
}

func TestRequirementsFollowGradeAndTopology(t *testing.T) {
	const flush = "innodb_flush_log_at_trx_commit"
	for _, c := range []struct {
		engine   state.Engine
		grade    state.Grade
		settings []string
		failed   bool
	}{
		{state.PostgreSQL, state.GradeLongTail, []string{"fsync", "off"}, true},
		{state.PostgreSQL, state.GradeLongTail, []string{"fsync", "on", "synchronous_commit", "off"}, false},
		{state.PostgreSQL, "", []string{"synchronous_commit", "local"}, false},
		{state.MySQL, state.GradeImportant, []string{flush, "0", "wsrep_on", "ON", "wsrep_provider", "libgalera_smm.so"}, false},
		{state.MySQL, state.GradeCore, []string{flush, "0", "wsrep_on", "ON", "wsrep_provider", "libgalera_smm.so"}, true},
		{state.MariaDB, state.GradeCore, []string{"sync_binlog", "0", "log_bin", "OFF"}, false},
		{state.MariaDB, "", []string{"sync_binlog", "0", "log_bin", "ON"}, true},
		{state.Redis, state.GradeCore, []string{"save", "", "appendonly", "no", "maxmemory-policy", "allkeys-lru"}, false},
		{state.Redis, state.GradeCore, []string{"save", "60 1", "appendonly", "no"}, true},
	} {
		in := input(c.engine, c.settings...)
		in.Grade = c.grade
		assert.Equal(t, c.failed, judged(t, in, "durability").Result == agentpb.CheckFailed, "%+v", c)
	}
}

func TestSpellingsOfOneValueAreEqual(t *testing.T) {
	for _, pair := range [][2]string{
		{"1GB", "1024MB"}, {"1073741824", "1g"}, {"ON", "1"}, {"5min", "300s"}, {"10.000000", "10"}, {"A,b", "B, a"},
	} {
		assert.Equal(t, canonical(pair[0]), canonical(pair[1]))
	}
	assert.NotEqual(t, canonical("5min"), canonical("5MB"))
	in := input(state.MySQL)
	for version, want := range map[string]string{"8": "passed", "8.0.36": "passed", "8.0.3": "failed", "8.4": "failed"} {
		in.Policy.ExpectedVersion = version
		assert.Equal(t, want, judged(t, in, "expected-settings").Result, version)
	}
}

func TestExemptionsKeepTheirReason(t *testing.T) {
	in := input(state.MySQL)
	in.Tables = []*catalog.Table{
		{Name: catalog.Name{Schema: "shop", Table: "log_[1]"}, Keyless: true},
		{Name: catalog.Name{Schema: "shop", Table: "t"}, Keyless: true},
	}
	in.Policy.Exemptions = []*agentpb.CheckExemption{{Check: "primary-keys", Object: "*.log_[*]", Reason: "append only"}, {Check: "views"}}
	c := judged(t, in, "primary-keys")
	require.Equal(t, []any{"failed", "shop.t", "append only"}, []any{c.Result, c.Items[0].Object, c.Exempt[0].Reason})
	in.Tables = in.Tables[:1]
	require.Equal(t, agentpb.CheckExempt, judged(t, in, "primary-keys").Result)
	in.Gaps[catalog.Tables] = catalog.Gap{Reason: "cut"}
	require.Equal(t, agentpb.CheckUnknown, judged(t, in, "primary-keys").Result, "the rest may have others")
	in.Policy.Exemptions[0].Object = ""
	require.Equal(t, agentpb.CheckExempt, judged(t, in, "primary-keys").Result)
}

func TestOnlyApplicationsAreSuperuserLogins(t *testing.T) {
	remote := netip.MustParseAddr("10.1.2.3")
	local := netip.MustParseAddr("127.0.0.1")
	for name, c := range map[string]struct {
		Login
		failed bool
	}{
		"an application":     {Login{User: "root", Address: remote}, true},
		"a person":           {Login{User: "root", Address: remote, Tool: true, Count: 3}, false},
		"a script":           {Login{User: "root", Address: remote, Tool: true, Count: 500}, true},
		"a health check":     {Login{User: "root", Address: local, Count: 9000, Open: 1}, false},
		"a sidecar":          {Login{User: "root", Address: local, Open: 2}, true},
		"the socket":         {Login{User: "root", Socket: true, Open: 9}, false},
		"a narrower account": {Login{User: "root", Address: netip.MustParseAddr("10.9.0.1")}, false},
		"the operator":       {Login{User: "operator", Address: remote}, false},
	} {
		in := input(state.MySQL)
		in.Policy.OperatorAccounts = []string{"operator"}
		in.Accounts = []catalog.Account{
			{Name: "root", Host: "%", CanLogin: true, Superuser: true}, {Name: "root", Host: "10.9.%", CanLogin: true},
			{Name: "operator", Host: "%", CanLogin: true, Superuser: true},
		}
		c.Last = now
		in.Access.Logins = []Login{c.Login}
		assert.Equal(t, c.failed, judged(t, in, "superuser-logins").Result == agentpb.CheckFailed, name)
	}
}

func TestUnusedNeedsTheWholePeriod(t *testing.T) {
	in := input(state.PostgreSQL)
	in.Accounts = []catalog.Account{{Name: "old", CanLogin: true}, {Name: "postgres", CanLogin: true}, {Name: "role"}}
	c := judged(t, in, "unused-accounts")
	require.Len(t, c.Items, 1)
	require.Equal(t, []string{"failed", "no login in the 40d observed"}, []string{c.Result, c.Items[0].Evidence})
	in.Access.Listed = map[string]time.Time{"old": now.Add(-3 * day)}
	require.Equal(t, agentpb.CheckUnknown, judged(t, in, "unused-accounts").Result, "it was created three days ago")
	in.Access.Listed = nil
	in.Access.Since = time.Time{}
	require.Contains(t, judged(t, in, "unused-accounts").Remedy, "tlsText")
	in.Access.Logins = []Login{{User: "old", Last: now.Add(-29 * day)}}
	require.Equal(t, agentpb.CheckPassed, judged(t, in, "unused-accounts").Result)
}

func TestWidestJoin(t *testing.T) {
	for text, want := range map[string]int{
		"select a, b, c, d, e from t where x in (?, ?, ?, ?)":                                   0,
		"select * from a, b join c using (x, y) left join d on f(a.x, b.y) = d.z order by 1, 2": 4,
		"select * from ((a join b on a.x = b.x) join c on true) join (d, e) on true":            5,
		"select * from a union select * from b union select * from c union select * from d":     0,
		"select * from a join (select x, y from b join c on true) s on true join d on true":     3,
		"select extract(year from x), a, b, c from t, generate_series(?, ?, ?)":                 2,
		"update a join b on a.x = b.x join c on true set a.x = ?, a.y = ?, a.z = ?":             3,
		"insert into t select * from a on duplicate key update x = ?, y = ?, z = ?, w = ?":      0,
		"select * from a join b on a.x is distinct from b.x join c on a.join = ?":               3,
	} {
		assert.Equal(t, want, widestJoin(input(state.MySQL).tokens(text)), text)
	}
}

func TestFullScansNeedAPlanAndTheTime(t *testing.T) {
	in := input(state.PostgreSQL)
	in.Tables = []*catalog.Table{{Database: "shop", Name: catalog.Name{Schema: "public", Table: "orders"}, Rows: 1e6}}
	in.Workload.Statements = []Statement{{Digest: "d", Text: "select * from orders limit ?", Mean: time.Millisecond}}
	s := &in.Workload.Statements[0]
	require.Equal(t, agentpb.CheckPassed, judged(t, in, "full-scans").Result, "it is too fast to have read the table")
	s.Mean = time.Second
	require.Contains(t, judged(t, in, "full-scans").Remedy, "spec.probe.plans")
	s.Plan = &agentpb.ExecutionPlan{Database: "shop", Root: &agentpb.PlanNode{Table: "orders", Access: agentpb.AccessFull}}
	require.Equal(t, agentpb.CheckFailed, judged(t, in, "full-scans").Result)
	s.Plan.Database = "archive"
	require.Equal(t, agentpb.CheckPassed, judged(t, in, "full-scans").Result)
}

func TestAStatementOnFoldedTablesNeedsAPlan(t *testing.T) {
	in := input(state.MySQL)
	in.Tables = []*catalog.Table{{Name: catalog.Name{Schema: "shop", Table: "orders_07"}, Rows: 1e6}}
	for text, want := range map[string]string{
		"select * from orders_? where note = ?":   agentpb.CheckUnknown,
		"select * from `orders_?` where note = ?": agentpb.CheckUnknown,
		"select * from carts_? where note = ?":    agentpb.CheckPassed,
	} {
		in.Workload.Statements = []Statement{{Digest: "d", Text: text, Mean: time.Second}}
		assert.Equal(t, want, judged(t, in, "full-scans").Result, text)
	}
}

func TestSnapshotsMakeRedisDurable(t *testing.T) {
	for save, want := range map[string]string{"3600 1": agentpb.CheckPassed, "": agentpb.CheckFailed} {
		assert.Equal(t, want, judged(t, input(state.Redis, "save", save, "appendonly", "no"), "durability").Result, save)
	}
}

func TestASettingThatTheProbeOverridesIsUnknown(t *testing.T) {
	in := input(state.PostgreSQL, "fsync", "on", "full_page_writes", "on")
	in.Overrides = []catalog.Override{{Role: "mooring", Name: "synchronous_commit", Value: "local"}}
	c := judged(t, in, "durability")
	require.Equal(t, agentpb.CheckUnknown, c.Result)
	require.Contains(t, c.Summary, "synchronous_commit")
}

func TestSemiSyncUsesThePluginThatTheServerCanLoad(t *testing.T) {
	for _, c := range []struct {
		engine                  state.Engine
		version, loaded, remedy string
	}{
		{state.MySQL, "8.4.3", "", semiSyncPlugins[semiSync] + "SET PERSIST rpl_semi_sync_source_enabled = ON;"},
		{state.MySQL, "8.0.25", "", semiSyncPlugins[oldSemiSync] + "SET PERSIST rpl_semi_sync_master_enabled = ON;"},
		{state.MySQL, "8.0.36", oldSemiSync, "SET PERSIST rpl_semi_sync_master_enabled = ON;"},
		{state.MySQL, "8.0.36", semiSync, "SET PERSIST rpl_semi_sync_source_enabled = ON;"},
		{state.MariaDB, "11.4.2", oldSemiSync, "SET GLOBAL rpl_semi_sync_master_enabled = ON;"},
	} {
		in := input(c.engine, c.loaded, "OFF")
		in.Version = c.version
		in.Grade = state.GradeImportant
		items := judged(t, in, "replication-safety").Items
		require.Len(t, items, 1, "%+v", c)
		assert.Equal(t, c.remedy, items[0].Remedy)
	}
}

func TestTheRemedyForGTIDsLetsTheServerStart(t *testing.T) {
	in := input(state.MySQL, "log_bin", "ON", "gtid_mode", "OFF", semiSync, "ON")
	in.Grade = state.GradeImportant
	require.Contains(t, judged(t, in, "replication-safety").Items[0].Evidence, "enforce_gtid_consistency")
}

func TestExpectedSettingsUseTheSyntaxOfTheServer(t *testing.T) {
	const inFile = " in the configuration file, and restart"
	for _, c := range []struct {
		engine                        state.Engine
		name, value, expected, remedy string
	}{
		{state.Redis, "maxmemory", "1000000000", "1g", ""},
		{state.Redis, "maxmemory", "1073741824", "1gb", ""},
		{state.Redis, "databases", "16", "4", "set databases to '4'" + inFile},
		{state.TiDB, "tidb_gc_life_time", "24h0m0s", "24h", ""},
		{state.TiDB, "tidb_gc_life_time", "10m0s", "30m", "SET GLOBAL tidb_gc_life_time = '30m';"},
		{
			state.PostgreSQL, "shared_preload_libraries", "", "pgaudit,auto_explain",
			"set shared_preload_libraries to 'pgaudit,auto_explain'" + inFile,
		},
	} {
		in := input(c.engine, c.name, c.value)
		remedy := ""
		in.Policy.ExpectedSettings = map[string]string{c.name: c.expected}
		for _, item := range judged(t, in, "expected-settings").Items {
			remedy += item.Remedy
		}
		assert.Equal(t, c.remedy, remedy, "%+v", c)
	}
}

func TestAnOperatorsOwnFieldIsNotGivenTheServersSyntax(t *testing.T) {
	in := input(state.PostgreSQL, "synchronous_standby_names", "")
	in.Grade = state.GradeCore
	in.Policy.Sources = map[string]string{"settings": "parameters", "synchronous_standby_names": "synchronous_mode"}
	remedy := judged(t, in, "replication-safety").Items[0].Remedy
	require.Contains(t, remedy, "in synchronous_mode")
	require.NotContains(t, remedy, "ANY 1")
}

func TestTheAccountsOfAnInnoDBClusterAreNotReported(t *testing.T) {
	const admin = "mysqladmin-Ab3dE6gH9j"
	in := input(state.MySQL)
	in.Policy.OperatorAccounts = operators.Of(&metav1.ObjectMeta{
		Labels: map[string]string{"mysql.oracle.com/cluster": "orders", "component": "mysqld"},
	}).Administration.Accounts
	in.Accounts = []catalog.Account{
		{Name: "mysql_innodb_cluster_1000", Host: "%", CanLogin: true}, {Name: admin, Host: "%", CanLogin: true, Superuser: true},
	}
	in.Access.Logins = []Login{{User: admin, Address: netip.MustParseAddr("10.1.2.3"), Last: now}}
	require.Equal(t, agentpb.CheckPassed, judged(t, in, "superuser-logins").Result)
	require.Equal(t, agentpb.CheckPassed, judged(t, in, "unused-accounts").Result)
}

func TestSuperuserLoginsNeedTheOpenSessions(t *testing.T) {
	in := input(state.Redis)
	in.Gaps[catalog.Sessions] = catalog.Gap{Reason: "denied", Remedy: "grant it"}
	require.Equal(t, agentpb.CheckUnknown, judged(t, in, "superuser-logins").Result, "a pool may have logged in earlier")
}

func TestAWriteConcernThatWasNotReadIsUnknown(t *testing.T) {
	for concern, want := range map[string]string{"": agentpb.CheckUnknown, "1": agentpb.CheckFailed, "majority": agentpb.CheckPassed} {
		in := input(state.MongoDB)
		in.Grade = state.GradeImportant
		in.Settings["replication.replSetName"] = catalog.Setting{Value: "rs0"}
		if concern != "" {
			in.Settings["replication.defaultWriteConcern"] = catalog.Setting{Value: concern}
		}

		assert.Equal(t, want, judged(t, in, "replication-safety").Result, concern)
	}
}
