package writer

import (
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestKeyedMutexForgetsUnusedKeys(t *testing.T) {
	var l KeyedMutex
	unlock := l.Lock("orders")
	require.Nil(t, l.TryLock("orders"))
	l.TryLock("ledger")()
	var waiter sync.WaitGroup
	waiter.Go(func() { l.Lock("orders")() })
	unlock()
	waiter.Wait()
	require.Empty(t, l.by)
}
