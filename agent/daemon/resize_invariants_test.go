package daemon

import (
	"context"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/resize"
	"github.com/mooring-dev/mooring/agent/rpc"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakecgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// noLimit stands for none. CPU limits are the microseconds of a period of 100 ms.
const noLimit = math.MaxInt64

// ruled is a container in a pod, on one version of cgroups, with a kernel that answers. It notes
// what a write does that no resize may do.
type ruled struct {
	*fixture
	t       *testing.T
	version int
	a       *Agent
	// swap is what version 1 allows beside a memory limit, below 0 for any.
	swap int64
	// floor is the least memory that the container can live with.
	floor   int64
	writes  int
	lowered bool
	broken  []string
}

func newRuled(t *testing.T, version int) *ruled {
	r := &ruled{fixture: newFixture(t), t: t, version: version}
	in := r.AddInstance(t, "/db/orders", "orders")
	in.Source = "kubernetes"
	if version == 1 {
		r.UseCgroupV1(t, in)
		v := version1{fixture: r.fixture, t: t}
		for _, dir := range []string{"", "db", "db/orders"} {
			v.has(dir, "0-3", "0-1")
		}
		r.set("", "cpu", noLimit)
		r.set("", "memory", noLimit)
	}

	r.Files.Write = r.Write
	r.a = r.agent(t)
	return r
}

// file is where a cgroup has a limit.
func (r *ruled) file(dir, resource string) string {
	name := dir + "/" + resource + ".max"
	if r.version == 1 {
		name = map[string]string{"cpu": "cpu/" + dir + "/cpu.cfs_quota_us", "memory": "memory/" + dir + "/memory.limit_in_bytes"}[resource]
	}
	return filepath.Join(r.Root, "cgroup", name)
}

func (r *ruled) set(dir, resource string, limit int64) {
	text := func(n int64) string {
		switch {
		case n != noLimit:
			return strconv.FormatInt(n, 10)
		case r.version == 2:
			return "max"
		case resource == "cpu":
			return "-1"
		}
		return "9223372036854771712"
	}
	line := text(limit)
	if r.version == 2 && resource == "cpu" {
		line += " 100000"
	}

	fakenode.Write(r.t, r.file(dir, resource), line+"\n")
	if r.version == 1 && resource == "memory" {
		both := int64(noLimit)
		if limit != noLimit && r.swap >= 0 {
			both = limit + r.swap
		}
		fakenode.Write(r.t, filepath.Join(r.Root, "cgroup/memory", dir, "memory.memsw.limit_in_bytes"), text(both)+"\n")
	}
}

func (r *ruled) has(dir, resource string) int64 { return r.read(r.file(dir, resource)) }

func (r *ruled) read(path string) int64 {
	b, err := os.ReadFile(path)
	require.NoError(r.t, err)
	return fakenode.LimitOf(string(b))
}

// uses sets what the container has in use, and what is charged to it with its page cache.
func (r *ruled) uses(used, charged int64) {
	for _, dir := range []string{"db", "db/orders"} {
		current := dir + "/memory.current"
		stat := dir + "/memory.stat"
		if r.version == 1 {
			current = "memory/" + dir + "/memory.usage_in_bytes"
			stat = "memory/" + dir + "/memory.stat"
		}
		fakenode.Write(r.t, filepath.Join(r.Root, "cgroup", current), fmt.Sprintln(charged))
		fakenode.Write(r.t, filepath.Join(r.Root, "cgroup", stat), fmt.Sprintf("anon %d\nrss 1\ntotal_rss %d\ntotal_shmem 0\n", used, used))
	}
	r.floor = used + max(used/20, 64<<20)
}

// Write is the kernel's.
func (r *ruled) Write(fd int, file, value string) error {
	path, err := os.Readlink(fmt.Sprintf("/proc/self/fd/%d", fd))
	require.NoError(r.t, err)
	was := r.read(path)
	is := fakenode.LimitOf(value)
	r.writes++
	breaks := func(rule string) {
		r.broken = append(r.broken, fmt.Sprintf("%s: %s from %d to %d", rule, path, was, is))
	}
	if is > was && r.lowered {
		breaks("what grows comes before what shrinks")
	}

	r.lowered = r.lowered || is < was
	if is < was && strings.HasPrefix(file, "memory.") && is < r.floor {
		breaks("no memory limit shrinks below the floor")
	}

	err = fakecgroup.Write(fd, file, value)
	for _, resource := range []string{"cpu", "memory"} {
		if own := r.has("db/orders", resource); own != noLimit && own > r.has("db", resource) {
			breaks("no container has more than its pod")
		}
	}
	return err
}

// others is every file of the cgroups but those of limits, and of what is charged.
func (r *ruled) others() map[string]string {
	all := r.Content(r.t)
	for path := range all {
		switch filepath.Base(path) {
		case "cpu.max", "cpu.cfs_quota_us", "memory.max", "memory.limit_in_bytes", "memory.memsw.limit_in_bytes", "memory.current",
			"memory.usage_in_bytes":
			all[path] = ""
		}
	}
	return all
}

// TestNoWriteOfAResizeBreaksARule draws sizes below the floor, limits that are not there and
// both versions of cgroups.
func TestNoWriteOfAResizeBreaksARule(t *testing.T) {
	pods := []*ruled{newRuled(t, 1), newRuled(t, 2)}
	rapid.Check(t, func(rt *rapid.T) {
		draw := func(name string, least, most int64) int64 { return rapid.Int64Range(least, most).Draw(rt, name) }
		r := pods[draw("version", 1, 2)-1]
		used := draw("MiB in use", 1, 3000) << 20
		charged := used + draw("MiB of page cache", 0, 1000)<<20
		r.uses(used, charged)
		r.swap = draw("MiB of swap", -1, 100) << 20
		had := []int64{100 * draw("old CPU", 10, 4000), charged + draw("MiB to spare", 0, 2000)<<20}
		ask := []int64{100 * draw("new CPU", 10, 4000), draw("new MiB", 64, 8000) << 20}
		want := cgroup.Size{CPUMillicores: new(ask[0] / 100), MemoryBytes: &ask[1]}
		asks := draw("asks for", 1, 3)
		for i, resource := range []string{"cpu", "memory"} {
			pod := had[i] + draw("for others", 0, 1)*(100<<20)
			switch draw("limits of the "+resource, 0, 3) {
			case 0:
				had[i] = noLimit
				pod = noLimit
			case 1:
				had[i] = noLimit
			}
			r.set("db", resource, pod)
			r.set("db/orders", resource, had[i])
			if asks&(1<<i) == 0 {
				ask[i] = had[i]
			}
		}
		if asks&1 == 0 {
			want.CPUMillicores = nil
		}
		if asks&2 == 0 {
			want.MemoryBytes = nil
		}
		before := r.others()
		r.a.tick(t.Context())
		r.writes = 0
		r.lowered = false
		r.broken = nil

		dry := rapid.Bool().Draw(rt, "dry run")
		low := ask[1] < had[1] && ask[1] < r.floor
		_, err := r.a.Resize(t.Context(), "orders", want, resize.Options{Raw: true, DryRun: dry})
		if low {
			require.ErrorIs(rt, err, reject.ErrRefused)
			require.ErrorContains(rt, err, "is below what the database has in use")
		} else {
			require.NoError(rt, err)
		}
		if dry || low {
			ask = had
			require.Zero(rt, r.writes)
		}
		require.Empty(rt, r.broken)
		require.Equal(rt, ask, []int64{r.has("db/orders", "cpu"), r.has("db/orders", "memory")})
		require.Equal(rt, before, r.others(), "nothing else is written, and no file made")
	})
}

// TestRequestsThatAreOutOfDateResizeNothing come from controllers that were replaced, or are for a
// pod that was made again, while the agent starts anew now and then.
func TestRequestsThatAreOutOfDateResizeNothing(t *testing.T) {
	f := newFixture(t)
	f.Files.Write = fakecgroup.Write
	f.AddInstance(t, "/db/orders", "orders").PodUID = "now"
	limit := filepath.Join(f.Root, "cgroup/db/orders/memory.max")
	start := func() *Agent {
		a := f.agent(t)
		go a.snapshots.Run(t.Context(), time.Hour, func(context.Context) {}) // each request waits for a refresh
		return a
	}
	a := start()
	highest := int64(1)
	rapid.Check(t, func(rt *rapid.T) {
		if rapid.IntRange(0, 4).Draw(rt, "restart") == 0 {
			a.Close()
			a = start()
		}

		epoch := max(1, highest+rapid.Int64Range(-2, 2).Draw(rt, "epoch"))
		pod := rapid.SampledFrom([]string{"", "now", "before"}).Draw(rt, "pod")
		size := rapid.Int64Range(464, 4096).Draw(rt, "MiB") << 20
		before, err := os.ReadFile(limit)
		require.NoError(rt, err)
		_, err = rpc.ControllerServer{Server: NewServer(a, a.log)}.Apply(t.Context(), &agentpb.ApplyRequest{
			Epoch:    uint64(epoch),
			Instance: "orders",
			PodUid:   pod,
			Desired:  &agentpb.ApplyRequest_Size{Size: &agentpb.Size{MemoryBytes: &size}},
		})
		now, rerr := os.ReadFile(limit)
		require.NoError(rt, rerr)
		if epoch < highest || pod == "before" {
			require.Error(rt, err)
			require.Equal(rt, before, now)
		} else {
			require.NoError(rt, err)
			require.Equal(rt, fmt.Sprintln(size), string(now))
		}
		highest = max(highest, epoch)
	})
}
