package daemon

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSessionFlags(t *testing.T) {
	p, err := SessionsConfig{ExpectedUsers: []string{"app"}}.parse()
	require.NoError(t, err)
	require.True(t, p.CheckAccess)
	for message, sessions := range map[string]SessionsConfig{
		"CIDR notation": {ExpectedNetworks: []string{"10.0.0.1"}}, "on one line": {ExpectedUsers: []string{"a\nb"}},
		`"users" must be one of`: {LoadMetrics: []string{"users"}}, "must be 0 to": {LongTransaction: -1},
	} {
		c := Default()
		c.Sessions = sessions
		require.ErrorContains(t, c.Validate(), message)
	}
}
