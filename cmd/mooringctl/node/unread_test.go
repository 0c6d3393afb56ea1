package node

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

func TestInstancesShowUnreadTrafficAndFailingProbes(t *testing.T) {
	in := []*agentpb.Instance{{
		Name: "orders", Engine: "mysql",
		Operations: []*agentpb.Operation{
			{Name: "select", Count: 20}, {Name: "tls", Count: 60}, {Name: "other", Count: 20}, {Name: "auth", Count: 7},
		},
		Traffic: &agentpb.Traffic{Unread: &agentpb.Unread{Encrypted: 60, Compressed: 20}, UnknownLogins: 6},
		Active:  &agentpb.Active{Probes: []*agentpb.ActiveProbe{{Kind: "read", Error: "auth: error 1045"}}},
	}}
	var out strings.Builder
	c := &client{out: &out}
	require.NoError(t, c.printInstances(in))
	require.NoError(t, c.printOperations(in))
	text := strings.Join(strings.Fields(out.String()), " ")
	for _, want := range []string{
		"orders: the active probe is failing: read: auth: error 1045",
		"errors, logins and digests are unknown for 60% of requests (TLS); set statements.tlsText",
		"errors and digests are unknown for 20% of requests (compressed",
		"select ok 20", "tls unknown 60", "other unknown 20", "auth ok 1", "auth unknown 6",
	} {
		require.Contains(t, text, want)
	}
	require.NotContains(t, text, "tls ok")
}
