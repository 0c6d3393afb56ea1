package policy

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestStatementPolicyConversion(t *testing.T) {
	require.Nil(t, statementsOf(nil), "then the agents' flags decide")
	require.False(t, statementsOf(&v1alpha1.StatementsSpec{TLSText: new(false)}).GetTlsTextByDefault())
	yes := true
	no := false
	none := int32(0)
	below := int32(-3)
	few := int32(7)
	usual := durationpb.New(100 * time.Millisecond)
	for name, c := range map[string]struct {
		spec v1alpha1.StatementsSpec
		want *agentpb.StatementsPolicy
	}{
		"what is not given": {v1alpha1.StatementsSpec{}, &agentpb.StatementsPolicy{Top: 100, Slow: usual}},
		"digests": {
			v1alpha1.StatementsSpec{Digests: &yes, Top: &few, Text: v1alpha1.TextNormalized},
			&agentpb.StatementsPolicy{Top: 7, Slow: usual},
		},
		"no digests":       {v1alpha1.StatementsSpec{Digests: &no}, &agentpb.StatementsPolicy{DigestsOff: true, Top: 100, Slow: usual}},
		"no top":           {v1alpha1.StatementsSpec{Top: &none}, &agentpb.StatementsPolicy{Slow: usual}},
		"a top below none": {v1alpha1.StatementsSpec{Top: &below}, &agentpb.StatementsPolicy{Slow: usual}},
		"no texts": {
			v1alpha1.StatementsSpec{Text: v1alpha1.TextOff}, &agentpb.StatementsPolicy{Top: 100, NoText: true, Slow: usual},
		},
		"inside TLS": {v1alpha1.StatementsSpec{TLSText: new(true)}, &agentpb.StatementsPolicy{Top: 100, Slow: usual, TlsText: true}},
		"nothing is slow": {
			v1alpha1.StatementsSpec{SlowThreshold: &metav1.Duration{}}, &agentpb.StatementsPolicy{Top: 100, Slow: durationpb.New(0)},
		},
		"audit, in order": {
			v1alpha1.StatementsSpec{Audit: []v1alpha1.AuditClass{"session", "ddl"}},
			&agentpb.StatementsPolicy{Top: 100, Slow: usual, Audit: []string{"ddl", "session"}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			got := statementsOf(&c.spec)
			c.want.TlsTextByDefault = true
			c.want.TopOmitted = !strings.Contains(name, "top") && name != "digests"
			c.want.SlowOmitted = name != "nothing is slow"
			c.want.TextOmitted = name != "no texts" && name != "digests"
			c.want.AuditOmitted = name != "audit, in order"
			c.want.FoldNumberedTablesOmitted = true
			require.True(t, proto.Equal(c.want, got), "%v", got)
		})
	}
}

func TestTheDigestOmitsOnlyItselfAndTheUnmatchedPods(t *testing.T) {
	p := contract.Filled[agentpb.Policy]()
	p.Isolation.Grades = map[string]string{"a": "High", "b": "Low", "c": "High", "d": "Low"} // a map has no order
	want := digest(p)

	p.Digest = want
	p.UnmatchedPods = []string{"job"}
	for range 20 {
		require.Equal(t, want, digest(p))
	}

	p.Instances[0].Probe.Plans = false
	require.NotEqual(t, want, digest(p))
}

func TestDirectoriesAreDeclared(t *testing.T) {
	p := fixture.Policy()
	pod := fixture.Pod(0)
	before := digest(&agentpb.Policy{Instances: []*agentpb.Declared{declared(p, pod)}})
	p.Spec.Directories = []v1alpha1.Directory{{Name: "backup", Path: "/backup"}}
	d := declared(p, pod)
	require.Equal(t, "/backup", d.Directories[0].Path)
	require.NotEqual(t, before, digest(&agentpb.Policy{Instances: []*agentpb.Declared{d}}), "agents are told")
}

func TestAuditGapsUnderTLS(t *testing.T) {
	used := []*agentpb.Operation{{Name: "select", Count: 5}, {Name: "tls", Count: 1}}
	for name, c := range map[string]struct {
		audit []v1alpha1.AuditClass
		in    *agentpb.Instance
		want  string
	}{
		"nobody uses it": {[]v1alpha1.AuditClass{"ddl"}, &agentpb.Instance{Operations: used[:1]}, ""},
		"the text is not read": {
			[]v1alpha1.AuditClass{"session", "write"}, &agentpb.Instance{Operations: used}, "set statements.tlsText",
		},
		"it cannot be read": {
			[]v1alpha1.AuditClass{"ddl"}, &agentpb.Instance{
				Operations: used,
				TlsText:    &agentpb.TLSText{State: "unsupported", Detail: "no libssl mapped"},
			}, "no libssl mapped",
		},
		"it is read": {
			[]v1alpha1.AuditClass{"ddl"},
			&agentpb.Instance{Operations: used, TlsText: &agentpb.TLSText{State: "on", Detail: "libssl.so.3"}}, "",
		},
		"logins alone":              {[]v1alpha1.AuditClass{"session"}, &agentpb.Instance{Operations: used}, ""},
		"each request has a record": {[]v1alpha1.AuditClass{"all", "ddl"}, &agentpb.Instance{Operations: used}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			p := fixture.Policy()
			p.Spec.Statements = &v1alpha1.StatementsSpec{Audit: c.audit}
			got := hiddenByTLS(p, c.in)
			require.Equal(t, c.want == "", got == "", got)
			require.Contains(t, got, c.want)

			p.Spec.Engine = "ferretdb"
			if c.want == "set statements.tlsText" {
				require.Contains(t, hiddenByTLS(p, c.in), "audit: [all]", "no other way is open there")
			}
		})
	}
}
