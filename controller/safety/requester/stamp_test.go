package requester

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

func TestStamp(t *testing.T) {
	type names = map[string]string
	const stored = `{"metadata": {"generation": 2, "annotations": {"mooring.dev/uid": "u",
		"users.mooring.dev/created": "alice", "users.mooring.dev/changed.2": "carol"}}, "spec": {}}`
	const (
		changed = kube.UserPrefix + "changed."
		uid     = kube.UIDAnnotation
	)
	kept := names{uid: "u", keyCreated: "alice", changed + "2": "carol"}
	for name, test := range map[string]struct {
		old, object string
		want        names
	}{
		"restore":        {"", stored, names{uid: "u", keyCreated: "bob"}},
		"earlier export": {"", `{"status": {"phase": "Complete"}}`, names{uid: "unknown", keyCreated: "bob"}},
		"edited dry run": {"", `{"status": {"phase": "DryRun"}}`, names{keyCreated: "bob"}},
		"no change":      {stored, stored, nil},
		"replace":        {stored, `{"spec": {}}`, kept},
		"false name":     {stored, strings.Replace(stored, "alice", "bob", 1), kept},
		"invalid":        {"", `{"spec": {"abort": 1}}`, nil},
		"huge exponent":  {"", `{"spec": {"volume": {"size": "1e999999999"}}}`, names{keyCreated: "bob"}},
		"abort": {
			stored, `{"spec": {"abort": true}}`, names{uid: "u", keyCreated: "alice", changed + "3": "bob", keyAborted: "bob"},
		},
	} {
		require.Equal(t, test.want, NewRegistry(nil, "system").Stamp([]byte(test.old), []byte(test.object), "bob"), name)
	}
}

func TestApprovalOfALongNameHasAValidKey(t *testing.T) {
	require.Empty(t, validation.IsQualifiedName(new(record).approvalKey(strings.Repeat("a", 253), scopeCount-1)))
}

func TestExpansionIsLoggedWithTheUserWhoSetTheSize(t *testing.T) {
	reg := NewRegistry(nil, "system")
	const old = `{"metadata": {"generation": 2, "annotations": {"users.mooring.dev/volume.1073741824": "alice"}},
		"spec": {"volume": {"size": "1Gi"}}}`
	for _, test := range []struct {
		sent, stored string
		requested    bool
		want         string
	}{
		{"1024Mi", "1Gi", true, "alice"},
		{"2Gi", "2Gi", true, "bob"},
		{"2Gi", "3Gi", true, Unknown}, // the webhook missed a later change
		{"2Gi", "2Gi", false, Automatic},
	} {
		p := &v1alpha1.DatabasePolicy{}
		p.Spec.Volume = &v1alpha1.VolumeSpec{Size: resource.MustParse(test.stored)}
		p.Annotations = reg.Stamp([]byte(old), []byte(`{"spec": {"volume": {"size": "`+test.sent+`"}}}`), "bob")
		var log strings.Builder
		NewTrail(reg, slog.New(slog.NewJSONHandler(&log, nil))).LogExpansion(p, test.requested, "")
		require.Contains(t, log.String(), `"user":"`+test.want+`"`)
	}
}

func TestStampRecordsTheGroupsOfTheResponsibleUser(t *testing.T) {
	const stored = `{"kind": %q, "metadata": {"generation": 1, "annotations": {"users.mooring.dev/groups": "alice\nops"}}, "spec": {}}`
	for _, test := range []struct{ kind, old, spec, want string }{
		{"ChaosExperiment", "", `{"fault": {"nodeIsolate": {}}}`, "bob\ndba\nall"},
		{"ChaosExperiment", "", `{"fault": {"freeze": {}}}`, ""},
		{"ChaosWorkflow", "", `{}`, "bob\ndba\nall"},
		{"ChaosWorkflow", stored, `{"abort": true}`, "alice\nops"},
		{"ChaosSchedule", stored, `{}`, "alice\nops"},
		{"ChaosSchedule", stored, `{"suspend": true}`, "bob\ndba\nall"},
	} {
		old := strings.Replace(test.old, "%q", `"`+test.kind+`"`, 1)
		object := `{"kind": "` + test.kind + `", "spec": ` + test.spec + `}`
		require.Equal(t, test.want, NewRegistry(nil, "system").Stamp([]byte(old), []byte(object), "bob", "dba", "all")[keyGroups], test)
	}
}
