package rules

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/database/catalog"
)

// requirement is what a setting must be, from some grade upwards.
type requirement struct {
	engines []state.Engine
	from    state.Grade
	setting string
	// want is the safe value. If unsafe is not empty, all others are accepted too.
	want   string
	unsafe []string
	// when restricts it, and or is another way to meet it. remedy replaces the change of the setting. All are optional.
	when, or func(*Input) bool
	remedy   string
	risk     string
	// whereElse says how to check a setting that some servers do not show.
	whereElse string
}

var (
	mysql   = []state.Engine{state.MySQL}
	tidb    = []state.Engine{state.TiDB}
	redis   = []state.Engine{state.Redis}
	mongodb = []state.Engine{state.MongoDB}
)

func inGalera(in *Input) bool {
	return state.IsGalera(in.Settings["wsrep_provider"].Value, in.Settings["wsrep_on"].Value)
}

func isReplica(in *Input) bool { return in.Role == state.RoleReplica && !inGalera(in) }

func mayBePrimary(in *Input) bool { return in.Role != state.RoleReplica }

// standsAlone is false where a group has each commit before the client learns of it.
func standsAlone(in *Input) bool {
	return !inGalera(in) && in.Settings["group_replication_group_name"].Value == ""
}

// mayHaveBinlog is also true if log_bin was not read.
func mayHaveBinlog(in *Input) bool { return !in.is("log_bin", "off") && standsAlone(in) }

func mayBeInReplicaSet(in *Input) bool {
	name, read := in.Settings["replication.replSetName"]
	return !read || name.Value != ""
}

// maySaveSnapshots is also true if the setting could not be read.
func maySaveSnapshots(in *Input) bool {
	_, incomplete := in.Gaps[catalog.Settings]
	return incomplete || in.Settings["save"].Value != ""
}

// keepsKeys is false for a cache, which may lose any key.
func keepsKeys(in *Input) bool {
	return !strings.HasPrefix(in.Settings["maxmemory-policy"].Value, "allkeys-")
}

const losesCommits = "a crash of the node loses acknowledged commits"

var durability = []requirement{
	{engines: postgres, setting: "fsync", want: "on", risk: "a crash of the node corrupts the database"},
	{engines: postgres, setting: "full_page_writes", want: "on", risk: "a crash of the node can leave pages half written"},
	{
		engines: postgres, from: state.GradeNormal, setting: "synchronous_commit", want: "on", unsafe: []string{"off"},
		risk: "a crash loses acknowledged commits",
	},
	{
		engines: mysqlLike, setting: "innodb_doublewrite", want: "ON", unsafe: []string{"off", "detect_only"},
		risk: "a crash of the node can leave pages half written",
	},
	{engines: mysqlLike, setting: "innodb_force_recovery", want: "0", risk: "InnoDB ignores corruption"},
	{engines: mysqlLike, setting: "innodb_flush_method", want: "O_DIRECT", unsafe: []string{"nosync", "littlesync"}, risk: losesCommits},
	{
		engines: mysqlLike, from: state.GradeNormal, setting: "innodb_flush_log_at_trx_commit", want: "1", unsafe: []string{"0", "2"},
		when: func(in *Input) bool { return standsAlone(in) || in.Grade == state.GradeCore }, risk: losesCommits,
	},
	{
		engines: mysqlLike, from: state.GradeNormal, setting: "sync_binlog", want: "1", when: mayHaveBinlog,
		risk: "after a crash of the node, the binary log lacks commits",
	},
	{engines: tidb, setting: "tidb_enable_batch_dml", want: "OFF", risk: "a statement can be committed in part"},
	{
		engines: redis, from: state.GradeNormal, setting: "appendonly", want: "yes", risk: "without save, a restart loses all keys",
		when: func(in *Input) bool { return keepsKeys(in) && mayBePrimary(in) },
		or:   maySaveSnapshots,
	},
	{
		engines: redis, from: state.GradeImportant, setting: "appendonly", want: "yes", when: keepsKeys,
		risk: "a restart loses the writes since the last snapshot",
	},
	{
		engines: redis, from: state.GradeImportant, setting: "appendfsync", want: "everysec", unsafe: []string{"no"},
		when: keepsKeys, risk: "a crash of the node loses up to 30 seconds of writes",
	},
	{engines: mongodb, setting: "storage.journal.enabled", want: "true", risk: "a crash loses the writes since the last checkpoint"},
	{
		engines: mongodb, from: state.GradeNormal, setting: "replication.writeConcernMajorityJournalDefault", want: "true",
		remedy: "rs.reconfig({...rs.conf(), writeConcernMajorityJournalDefault: true})", risk: losesCommits, when: mayBeInReplicaSet,
	},
}

const losesAtFailover = "a failover can lose acknowledged commits"

var replicationSafety = []requirement{
	{
		engines: postgres, from: state.GradeImportant, setting: "wal_level", want: "replica", unsafe: []string{"minimal"},
		risk: "the server can have no standby and no archive",
	},
	{
		engines: postgres, from: state.GradeImportant, setting: "synchronous_standby_names", want: "ANY 1 (*)", unsafe: []string{""},
		when: mayBePrimary, risk: losesAtFailover + " (attach a standby first, because commits then wait for it)",
	},
	{
		engines: postgres, from: state.GradeImportant, setting: "synchronous_commit", want: "on", unsafe: []string{"off", "local"},
		risk: losesAtFailover,
	},
	{
		engines: mysqlLike,
		setting: "read_only",
		want:    "ON",
		unsafe:  []string{"off"},
		when:    isReplica,
		risk:    "clients can write to a replica",
	},
	{engines: mysqlLike, setting: "slave_skip_errors", want: "OFF", risk: "a replica silently departs from its source"},
	{engines: mysqlLike, setting: "slave_exec_mode", want: "STRICT", risk: "a replica silently departs from its source"},
	{
		engines: mysqlLike, setting: "binlog_format", want: "ROW", unsafe: []string{"statement"}, when: mayHaveBinlog,
		risk: "statements can have other results on a replica",
	},
	{
		engines: mysqlLike, from: state.GradeImportant, setting: "binlog_format", want: "ROW", when: mayHaveBinlog,
		risk: "statements can have other results on a replica",
	},
	{
		engines: mysqlLike, from: state.GradeImportant, setting: "log_bin", want: "ON", when: standsAlone,
		risk: "the server can have no replica, and no recovery to a point in time",
	},
	{
		engines: mysql, from: state.GradeImportant, setting: "gtid_mode", want: "ON", when: mayHaveBinlog,
		risk: "replicas cannot find their position after a failover (also turn on enforce_gtid_consistency, or the server does not start)",
	},
	semiSyncThrough(oldSemiSync),
	semiSyncThrough(semiSync),
	{engines: redis, setting: "replica-read-only", want: "yes", risk: "clients can write to a replica"},
	{
		engines: redis, from: state.GradeCore, setting: "min-replicas-to-write", want: "1", unsafe: []string{"0"},
		when: keepsKeys, risk: "an isolated primary accepts writes that a failover discards (attach a replica first)",
	},
	{
		engines: mongodb, from: state.GradeImportant, setting: "replication.replSetName", want: "rs0", unsafe: []string{""},
		remedy: "convert the server into a replica set", risk: "the server has no copy",
	},
	{
		engines: mongodb, from: state.GradeImportant, setting: "replication.defaultWriteConcern", want: "majority",
		unsafe: []string{"0", "1"}, risk: losesAtFailover, when: mayBeInReplicaSet,
		whereElse: "on a shard, run getDefaultRWConcern through mongos",
		remedy:    `db.adminCommand({"setDefaultRWConcern": 1, "defaultWriteConcern": {"w": "majority"}})`,
	},
}

const (
	semiSync    = "rpl_semi_sync_source_enabled"
	oldSemiSync = "rpl_semi_sync_master_enabled"
)

// semiSyncPlugins has the statements without which MySQL lacks these settings.
var semiSyncPlugins = map[string]string{
	semiSync:    "INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so'; ",
	oldSemiSync: "INSTALL PLUGIN rpl_semi_sync_master SONAME 'semisync_master.so'; ",
}

// semiSyncSetting returns the one that the server has or can get. MySQL refuses to load both plugins.
func (in *Input) semiSyncSetting() string {
	if _, loaded := in.Settings[oldSemiSync]; loaded || in.Engine == state.MariaDB || !catalog.AtLeast(in.Version, 8, 0, 26) {
		return oldSemiSync
	}
	return semiSync
}

func semiSyncThrough(setting string) requirement {
	return requirement{
		engines: mysqlLike, from: state.GradeImportant, setting: setting, want: "ON",
		when: func(in *Input) bool { return standsAlone(in) && mayBePrimary(in) && in.semiSyncSetting() == setting },
		risk: losesAtFailover + " (turn semisynchronous replication on in a replica first)",
	}
}

func enforce(requirements []requirement) func(*Input, *result) {
	return func(in *Input, r *result) {
		grade := cmp.Or(in.Grade, state.GradeNormal)
		checked := map[string]bool{}
		failed := map[string]bool{}
		for _, q := range requirements {
			if !q.applies(in, grade) || failed[q.setting] {
				continue
			}

			q.checkOverrides(in, r)
			s, read := in.Settings[q.setting]
			if read {
				checked[q.setting] = true
			}

			switch {
			case q.or != nil && q.or(in), !read && in.FromFiles:
			case !read && in.Engine == state.PostgreSQL:
				r.lacks(catalog.Gap{
					Reason: "the server's value of " + q.setting + " is hidden, because the probe's role or database overrides it",
					Remedy: "reset it for that role or database, or name another database in spec.probe.database",
				})
			case !read && in.Engine == state.MySQL && semiSyncPlugins[q.setting] != "" && len(in.Settings) > 0:
				r.add(q.setting, semiSyncPlugins[q.setting]+in.set(q.setting, q.want), "its plugin is not loaded: %s", q.risk)
			case !read:
				r.lacks(catalog.Gap{
					Reason: "the server has not shown " + q.setting,
					Remedy: cmp.Or(q.whereElse, "check that the policy names the right engine") + ", or exempt the check",
				})
			case in.is(q.setting, q.unsafe...) || q.unsafe == nil && !hasValue(s, q.want):
				failed[q.setting] = true
				r.add(q.setting, cmp.Or(q.remedy, in.set(q.setting, q.want)), "is %s: %s", shown(s.Value), q.risk)
			}
		}

		r.describe(in.settingsRemedy(), "checked for grade %s: %s", grade, strings.Join(slices.Sorted(maps.Keys(checked)), ", "))
		if len(checked)+len(r.Items) == 0 && !r.Incomplete {
			r.notApplicable(fmt.Sprintf("grade %s requires no setting of this server", grade))
		}
	}
}

func (q *requirement) checkOverrides(in *Input, r *result) {
	for _, o := range in.Overrides {
		if o.Name != q.setting || !slices.ContainsFunc(q.unsafe, func(v string) bool { return canonical(v) == canonical(o.Value) }) {
			continue
		}

		object := o.Name
		target := "ROLE ALL"
		if o.Role != "" {
			object = object + agentpb.ForRole + o.Role
			target = "ROLE " + in.identifier(o.Role)
		}
		if o.Database != "" {
			object = object + agentpb.InDatabase + o.Database
			target = target + " IN DATABASE " + in.identifier(o.Database)
		}
		r.add(object, fmt.Sprintf("ALTER %s RESET %s;", target, o.Name), "is %s: %s", o.Value, q.risk)
	}
}

func (q *requirement) applies(in *Input, grade state.Grade) bool {
	return slices.Contains(q.engines, in.Engine) && grade.Rank() >= q.from.Rank() &&
		(q.when == nil || q.when(in))
}

func shown(value string) string { return cmp.Or(value, "empty") }

func expectedSettings(in *Input, r *result) {
	expected := in.Policy.GetExpectedSettings()
	version := in.Policy.GetExpectedVersion()
	if len(expected) == 0 && version == "" {
		r.notApplicable("the policy expects no setting and no version")
		return
	}

	r.describe(in.settingsRemedy(), "compared %s, in version %s", units.Counted(len(expected), "setting"), in.Version)
	if version != "" && in.Version != "" && !strings.HasPrefix(in.Version+".", version+".") {
		r.add("version", "change the server's image", "is %s, and the policy expects %s", in.Version, version)
	}

	names := map[string]string{}
	for name := range in.Settings {
		names[strings.ToLower(name)] = name
	}

	for _, given := range slices.Sorted(maps.Keys(expected)) {
		switch name, read := names[strings.ToLower(given)]; {
		case !read && !r.Incomplete:
			r.add(given, "check its spelling, or remove it from expectedSettings",
				"is not read: the server lacks or hides it, it can hold a secret, or Mooring's session overrides it").Tentative = true
		case read && !in.is(name, expected[given]):
			r.add(name, in.set(name, expected[given]), "is %s, and the policy expects %s",
				shown(in.Settings[name].Value), shown(expected[given]))
		}
	}
}
