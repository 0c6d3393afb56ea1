package monitor

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestTheServerIsAskedOnlyForTheErrorsOfUnreadClients(t *testing.T) {
	asks := func(connections int, unread uint64) bool {
		var n needs
		n.update(&state.InstanceStatus{
			Instance: state.Instance{Declared: &state.Declared{Probe: state.ProbeSpec{TLS: state.TLSVerifyCA}}},
			Statements: &state.Statements{
				EncryptedConnections: connections, Unread: state.Unread{Encrypted: unread}, Traffic: state.Traffic{Requests: 10},
			},
		}, time.Now())
		return !n.errorsUntil.IsZero()
	}
	assert.True(t, asks(2, 5))
	assert.False(t, asks(2, 0))
	assert.False(t, asks(1, 5), "only the probe uses TLS")
}
