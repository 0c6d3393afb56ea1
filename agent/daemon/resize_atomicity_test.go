package daemon

import (
	"fmt"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/mooring-dev/mooring/agent/resources/resize"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakecgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// limits are those of a container and of its pod, in this order.
type limits [4]string

var limitNames = [4]string{"db/orders/cpu.max", "db/orders/memory.max", "db/cpu.max", "db/memory.max"}

// besieged is a container in a pod whose limits are the same, with a kernel that answers. At
// one write the agent dies, at another a container runtime writes what it has on record.
type besieged struct {
	*fixture
	t             *testing.T
	old           limits
	writes        int
	dies, rewrite int // at which write, 0 for none
	after         bool
}

func (b *besieged) now() (l limits) {
	for i, name := range limitNames {
		l[i] = b.line(name)
	}
	return l
}

func (b *besieged) line(name string) string {
	return strings.TrimSpace(b.Content(b.t)[filepath.Join(b.Root, "cgroup", name)])
}

func (b *besieged) set(l limits) {
	for i, name := range limitNames {
		fakenode.Write(b.t, filepath.Join(b.Root, "cgroup", name), l[i]+"\n")
	}
}

func (b *besieged) Write(fd int, file, value string) error {
	b.writes++
	act := func() {
		if b.writes == b.rewrite {
			b.set(b.old)
		}
		if b.writes == b.dies {
			runtime.Goexit()
		}
	}
	if !b.after {
		act()
	}

	err := fakecgroup.Write(fd, file, value)
	if b.after {
		act()
	}
	return err
}

// TestResizeIsAtomic resizes a container while the agent dies at any write and
// somebody else writes the same limits. In the end it has its old size or the new one, its pod
// with it, and nobody was killed.
func TestResizeIsAtomic(t *testing.T) {
	b := &besieged{fixture: newFixture(t), t: t}
	b.Files.Write = b.Write
	b.AddInstance(t, "/db/orders", "orders").Source = "kubernetes"
	fakenode.Write(t, b.Root+"/cgroup/db/memory.stat", "shmem 0\n")
	rapid.Check(t, func(rt *rapid.T) {
		draw := func(name string, least, most int64) int64 { return rapid.Int64Range(least, most).Draw(rt, name) }
		size := func(name string) (s cgroup.Size, l limits) {
			s = cgroup.Size{CPUMillicores: new(100 * draw(name+" CPU", 1, 40)), MemoryBytes: new(draw(name+" memory", 464, 4096) << 20)}
			cpu := fmt.Sprint(*s.CPUMillicores*100) + " 100000"
			memory := fmt.Sprint(*s.MemoryBytes)
			return s, limits{cpu, memory, cpu, memory}
		}
		var to cgroup.Size
		var is limits
		_, b.old = size("old")
		to, is = size("new")
		b.set(b.old)
		fakenode.Write(t, b.Root+"/cgroup/db/orders/memory.current", b.old[1]+"\n")
		fakenode.Write(t, b.Root+"/cgroup/db/memory.current", b.old[1]+"\n")
		b.writes = 0
		b.dies = int(draw("dies", 0, 6))
		b.rewrite = int(draw("rewrite", 0, 6))
		b.after = rapid.Bool().Draw(rt, "after")

		a := b.agent(t)
		defer func() { a.Close() }()
		var err error
		died := true
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			_, err = a.Resize(t.Context(), "orders", to, resize.Options{Raw: true})
			died = false
		}()
		<-ended
		disturbed := b.rewrite > 0 && b.rewrite <= b.writes
		switch {
		case died:
			require.NoError(rt, a.journal.Close())
			b.dies = 0
			b.rewrite = 0
			a = b.agent(t)
		case err != nil:
			require.True(rt, disturbed, "%v", err)
			require.Equal(rt, b.old, b.now())
		case !disturbed:
			require.Equal(rt, is, b.now())
		}
		require.Contains(rt, []limits{b.old, is}, b.now())
		require.Equal(rt, "oom_kill 0", b.line("db/orders/memory.events"))
		records, err := a.journal.Records()
		require.NoError(rt, err)
		require.Empty(rt, records)
	})
}

// TestVersion1ResizeIsAtomicAcrossCrashes has a limit on memory and swap to move along, and a kernel
// that takes no CPU limit of a container above its pod's.
func TestVersion1ResizeIsAtomicAcrossCrashes(t *testing.T) {
	r := newRuled(t, 1)
	r.a.Close()
	dies := 0
	r.Files.Write = func(fd int, file, value string) error {
		err := fakecgroup.Write(fd, file, value)

		dies--
		if dies == 0 {
			runtime.Goexit()
		}

		return err
	}
	r.uses(400<<20, 400<<20)
	rapid.Check(t, func(rt *rapid.T) {
		r.swap = rapid.Int64Range(-1, 100).Draw(rt, "MiB of swap") << 20
		set := func(name string) (cgroup.Size, map[string]string) {
			cpu := rapid.Int64Range(100, 4000).Draw(rt, name+" CPU")
			memory := rapid.Int64Range(464, 4096).Draw(rt, name+" MiB") << 20
			for _, dir := range []string{"db", "db/orders"} {
				r.set(dir, "cpu", 100*cpu)
				r.set(dir, "memory", memory)
			}
			return cgroup.Size{CPUMillicores: &cpu, MemoryBytes: &memory}, r.Content(t)
		}
		to, is := set("new")
		_, old := set("old")
		dies = rapid.IntRange(1, 7).Draw(rt, "dies")
		a := r.agent(t)
		var run sync.WaitGroup
		run.Go(func() {
			_, err := a.Resize(t.Context(), "orders", to, resize.Options{Raw: true})
			assert.NoError(t, err)
		})
		run.Wait()
		require.NoError(rt, a.journal.Close())
		dies = 0
		r.agent(t).Close()
		require.Contains(rt, []map[string]string{old, is}, r.Content(t))
	})
}
