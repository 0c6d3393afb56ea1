package policy

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestSampledTLSTextWorksButLeavesGapsInAnAudit(t *testing.T) {
	in := &agentpb.Instance{
		TlsText: &agentpb.TLSText{State: "sampled", Share: 0.5}, Operations: []*agentpb.Operation{{Name: "tls", Count: 1}},
	}
	require.True(t, stagedProbes()[1].works(in))
	p := &v1alpha1.DatabasePolicy{}
	p.Spec.Statements = &v1alpha1.StatementsSpec{Audit: []v1alpha1.AuditClass{"ddl"}}
	require.Contains(t, hiddenByTLS(p, in), "is sampled")
}
