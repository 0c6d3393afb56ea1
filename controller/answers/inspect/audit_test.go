package inspect

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/operated"
)

// agents has a reply for each node. Those without one are too old.
type agents map[string]*agentpb.InspectReply

func (a agents) Inspect(_ context.Context, node string, _ *agentpb.InspectRequest) (*agentpb.InspectReply, error) {
	if a[node] == nil {
		return nil, status.Error(codes.Unimplemented, "")
	}
	return a[node], nil
}

func unused(days ...map[string]int) agents {
	all := agents{}
	for i, idle := range days {
		c := &agentpb.CheckResult{Name: "unused-accounts", Group: agentpb.GroupAccounts, EveryMember: true}
		for _, name := range []string{"alice", "bob"} {
			if n, ok := idle[name]; ok {
				c.Items = append(c.Items, &agentpb.CheckItem{
					Object: name, Evidence: fmt.Sprint(n, " days"), Idle: durationpb.New(time.Duration(n) * day), Tentative: n < 30,
				})
			}
		}

		c.Conclude(nil)
		if idle != nil {
			all[fmt.Sprint("n", i)] = &agentpb.InspectReply{
				Time: timestamppb.New(time.Unix(2e9, 0)), Version: "15.1", Settings: map[string]string{"work_mem": "4MB"},
				Checks: []*agentpb.CheckResult{c},
			}
		}
	}
	return all
}

func auditor(a agents) (*world, *Auditor) {
	w := newWorld(3)
	w.policy.Spec.Probe.Inspect = true
	w.others = append(w.others, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "db"}})
	x := w.inspector()
	return w, &Auditor{Inspector: x, Agents: a, Kube: x.Cache.(*kube.Client)}
}

func audited(t *testing.T, a *Auditor, namespace string) *query.Audit {
	out, err := a.Audit(t.Context(), namespace, query.AuditRequest{Refresh: true})
	require.NoError(t, err)
	require.Equal(t, 100, out.Clusters[0].Score, "an audit leaves the released score alone")
	return out.Clusters[0].Audit
}

func named(a *query.Audit, name string) query.AuditCheck {
	return a.Checks[slices.IndexFunc(a.Checks, func(c query.AuditCheck) bool { return c.Name == name })]
}

func TestUnusedConsidersEveryMember(t *testing.T) {
	type days = map[string]int
	for _, c := range []struct {
		members  []days
		result   query.CheckResult
		evidence string
	}{
		{[]days{{"alice": 50, "bob": 50}, {"alice": 40}, {"alice": 60, "bob": 60}}, query.CheckFailed, "alice: 40 days, on 3 of 3 members"},
		{[]days{{"alice": 50}, {"bob": 50}, {"alice": 50}}, query.CheckPassed, ""},
		{[]days{{"alice": 50}, {"alice": 2}, {"alice": 50}}, query.CheckUnknown, "alice: 2 days, on 3 of 3 members"},
		{[]days{{"alice": 50}, nil, {"alice": 50}}, query.CheckUnknown, "alice: 50 days, on 2 of 3 members"},
		{[]days{{"alice": 50}, nil, {}}, query.CheckPassed, ""},
	} {
		_, a := auditor(unused(c.members...))
		check := named(audited(t, a, "db"), "unused-accounts")
		evidence := ""
		for _, item := range check.Items {
			evidence += item.Object + ": " + item.Evidence
		}
		assert.Equal(t, []any{c.result, c.evidence}, []any{check.Result, evidence}, "%v", c.members)
	}
}

func TestMembersAreCompared(t *testing.T) {
	replies := unused(map[string]int{}, map[string]int{}, map[string]int{})
	w, a := auditor(replies)
	require.Empty(t, audited(t, a, "db").ChecksWith(query.CheckFailed))
	replies["n1"].Settings["work_mem"] = "1GB"
	replies["n2"].Version = "15.2"
	w.now = w.now.Add(time.Hour)
	out := audited(t, a, "db")
	require.Equal(t, "is 4MB on pg-0, pg-2; 1GB on pg-1", named(out, "member-settings").Items[0].Evidence)
	require.Equal(t, "is 15.1 on pg-0, pg-1; 15.2 on pg-2", named(out, "member-versions").Items[0].Evidence)
	require.Equal(t, "member-settings went from passed to failed", out.Changes[0].Text)
	w.now = w.now.Add(time.Second)
	require.Len(t, audited(t, a, "db").Changes, 2, "a double click loses nothing")
	w.now = w.now.Add(time.Hour)
	require.Empty(t, audited(t, a, "db").Changes)

	delete(replies, "n1")
	require.Equal(t, query.CheckUnknown, named(audited(t, a, "db"), "member-settings").Result)
	clear(replies)
	out = audited(t, a, "db")
	require.Contains(t, fmt.Sprint(named(out, unreadServers)), "upgrade it")
	require.Zero(t, out.Score)
}

func TestAChangeHasTheTimeOfTheReadingThatShowedIt(t *testing.T) {
	replies := unused(map[string]int{}, map[string]int{}, map[string]int{})
	w, a := auditor(replies)
	audited(t, a, "db")

	daily := w.now.Add(time.Hour)
	for _, reply := range replies {
		reply.Time = timestamppb.New(daily)
	}
	replies["n1"].Version = "15.2"
	w.now = w.now.Add(20 * time.Hour)

	require.WithinDuration(t, daily, audited(t, a, "db").Changes[0].Time, 0)
}

func TestTheFleetNamesNoAccount(t *testing.T) {
	idle := map[string]int{"alice": 50}
	replies := unused(idle, idle, idle)
	replies["n0"].Checks[0].Exempt = []*agentpb.CheckItem{{Object: "alice2", Reason: "alice's"}}
	replies["n0"].Changes = []*agentpb.InspectionChange{
		{Group: agentpb.GroupAccounts, Text: "alice was dropped"},
		{Group: agentpb.GroupSettings, Text: "durability now reports synchronous_commit" + agentpb.ForRole + "alice"},
		{Group: agentpb.GroupAccounts, Text: "no-password went from passed to failed"},
	}
	_, a := auditor(replies)
	for namespace, names := range map[string]bool{"db": true, "": false} {
		out := audited(t, a, namespace)
		text, err := json.Marshal(out)
		require.NoError(t, err)
		require.Equal(t, names, strings.Contains(string(text), "alice"))
		require.Equal(t, "unused-accounts", out.ChecksWith(query.CheckFailed))
		require.Contains(t, string(text), "no-password went from")
	}
}

// clusterAt has a member for each place, which is CITY/RACK.
func clusterAt(grade v1alpha1.Grade, places ...string) *cluster {
	w := newWorld(len(places))
	w.policy.Spec.Grade = grade
	c := &cluster{scope: &scope{now: w.now, labels: map[string]map[string]string{}}, policy: w.policy, name: "pg"}
	for i, place := range places {
		city, rack, _ := strings.Cut(place, "/")
		c.labels[w.pods[i].Spec.NodeName] = map[string]string{defaultCityLabel: city, inventory.DefaultRackLabel: rack}
		c.members = append(c.members, inventory.NewMember(w.policy, w.pods[i]))
	}
	return c
}

func TestPlacementFollowsTheGrade(t *testing.T) {
	for _, c := range []struct {
		grade  v1alpha1.Grade
		places string
		want   string
	}{
		{v1alpha1.GradeCore, "a/1 a/2 b/1", "passed passed"},
		{v1alpha1.GradeCore, "a/1 a/1 b/2", "failed passed"},
		{v1alpha1.GradeCore, "a/1 a/2 a/3", "passed failed"},
		{v1alpha1.GradeCore, "a/1 b/1 c/1", "passed failed"},
		{v1alpha1.GradeCore, "a/1", "failed failed"},
		{v1alpha1.GradeCore, "a/1 / b/1", "unknown unknown"},
		{v1alpha1.GradeCore, "a/1 /1 b/2", "unknown unknown"},
		{v1alpha1.GradeImportant, "a/1 a/2", "passed passed"},
		{"", "a/1 a/1", "failed n/a"},
		{"", "/ /", "n/a n/a"},
		{v1alpha1.GradeLongTail, "a/1 a/1", "n/a n/a"},
	} {
		x := clusterAt(c.grade, strings.Fields(c.places)...)
		assert.Equal(t, c.want, fmt.Sprint(x.conclude(racks(x)).Result, " ", x.conclude(cities(x)).Result), "%+v", c)
	}

	x := clusterAt(v1alpha1.GradeCore, "a/1", "a/2")
	x.policy.Spec.Inspection = &v1alpha1.InspectionSpec{
		RackLabel: defaultCityLabel, Exemptions: []v1alpha1.Exemption{{Check: "cities", Reason: "one site until May"}},
	}
	require.Equal(t, query.CheckFailed, x.conclude(racks(x)).Result)
	require.Equal(t, "one site until May", x.conclude(cities(x)).Exempt[0].Reason)
}

// listed serves objects in YAML, in which NOW-6h stands for a time.
type listed struct {
	client.Reader
	objects []string
	err     error
}

func (l listed) List(_ context.Context, list client.ObjectList, options ...client.ListOption) error {
	namespace := new(client.ListOptions).ApplyOptions(options).Namespace
	for i, text := range l.objects {
		for _, hours := range []int{1, 6, 30} {
			text = strings.ReplaceAll(text, fmt.Sprintf("NOW-%dh", hours), time.Unix(2e9-int64(hours)*3600, 0).UTC().Format(time.RFC3339))
		}

		var o unstructured.Unstructured
		if err := yaml.Unmarshal([]byte(text), &o.Object); err != nil {
			return err
		}

		o.SetNamespace(cmp.Or(o.GetNamespace(), "db"))
		if namespace != "" && namespace != o.GetNamespace() {
			continue
		}

		o.SetName(fmt.Sprint("b", i))
		list.(*unstructured.UnstructuredList).Items = append(list.(*unstructured.UnstructuredList).Items, o)
	}
	return l.err
}

func TestBackups(t *testing.T) {
	const instance = "app.kubernetes.io/instance"
	cnpg := map[string]string{"cnpg.io/cluster": "orders", "cnpg.io/podRole": "instance"}
	mariadb := map[string]string{"app.kubernetes.io/name": "mariadb", "k8s.mariadb.com/role": "primary", instance: "orders"}
	vitess := map[string]string{
		"planetscale.com/component": "vttablet",
		"planetscale.com/cluster":   "c",
		"planetscale.com/keyspace":  "k",
		"planetscale.com/shard":     "x-80",
	}
	ofCNPG := func(cluster, status string) string {
		return "{spec: {cluster: {name: " + cluster + "}}, status: {" + status + "}}"
	}
	ofMariaDB := func(message string) string {
		return `{spec: {mariaDbRef: {name: orders}}, status: {conditions: [{type: Complete, status: "True", message: ` + message +
			`, lastTransitionTime: NOW-6h}]}}`
	}
	ofVitess := func(shard string) string {
		return "{metadata: {labels: {planetscale.com/cluster: c, planetscale.com/keyspace: k, planetscale.com/shard: " + shard +
			"}}, status: {complete: true, startTime: NOW-6h}}"
	}
	snapshot := `{spec: {mariaDbRef: {name: orders}}, status: {conditions: [{type: Complete, status: "False", reason: SnapshotFailed, ` +
		`message: quota exceeded, lastTransitionTime: NOW-1h}]}}`
	tidb := map[string]string{"app.kubernetes.io/name": "tidb-cluster", "app.kubernetes.io/component": "tidb", instance: "orders"}
	ofTiDB := func(own, target string) string {
		return "{metadata: {namespace: " + own + "}, spec: {br: {cluster: orders, clusterNamespace: '" + target +
			"'}}, status: {phase: Complete, timeCompleted: NOW-6h}}"
	}
	kubeBlocks := map[string]string{
		"app.kubernetes.io/managed-by":     "kubeblocks",
		"apps.kubeblocks.io/sharding-name": "s",
		instance:                           "orders",
	}
	ofKubeBlocks := func(kind string) string {
		return "{metadata: {labels: {" + instance + ": orders, dataprotection.kubeblocks.io/backup-type: " + kind +
			"}}, status: {phase: Completed, completionTimestamp: NOW-6h}}"
	}
	tidbWith := func(spec, br string) string {
		return "{spec: {br: {cluster: orders, " + br + "}, " + spec + "}, status: {phase: Complete, timeCompleted: NOW-1h}}"
	}
	failedTiDB := "{spec: {br: {cluster: orders}}, status: {phase: Failed, timeCompleted: NOW-6h}}"
	ofRelease := map[string]string{"app.kubernetes.io/name": "tidb-cluster", "app.kubernetes.io/component": "tidb", instance: "prod"}
	mariaDBWith := func(spec string) string {
		return strings.Replace(ofMariaDB("Success"), "spec: {", "spec: {"+spec+", ", 1)
	}
	scheduled := func(at string) string {
		return strings.Replace(ofMariaDB("Failed"), "status: {", "status: {lastScheduleTime: "+at+", ", 1)
	}
	oracle := map[string]string{"mysql.oracle.com/cluster": "b0", "component": "mysqld", "tier": "mysql"}
	profiles := "{spec: {backupProfiles: [{name: all, dumpInstance: {dumpOptions: {ddlOnly: false}}}, " +
		"{name: some, dumpInstance: {dumpOptions: {includeSchemas: [a]}}}]}}"
	oracleWith := func(spec string) []string {
		return []string{profiles, "{spec: {clusterName: b0, " + spec + "}, status: {status: Completed, completionTime: NOW-1h}}"}
	}
	good := ofCNPG("orders", "phase: completed, stoppedAt: NOW-6h")
	for name, c := range map[string]struct {
		labels  map[string]string
		objects []string
		err     error
		want    query.CheckResult
	}{
		"recent":          {cnpg, []string{good, ofCNPG("orders", "phase: running")}, nil, query.CheckPassed},
		"none":            {cnpg, nil, nil, query.CheckFailed},
		"another cluster": {cnpg, []string{ofCNPG("other", "phase: completed, stoppedAt: NOW-6h")}, nil, query.CheckFailed},
		"too old":         {cnpg, []string{ofCNPG("orders", "phase: completed, stoppedAt: NOW-30h")}, nil, query.CheckFailed},
		"failed before":   {cnpg, []string{good, ofCNPG("orders", "phase: failed, stoppedAt: NOW-30h")}, nil, query.CheckPassed},
		"failed since": {
			cnpg, []string{good, "{metadata: {creationTimestamp: NOW-1h}, " + ofCNPG("orders", "phase: failed")[1:]}, nil,
			query.CheckFailed,
		},
		"forbidden":     {cnpg, nil, apierrors.NewForbidden(schema.GroupResource{}, "", nil), query.CheckUnknown},
		"not installed": {cnpg, nil, &meta.NoKindMatchError{}, query.CheckUnknown},
		"no operator":   {nil, nil, nil, query.CheckUnknown},
		"a condition":   {mariadb, []string{ofMariaDB("Success")}, nil, query.CheckPassed},
		"external server": {
			mariadb, []string{strings.Replace(ofMariaDB("Success"), "orders}", "orders, kind: ExternalMariaDB}", 1)}, nil,
			query.CheckFailed,
		},
		"its own kind": {
			mariadb, []string{strings.Replace(ofMariaDB("Success"), "orders}", "orders, kind: MariaDB}", 1)}, nil, query.CheckPassed,
		},
		"a failed job":     {mariadb, []string{ofMariaDB("Failed")}, nil, query.CheckFailed},
		"failed snapshot":  {mariadb, []string{ofMariaDB("Success"), snapshot}, nil, query.CheckFailed},
		"running again":    {mariadb, []string{ofMariaDB("Running")}, nil, query.CheckUnknown},
		"another running":  {mariadb, []string{ofMariaDB("Running"), ofMariaDB("Success")}, nil, query.CheckPassed},
		"same namespace":   {tidb, []string{ofTiDB("db", "")}, nil, query.CheckPassed},
		"kept elsewhere":   {tidb, []string{ofTiDB("backups", "db")}, nil, query.CheckPassed},
		"of a namesake":    {tidb, []string{ofTiDB("db", "test"), ofTiDB("test", "")}, nil, query.CheckFailed},
		"a full one":       {kubeBlocks, []string{ofKubeBlocks("Full")}, nil, query.CheckPassed},
		"a stopped log":    {kubeBlocks, []string{ofKubeBlocks("Continuous")}, nil, query.CheckFailed},
		"a selective one":  {kubeBlocks, []string{ofKubeBlocks("Selective")}, nil, query.CheckUnknown},
		"some tables":      {tidb, []string{tidbWith("tableFilter: [shop.settings]", "")}, nil, query.CheckUnknown},
		"all but one":      {tidb, []string{tidbWith(`tableFilter: ["*.*", "!shop.orders"]`, "")}, nil, query.CheckUnknown},
		"all tables":       {tidb, []string{tidbWith(`backupType: full, tableFilter: ["*.*", "!mysql.*"]`, "")}, nil, query.CheckPassed},
		"only the log":     {tidb, []string{tidbWith("backupMode: log", "")}, nil, query.CheckUnknown},
		"whole failed":     {tidb, []string{failedTiDB, tidbWith("", "db: shop, table: settings")}, nil, query.CheckFailed},
		"whole and a part": {tidb, []string{ofTiDB("db", ""), tidbWith("", "db: shop")}, nil, query.CheckPassed},
		"release label":    {ofRelease, []string{ofTiDB("db", "")}, nil, query.CheckPassed},
		"some schemas":     {mariadb, []string{mariaDBWith("databases: [scratch]")}, nil, query.CheckUnknown},
		"no rows":          {mariadb, []string{mariaDBWith("args: [--verbose, --no-data]")}, nil, query.CheckUnknown},
		"other arguments":  {mariadb, []string{mariaDBWith("args: [--verbose], databases: []")}, nil, query.CheckPassed},
		"a retained job":   {mariadb, []string{scheduled("NOW-1h")}, nil, query.CheckUnknown},
		"its latest job":   {mariadb, []string{scheduled("NOW-30h")}, nil, query.CheckFailed},
		"a whole profile":  {oracle, oracleWith("backupProfileName: all"), nil, query.CheckPassed},
		"partial profile":  {oracle, oracleWith("backupProfileName: some"), nil, query.CheckUnknown},
		"a lost profile":   {oracle, oracleWith("backupProfileName: gone"), nil, query.CheckUnknown},
		"own options":      {oracle, oracleWith("backupProfile: {dumpInstance: {dumpOptions: {ddlOnly: true}}}"), nil, query.CheckUnknown},
		"its shard":        {vitess, []string{ofVitess("x-80")}, nil, query.CheckPassed},
		"only other shard": {vitess, []string{ofVitess("80-x")}, nil, query.CheckFailed},
	} {
		x := clusterAt(v1alpha1.GradeCore, "a/1")
		x.members[0].Pod.Labels = c.labels
		x.members[0].Pod.Name = "orders-tidb-0"
		b := &operated.Backups{Namespace: "db", Live: listed{objects: c.objects, err: c.err}}
		b.Versions = func(kind schema.GroupKind, _ ...string) (*meta.RESTMapping, error) {
			return &meta.RESTMapping{GroupVersionKind: kind.WithVersion("v1")}, nil
		}
		check := x.conclude(checkBackups(t.Context(), b, x))
		assert.Equal(t, c.want, check.Result, "%s: %+v", name, check)
		assert.Equal(t, c.want == query.CheckPassed, check.Remedy == "", name)
	}
}

func TestTheControllerMayListEveryKindOfBackupAndReadEveryPhase(t *testing.T) {
	text, err := os.ReadFile("../../../deploy/base/controller/rbac.yaml")
	require.NoError(t, err)
	for _, op := range operators.All() {
		for _, k := range op.Administration.Backups {
			assert.Regexp(t, `apiGroups: \[([^\]]* )?`+k.Group+`[^\]]*\]\n  resources: \[([^\]]* )?`+k.Resource+`\b`, string(text))
		}
		if k := op.Rollout.Phase; k != nil {
			assert.Regexp(t, `apiGroups: \[([^\]]* )?`+k.Group+`[^\]]*\]\n  resources: \[([^\]]* )?`+k.Resource+`\b.*\n  verbs: \[get`,
				string(text))
		}
	}
}
