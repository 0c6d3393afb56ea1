//go:build kernel

package probe

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTLSInSystemCallMode(t *testing.T) { testInPlaceBySystemCalls(t, tlsServerKinds("")) }

func testInPlaceBySystemCalls(t *testing.T, kinds map[string]func(testing.TB) *tlsServer) {
	withoutNUMABalancing(t)
	timer := openSyscallTimer(t)
	heard := listen(t, timer)
	for name, start := range kinds {
		t.Run(name, func(t *testing.T) {
			l := inPlaceLab{start(t), timer, heard}
			l.batch = 12 // this mode parses about 30 messages of a record
			t.Run("counts as without TLS", l.likePlaintext)
			t.Run("key updates", func(t *testing.T) { l.keyUpdates(t) })
			t.Run("connections that are older than the probe", l.olderConnections)
			if l.protocol != ProtocolRedis {
				t.Run("a statement that hangs", l.hangingUnread)
			}
		})
	}
}

// olderConnections alternates between connections whose entries the agent has added.
func (l inPlaceLab) olderConnections(t *testing.T) {
	script := l.script()
	require.NoError(t, l.timer.Set(nil))
	sessions := []driverSession{l.connect(t, tlsConfig()), l.connect(t, tlsConfig())}
	for _, session := range sessions {
		require.NoError(t, session.run(script.short))
	}

	w := l.watch(t, l.timer)
	for _, session := range sessions {
		require.NoError(t, session.run(script.short))
	}

	for _, session := range sessions {
		require.Error(t, session.run(script.failing))
	}
	requireCounts(t, l.timer, w.ID, counts{script.operation: 2, script.operation + "!": 2})
}

// hangingUnread requires that a statement is seen while it runs, although its text is read only with its reply.
func (l inPlaceLab) hangingUnread(t *testing.T) {
	script := l.script()
	w := l.watch(t, l.timer)
	holder := l.connect(t, nil)
	waiter := l.connect(t, tlsConfig())
	require.NoError(t, holder.run(script.lock))
	done := make(chan error, 1)
	go func() { done <- waiter.run(script.wait) }()
	assert.EventuallyWithT(t, func(c *assert.CollectT) {
		open, err := l.timer.Open()
		require.NoError(c, err)
		require.Equal(c, 1, open[w.ID].InFlight)
	}, tlsPatience, tlsPoll)
	require.NoError(t, holder.run(script.unlock))
	require.NoError(t, <-done)
	require.Error(t, waiter.run(script.failing))
	requireCounts(t, l.timer, w.ID, counts{"auth": 2, "select": 3, "select!": 1})
}
