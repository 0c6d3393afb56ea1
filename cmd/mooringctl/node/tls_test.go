package node

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

func TestTheNoteNamesTheClientThatNeedsUprobes(t *testing.T) {
	const client = "client 10.0.0.8 with ECC_SM4_CBC_SM3"
	assert.Empty(t, tlsNote(nil))
	assert.Empty(t, tlsNote(&agentpb.TLSText{State: "on", Method: "in place"}))
	for want, x := range map[string]*agentpb.TLSText{
		"is read with uprobes for " + client:      {State: "on", Method: "in place and uprobes", NeededBy: client},
		"is sampled with uprobes for " + client:   {State: "sampled", Method: "uprobes", NeededBy: client},
		"is not captured for " + client + ": why": {State: "on", Method: "in place", NeededBy: client, Detail: "why"},
		"is not captured: why":                    {State: "unsupported", Detail: "why"},
	} {
		assert.Equal(t, "statement text in TLS connections "+want, tlsNote(x))
	}
}
