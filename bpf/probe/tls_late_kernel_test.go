//go:build kernel

package probe

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// awaitConnection returns the key of a server's TLS connection once it meets a condition.
func (l inPlaceLab) awaitConnection(t *testing.T, id string, is func(*queryCoreConnection) bool) (found uint64) {
	require.EventuallyWithT(t, func(collect *assert.CollectT) {
		require.NoError(collect, kernel.Each(l.timer.coll.Maps["connections"], func(key uint64, c *queryCoreConnection) {
			if c.Slot == l.timer.servers[id].slot && c.Reader == readerInPlace && is(c) {
				found = key
			}
		}))
		require.NotZero(collect, found)
	}, tlsPatience, tlsPoll)
	return found
}

// whileAbsent makes the record of a waiting statement unreadable until release has had it answered. NUMA balancing
// cannot be triggered on demand, so it clears the saved tag, as a failed read does.
func (l inPlaceLab) whileAbsent(t *testing.T, id string, release func()) {
	var tag uint64
	key := l.awaitConnection(t, id, func(c *queryCoreConnection) bool { return c.Deferred != 0 })
	toggle := func() {
		var stream queryCoreTlsStream
		require.NoError(t, l.timer.coll.Maps["tls_streams"].Lookup(&key, &stream))
		stream.Tag, tag = tag, stream.Tag
		require.NoError(t, l.timer.coll.Maps["tls_streams"].Put(&key, &stream))
	}
	toggle()
	release()
	l.awaitConnection(t, id, func(c *queryCoreConnection) bool { return c.First != 0 })
	toggle()
}

func (l inPlaceLab) absentPages(t *testing.T) {
	const misses = 5 // more than PENALTY_LIMIT allows for other failures
	script := l.script()
	w := l.watch(t, l.timer)
	holder := l.connect(t, nil)
	waiter := l.connect(t, tlsConfig())
	var failures uint64
	fail := func() {
		require.Error(t, waiter.run(script.failing))
		failures++
		require.EventuallyWithT(t, func(c *assert.CollectT) {
			require.Equal(c, failures, read(t, l.timer, w.ID)[script.operation+"!"])
		}, tlsPatience, tlsPoll)
	}
	for range misses {
		fail()
		require.NoError(t, holder.run(script.lock))
		done := make(chan error, 1)
		go func() { done <- waiter.run(script.wait) }()
		l.whileAbsent(t, w.ID, func() {
			require.NoError(t, holder.run(script.unlock))
			require.NoError(t, <-done)
		})
		require.NoError(t, waiter.run(script.unlock))
	}

	fail()
	require.EqualValues(t, misses, read(t, l.timer, w.ID)["tls"])
	require.Empty(t, l.observe(t, w.ID).Lost)
	const connUntracked = 1 << 12
	l.awaitConnection(t, w.ID, func(c *queryCoreConnection) bool { return c.Flags&connUntracked == 0 })
}

func (l inPlaceLab) absentParse(t *testing.T) {
	script := l.script()
	w := l.watch(t, l.timer)
	holder := l.connect(t, nil)
	waiter := dialPostgresTLS(t, &l.Database)
	execute := pgBind("s") + pgExecute() + pgSync()
	waiter.postgres(pgParse("s", "SHOW port") + execute)
	require.NoError(t, holder.run(script.lock))
	requireCounts(t, l.timer, w.ID, counts{"auth": 2, "show": 1, "select": 1})
	waiter.write(dbserver.Message('C', "Ss\x00") + pgParse("s", script.wait) + execute)
	l.whileAbsent(t, w.ID, func() {
		require.NoError(t, holder.run(script.unlock))
		waiter.postgres("")
	})
	waiter.postgres(execute)
	requireCounts(t, l.timer, w.ID, counts{"auth": 2, "show": 1, "select": 3, "tls": 1})
	l.heard.hearsAll(t)
	require.EqualValues(t, 1, l.heard.digests(t, w.ID)[script.wait])
}
