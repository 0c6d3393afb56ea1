package writer

import (
	"sync"
)

// KeyedMutex has one lock for each instance ID. The zero value is ready to use.
type KeyedMutex struct {
	mu sync.Mutex
	by map[string]*keyedLock
}

type keyedLock struct {
	sync.Mutex
	users int // number of goroutines that hold or wait for the lock
}

// Lock blocks until the lock of id is free.
func (l *KeyedMutex) Lock(id string) (unlock func()) {
	one := l.use(id)
	one.Lock()
	return func() { l.unlock(id, one) }
}

// TryLock is like Lock, but returns nil if the lock is taken.
func (l *KeyedMutex) TryLock(id string) (unlock func()) {
	one := l.use(id)
	if !one.TryLock() {
		l.leave(id, one)
		return nil
	}
	return func() { l.unlock(id, one) }
}

func (l *KeyedMutex) use(id string) *keyedLock {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.by == nil {
		l.by = map[string]*keyedLock{}
	}

	one := l.by[id]
	if one == nil {
		one = &keyedLock{}
		l.by[id] = one
	}

	one.users++
	return one
}

func (l *KeyedMutex) unlock(id string, one *keyedLock) {
	one.Unlock()
	l.leave(id, one)
}

func (l *KeyedMutex) leave(id string, one *keyedLock) {
	l.mu.Lock()
	defer l.mu.Unlock()

	one.users--
	if one.users == 0 {
		delete(l.by, id)
	}
}
