package integration

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/timestamppb"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/agent/advisor/rules"
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/controller/answers"
	"github.com/mooring-dev/mooring/controller/answers/inspect"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const fortyDays = 40 * 24 * time.Hour

// serverProblems has a way to fail each rule of the agent.
var serverProblems = map[string]func(in *rules.Input){
	"durability":         withSetting("fsync", "off"),
	"replication-safety": withSetting("wal_level", "minimal"),
	"memory-settings":    withSetting("shared_buffers", "2GB"),
	"expected-settings":  withSetting("jit", "on"),
	"supported-version":  func(in *rules.Input) { in.Version = "11.2" },
	"tls":                withSetting("ssl", "off"),
	"checksums":          withSetting("data_checksums", "off"),
	"strict-mode":        withSetting("sql_mode", ""),

	"no-password":          func(in *rules.Input) { in.Allowlist[0].Method = "trust" },
	"superuser-logins":     func(in *rules.Input) { in.Accounts[0].Superuser = true },
	"dangerous-privileges": func(in *rules.Input) { in.Accounts[0].Roles = []string{"pg_read_server_files"} },
	"unused-accounts":      func(in *rules.Input) { in.Access.Logins = nil },
	"unused-allowlist":     func(in *rules.Input) { in.Access.Logins = nil },
	"new-networks":         func(in *rules.Input) { in.Access.Logins[0].NetworkSince = in.Now },

	"primary-keys":           func(in *rules.Input) { in.Tables[0].Keyless = true },
	"sequences":              func(in *rules.Input) { in.Risks.Sequences = []catalog.Sequence{{Type: "bigint", Range: 100}} },
	"crash-safe-tables":      func(in *rules.Input) { in.Tables[0].Volatile = catalog.Unlogged },
	"vacuum":                 withSetting("autovacuum", "off"),
	"bloat":                  func(in *rules.Input) { in.Tables[0].RowSpace = catalog.Space{Bytes: 1 << 30, FreeBytes: 1 << 30} },
	"invalid-indexes":        func(in *rules.Input) { in.Tables[0].Indexes[0].Invalid = true },
	"unindexed-foreign-keys": func(in *rules.Input) { in.Risks.References = []catalog.Reference{{From: in.Tables[0].Name}} },
	"duplicate-indexes":      withTwinIndex,
	"unused-indexes":         func(in *rules.Input) { in.Idle["public.entry.by_day"] = in.Now.Add(-fortyDays) },
	"stale-statistics":       func(in *rules.Input) { in.Tables[0].Modified = 1 << 30 },
	"database-size":          func(in *rules.Input) { in.Tables[0].DataBytes = 1 << 41 },
	"table-size":             func(in *rules.Input) { in.Tables[0].Rows = 1 << 41 },
	"schema-count": func(in *rules.Input) {
		in.Tables = append(in.Tables, &catalog.Table{Name: catalog.Name{Schema: "more"}})
	},
	"foreign-keys": withObject(catalog.ForeignKeys),
	"triggers":     withObject(catalog.Triggers),
	"procedures":   withObject(catalog.Procedures),
	"views":        withObject(catalog.Views),

	"large-transactions": func(in *rules.Input) { in.Workload.Transactions = []rules.Transaction{{Digest: "aa", Rows: 1 << 30}} },
	"full-scans": func(in *rules.Input) {
		plan := &agentpb.ExecutionPlan{Root: &agentpb.PlanNode{Table: "entry", Access: agentpb.AccessFull}}
		in.Workload.Statements = []rules.Statement{{Digest: "aa", Text: "select id from entry", Mean: time.Second, Plan: plan}}
	},
	"wide-joins": func(in *rules.Input) {
		in.Workload.Statements = []rules.Statement{{Digest: "aa", Text: "select ? from a, b, c, d"}}
	},
	"prepared-transactions": func(in *rules.Input) { in.Risks.Prepared = []catalog.PreparedTransaction{{ID: "x", Age: time.Hour}} },
	"replication-slots":     func(in *rules.Input) { in.Risks.Slots = []catalog.Slot{{Name: "old", RetainedBytes: 1 << 40}} },

	"log-archiving":          func(in *rules.Input) { in.Archiver.Discards = true },
	"point-in-time-recovery": func(in *rules.Input) { in.Archiver.Discards = true },
}

// memberProblems has a way to fail each check that the controller decides, on the replica with the number i.
var memberProblems = map[string]func(a *auditedServers, i int){
	"member-settings": func(a *auditedServers, i int) { withSetting("work_mem", "8MB")(a.inputs[i]) },
	"backup": func(a *auditedServers, _ int) {
		require.NoError(a.w, unstructured.SetNestedField(a.backup.Object, "failed", "status", "phase"))
		a.w.update(a.backup)
	},
	"member-versions": func(a *auditedServers, i int) { a.inputs[i].Version = "17.1" },
	"racks": func(a *auditedServers, _ int) {
		for i := range a.inputs {
			a.w.labelNode(i, "topology.kubernetes.io/rack", "1")
			a.w.labelNode(i, corev1.LabelTopologyZone, "a")
		}
	},
	"cities": func(a *auditedServers, _ int) {
		for i := range a.inputs {
			a.w.labelNode(i, corev1.LabelTopologyRegion, fmt.Sprint("city", i))
		}
	},
}

func withSetting(name, value string) func(*rules.Input) {
	return func(in *rules.Input) { in.Settings[name] = catalog.Setting{Value: value} }
}

func withObject(feature catalog.Feature) func(*rules.Input) {
	return func(in *rules.Input) { in.Objects = []catalog.Object{{Feature: feature, Name: "x"}} }
}

func withTwinIndex(in *rules.Input) {
	twin := in.Tables[0].Indexes[0]
	twin.Name = "twin"
	in.Tables[0].Indexes = append(in.Tables[0].Indexes, twin)
	in.Idle["public.entry.twin"] = in.Now
}

// soundServer passes every rule.
func soundServer(engine state.Engine, now time.Time) *rules.Input {
	settings := map[string]catalog.Setting{}
	for name, value := range map[string]string{
		"fsync": "on", "full_page_writes": "on", "synchronous_commit": "on", "wal_level": "replica", "synchronous_standby_names": "*",
		"shared_buffers": "128MB", "work_mem": "4MB", "jit": "off", "ssl": "on", "data_checksums": "on", "autovacuum": "on",
		"track_counts": "on", "archive_mode": "on", "sql_mode": "STRICT_ALL_TABLES",
	} {
		settings[name] = catalog.Setting{Value: value}
	}

	index := catalog.Index{Name: "by_day", Ordered: true, Parts: []string{"day"}, Scans: 5}
	login := rules.Login{User: "app", Address: netip.MustParseAddr("10.1.0.5"), Last: now, NetworkSince: now.Add(-fortyDays)}
	return &rules.Input{
		Now:         now,
		Grade:       state.GradeImportant,
		MemoryLimit: 1 << 30,
		Policy: rules.WithDefaults(&agentpb.InspectionPolicy{
			ExpectedSettings: map[string]string{"jit": "off"},
			Forbid:           []string{"ForeignKeys", "Triggers", "Procedures", "Views"},
			DatabaseBytes:    1 << 40, TableBytes: 1 << 40, TableRows: 1 << 40, Schemas: 1,
		}),
		Facts: &catalog.Facts{
			Engine:    engine,
			Version:   "17.2",
			Settings:  settings,
			Accounts:  []catalog.Account{{Name: "app", CanLogin: true}},
			Allowlist: []catalog.HostRule{{Type: "host", Method: "scram-sha-256", Users: []string{"all"}, Address: "10.1.0.0/16"}},
			Tables: []*catalog.Table{
				{Name: catalog.Name{Schema: "public", Table: "entry"}, Rows: 1 << 20, Indexes: []catalog.Index{index}},
			},
			Archiver: &catalog.Archiver{Succeeded: now, Known: true},
			Gaps:     map[catalog.Part]catalog.Gap{},
		},
		Access: &rules.Access{
			Since:     now.Add(-fortyDays),
			Logins:    []rules.Login{login},
			Baselines: map[string]time.Time{"app": now.Add(-time.Hour)},
		},
		Workload: &rules.Workload{Since: now.Add(-time.Hour)},
		Idle:     map[string]time.Time{"public.entry.by_day": now},
	}
}

// auditedServers answers for the agents with the real rules.
type auditedServers struct {
	w      *world
	inputs []*rules.Input
	// These are the resources of CloudNativePG.
	cluster *unstructured.Unstructured
	backup  *unstructured.Unstructured
}

func newAuditedServers(t *testing.T, engine state.Engine) *auditedServers {
	w := inspectedWorld(t)
	require.NoError(t, w.kube.Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "db"}}))
	policyWith(func(p *v1alpha1.DatabasePolicy) {
		p.Spec.Probe.Inspect = true
		p.Spec.Grade = "Important"
	})(w)

	a := &auditedServers{w: w}
	for i := range 3 {
		a.inputs = append(a.inputs, soundServer(engine, w.clock))
		w.labelNode(i, corev1.LabelTopologyRegion, "city")

		pod := w.pod(i)
		pod.Labels["cnpg.io/cluster"] = "orders"
		pod.Labels["cnpg.io/podRole"] = "instance"
		w.update(pod)
	}

	a.cluster = a.create("Cluster", "{spec: {plugins: [{name: barman-cloud, isWALArchiver: true}]}}")
	a.backup = a.create("Backup",
		fmt.Sprintf("{spec: {cluster: {name: orders}}, status: {phase: completed, stoppedAt: %q}}", w.clock.Format(time.RFC3339)))

	auditor := &inspect.Auditor{Inspector: w.r.answers.Inspector, Agents: a, Kube: w.r.Kube, Versions: w.r.Kube.RESTMapping}
	answers.Bind(w.r.answers.Table, query.KindAudit, auditor.Audit)
	answers.Bind(w.r.answers.Table, query.KindIndexes, auditor.IndexPlans)
	return a
}

func (a *auditedServers) create(kind, text string) *unstructured.Unstructured {
	o := &unstructured.Unstructured{}
	require.NoError(a.w, yaml.Unmarshal([]byte(text), &o.Object))
	o.SetGroupVersionKind(cloudNativePG.WithKind(kind))
	o.SetNamespace("db")
	o.SetName("orders")

	a.w.mapper.Add(o.GroupVersionKind(), meta.RESTScopeNamespace)
	require.NoError(a.w, a.w.kube.Create(a.w.Context(), o))
	return o
}

func (a *auditedServers) Inspect(_ context.Context, node string, _ *agentpb.InspectRequest) (*agentpb.InspectReply, error) {
	in := *a.inputs[node[1]-'0']
	if a.w.probeOf(int(node[1]-'0')) == nil {
		return &agentpb.InspectReply{Unavailable: "the agent cannot log in"}, nil
	}

	reply := &agentpb.InspectReply{
		Time:    timestamppb.New(in.Now),
		Version: in.Version,
		Indexes: rules.SurveyIndexes(&in),
		Checks:  rules.Judge(&in),
	}
	if _, unread := in.Gaps[catalog.Settings]; !unread {
		reply.Settings = map[string]string{"work_mem": in.Settings["work_mem"].Value}
	}
	return reply, nil
}

// serverInputs removes what the agents have read or observed, from all members.
func (a *auditedServers) serverInputs() map[string]func() {
	each := func(remove func(*rules.Input), parts ...catalog.Part) func() {
		return func() {
			for _, in := range a.inputs {
				remove(in)
				for _, part := range parts {
					in.Gaps[part] = catalog.Gap{Reason: "the probe's account may not read the " + string(part), Remedy: "grant it"}
				}
			}
		}
	}

	return map[string]func(){
		"the operator's resources": func() {
			require.NoError(a.w, a.w.kube.Delete(a.w.Context(), a.cluster))
			require.NoError(a.w, a.w.kube.Delete(a.w.Context(), a.backup))
		},
		"the grant for settings": each(func(in *rules.Input) { clear(in.Settings) }, catalog.Settings),
		"a setting, without an error": each(func(in *rules.Input) {
			sound := soundServer(in.Engine, in.Now).Settings
			maps.DeleteFunc(in.Settings, func(name string, s catalog.Setting) bool { return s != sound[name] })
		}),
		"the grant for accounts":     each(func(in *rules.Input) { in.Accounts = nil }, catalog.Accounts, catalog.Privileges),
		"the grant for client rules": each(func(in *rules.Input) { in.Allowlist = nil }, catalog.Allowlist),
		"the grant for tables": each(func(in *rules.Input) {
			in.Tables = nil
			in.Objects = nil
			in.Risks.Sequences = nil
		}, catalog.Tables),
		"the counts of index use":    each(func(in *rules.Input) { in.Idle = nil }, catalog.IndexUse),
		"the grant for the archiver": each(func(in *rules.Input) { in.Archiver = nil }, catalog.Archiving),
		"the grant for transactions": each(func(in *rules.Input) {
			in.Risks.Prepared = nil
			in.Risks.Slots = nil
		}, catalog.Prepared, catalog.Slots),
		"the history of logins": each(func(in *rules.Input) { in.Access = &rules.Access{} }),
		"the history of statements": each(func(in *rules.Input) {
			in.Workload = &rules.Workload{Unread: &catalog.Gap{Reason: "the agent has no digests", Remedy: "turn them on"}}
		}),
	}
}

func auditEvidence() (cases []evidenceCase) {
	for check, breakIt := range serverProblems {
		cases = append(cases, auditCase(check, func(a *auditedServers, _ int) {
			for _, in := range a.inputs {
				breakIt(in)
			}
		}))
	}
	for check, breakIt := range memberProblems {
		cases = append(cases, auditCase(check, breakIt))
	}

	withoutArchive := auditCase("log-archiving", func(a *auditedServers, _ int) {
		unstructured.RemoveNestedField(a.cluster.Object, "spec", "plugins")
		a.w.update(a.cluster)
	})
	withoutArchive.name = "an operator discards the log"
	return append(cases, withoutArchive)
}

func auditCase(check string, breakIt func(a *auditedServers, member int)) evidenceCase {
	engine := state.PostgreSQL
	if check == "strict-mode" {
		engine = state.MariaDB
	}

	arrange := func(t *testing.T, random *rand.Rand, healthy bool) situation {
		a := newAuditedServers(t, engine)
		u := a.w.user()

		member := 1 + random.IntN(2)
		if !healthy {
			breakIt(a, member)
		}

		s := situation{
			inputs: u.inspectionInputs(member),
			judges: map[string]func() bool{"check " + check: u.passes(check, "--audit")},
		}
		maps.Copy(s.inputs, a.serverInputs())

		if check == "duplicate-indexes" || check == "unused-indexes" {
			const nothingToDrop = "No index is unused or a duplicate"
			s.judges["index-plan"] = u.prints(nothingToDrop, "index-plan", "--policy", "pg")
			s.judges["page /databases/{namespace}/{database}/indexes"] = u.sees("/databases/db/pg/indexes", nothingToDrop)
		}
		return s
	}
	return evidenceCase{name: "a server fails " + check, arrange: arrange}
}
