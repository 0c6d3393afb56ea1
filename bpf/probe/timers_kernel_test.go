//go:build kernel

package probe

import (
	"errors"
	"os"
	"reflect"
	"testing"
	"time"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/link"
	"github.com/cilium/ebpf/ringbuf"
	"github.com/cilium/ebpf/rlimit"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

// loadedTimer is the programs and maps of a timer, which outlive the test that has loaded them: an
// emulated processor takes longer to verify them than to run most tests.
type loadedTimer struct {
	coll *ebpf.Collection
	// user is who had them last, and has them still unless it is closed.
	user *Statements
	// links keeps the programs attached between tests, if the kernel cannot attach them again.
	links []link.Link
}

// loadedTimers are by the way in which they were opened. No tests here run in parallel.
var loadedTimers = map[string]*loadedTimer{}

// timerOf returns a timer that is attached, has seen nothing and is closed with the test. The
// first one of each way is made by open, as is one that is wanted while another is in use.
func timerOf(t testing.TB, way string, open func() (*Statements, error)) *Statements {
	t.Helper()
	require.NoError(t, rlimit.RemoveMemlock()) // open may bypass OpenStatementsFor
	loaded := loadedTimers[way]
	var s *Statements
	free := loaded != nil && loaded.user.coll == nil
	if free {
		s = loaded.again(t)
	}
	if s == nil {
		var err error
		s, err = open()
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, s.Close()) })
		if free {
			loaded.coll.Close()
			*loaded = loadedTimer{coll: duplicate(t, s.coll), user: s, links: s.links}
			s.links = nil
		}
	}

	if loaded == nil {
		loadedTimers[way] = &loadedTimer{coll: duplicate(t, s.coll), user: s}
	} else if free {
		t.Cleanup(func() { require.NoError(t, zeroAll(loaded.coll.Maps["settings"])) }) // attached programs then do nothing
	}

	s.tls.budget = tlsBudget{rate: 1, window: time.Hour} // a slow machine must not pause the uprobes
	require.NoError(t, s.Verify(t.Context()))
	if _, measures := t.(*testing.B); measures {
		require.NoError(t, s.FollowConnections()) // as the agent does
	}
	return s
}

// again empties the maps and attaches the programs again. It is nil where the kernel attaches a
// tracing program only once, as before Linux 5.13 (f3a95075549e).
func (l *loadedTimer) again(t testing.TB) *Statements {
	t.Helper()
	for name, m := range l.coll.Maps {
		require.NoError(t, empty(m), name)
	}

	s := newStatements(l.user.mode, l.user.capacity)
	s.coll = duplicate(t, l.coll)
	s.syscalls = l.user.syscalls
	l.user = s
	t.Cleanup(func() { require.NoError(t, s.Close()) })
	if l.links != nil {
		return s
	}

	err := s.attach()
	if errors.Is(err, unix.ENOENT) && !s.syscalls {
		require.NoError(t, s.Close())
		return nil
	}

	require.NoError(t, err)
	return s
}

// duplicate returns other descriptors of the same programs and maps.
func duplicate(t testing.TB, c *ebpf.Collection) *ebpf.Collection {
	t.Helper()
	d := &ebpf.Collection{Programs: map[string]*ebpf.Program{}, Maps: map[string]*ebpf.Map{}}
	var err error
	for name, p := range c.Programs {
		d.Programs[name], err = p.Clone()
		require.NoError(t, err, name)
	}

	for name, m := range c.Maps {
		d.Maps[name], err = m.Clone()
		require.NoError(t, err, name)
	}
	return d
}

// empty makes a map what it was when it had just been loaded.
func empty(m *ebpf.Map) error {
	switch m.Type() {
	case ebpf.Hash, ebpf.LRUHash:
		return deleteAll(m)
	case ebpf.Array, ebpf.PerCPUArray:
		return zeroAll(m)
	case ebpf.RingBuf:
		return readAll(m)
	case ebpf.ProgramArray, ebpf.PerfEventArray, ebpf.ArrayOfMaps: // written on attach, by the reader and by Set
		return nil
	}
	return errors.New("cannot empty a " + m.Type().String())
}

// bytesOf returns so many byte arrays of a size, in a slice.
func bytesOf(size uint32, n int) reflect.Value {
	return reflect.MakeSlice(reflect.SliceOf(reflect.ArrayOf(int(size), reflect.TypeFor[byte]())), n, n)
}

func deleteAll(m *ebpf.Map) error {
	keys := bytesOf(m.KeySize(), kernel.BatchSize).Interface()
	values := bytesOf(m.ValueSize(), kernel.BatchSize).Interface()
	var cursor ebpf.MapBatchCursor
	for {
		if _, err := m.BatchLookupAndDelete(&cursor, keys, values, nil); errors.Is(err, ebpf.ErrKeyNotExist) {
			return nil
		} else if errors.Is(err, ebpf.ErrNotSupported) {
			return deleteEach(m)
		} else if err != nil {
			return err
		}
	}
}

// deleteEach is deleteAll before Linux 5.6.
func deleteEach(m *ebpf.Map) error {
	for {
		key, err := m.NextKeyBytes(nil)
		if err != nil || key == nil {
			return err
		}
		if err := m.Delete(key); err != nil && !errors.Is(err, ebpf.ErrKeyNotExist) {
			return err
		}
	}
}

func zeroAll(m *ebpf.Map) error {
	if info, err := m.Info(); err != nil || info.Frozen() || info.Name == "shapes" { // Linux 4.19 cannot freeze it
		return err
	}

	var zero any = make([]byte, m.ValueSize())
	if m.Type() == ebpf.PerCPUArray {
		zero = bytesOf(m.ValueSize(), ebpf.MustPossibleCPU()).Interface()
	}

	for key := range m.MaxEntries() {
		if err := m.Put(key, zero); err != nil {
			return err
		}
	}
	return nil
}

func readAll(m *ebpf.Map) error {
	r, err := ringbuf.NewReader(m)
	if err != nil {
		return err
	}
	defer r.Close()
	r.SetDeadline(time.Now())
	var record ringbuf.Record
	for {
		if err := r.ReadInto(&record); errors.Is(err, os.ErrDeadlineExceeded) {
			return nil
		} else if err != nil {
			return err
		}
	}
}
