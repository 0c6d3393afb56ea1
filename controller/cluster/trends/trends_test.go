package trends

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

const (
	gibibyte = 1 << 30
	firstDay = 20000
)

// world has one node, whose instances the tests replace, and one shard with the pods db-0 to db-2.
type world struct {
	inventory.Agents
	api       client.Client
	instances []*agentpb.Instance
	today     int32
	writes    int
	outage    error
	// lastWrite is the number of the last write that succeeds, or 0.
	lastWrite int
}

func newWorld(t *testing.T) *world {
	scheme := runtime.NewScheme()
	require.NoError(t, corev1.AddToScheme(scheme))
	require.NoError(t, v1alpha1.AddToScheme(scheme))

	agent := &corev1.Pod{}
	agent.Namespace = "system"
	agent.Name = "agent"
	agent.Spec.NodeName = "n1"

	policy := &v1alpha1.DatabasePolicy{}
	policy.Namespace = "shop"
	policy.Name = "db"
	policy.Status.ShardStates = []v1alpha1.ShardStatus{{
		Name:    "a",
		Members: []v1alpha1.ShardMember{{Pod: "db-0"}, {Pod: "db-1"}, {Pod: "db-2"}},
	}}

	w := &world{today: firstDay}
	hooks := interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, name client.ObjectKey, o client.Object, _ ...client.GetOption) error {
			if w.outage != nil {
				return w.outage
			}

			return c.Get(ctx, name, o)
		},
		Update: func(ctx context.Context, c client.WithWatch, o client.Object, _ ...client.UpdateOption) error {
			if w.outage != nil {
				return w.outage
			}

			if w.lastWrite > 0 && w.writes >= w.lastWrite {
				return errors.New("the leader has crashed")
			}

			w.writes++

			return c.Update(ctx, o)
		},
	}

	w.api = fake.NewClientBuilder().WithScheme(scheme).WithObjects(agent, policy).WithInterceptorFuncs(hooks).Build()

	return w
}

func (w *world) Status(string) (fleet.Status, error) {
	return fleet.Status{Reply: &agentpb.StatusReply{Instances: w.instances}}, nil
}

func (w *world) now() time.Time {
	return time.Unix(0, 0).Add(time.Duration(w.today)*day + day/2)
}

// startController returns a Store that knows only what the API server has.
func (w *world) startController() *Store {
	c := &kube.Client{
		Client: w.api,
		Live:   w.api,
	}

	agents := inventory.AgentLocation{
		Namespace: "system",
		Selector:  labels.Everything(),
	}

	return &Store{
		Kube:      c,
		Agents:    w,
		Inventory: inventory.New(c, w, agents),
		Namespace: "system",
		Now:       w.now,
	}
}

// member has reported the last days. Its volume of 1,000 GiB has 1 GiB more each day.
func (w *world) member(pod string, days int32, millicores int64) *agentpb.Instance {
	used := func(number int32) int64 { return int64(100+number-firstDay) * gibibyte }

	in := &agentpb.Instance{
		Namespace: "shop",
		Pod:       pod,
		Policy:    "shop/db",
		Profile:   &agentpb.UsageProfile{},
		Volumes: []*agentpb.Volume{{
			Directory:      "data",
			Device:         1,
			SizeBytes:      1000 * gibibyte,
			UsedBytes:      used(w.today),
			AvailableBytes: 1000*gibibyte - used(w.today),
		}},
	}

	for number := w.today - days; number <= w.today; number++ {
		in.Profile.Days = append(in.Profile.Days, &agentpb.UsageDay{
			Day:           number,
			CpuMillicores: millicores,
			VolumeBytes:   map[string]int64{"data": used(number)},
		})
	}

	return in
}

func (w *world) forecast(s *Store, in *agentpb.Instance) VolumeForecast {
	status, _ := w.Status("n1")

	return s.Forecast(FileSystemOf(status.Reply, in, in.Volumes[0]), w.now())
}

func TestTrendSurvivesFailoversMovesAndRestarts(t *testing.T) {
	w := newWorld(t)

	var store *Store
	for week := range 90 {
		// Each week has a new controller, and another primary.
		w.today += 7
		w.instances = []*agentpb.Instance{
			w.member(fmt.Sprint("db-", week%3), 7, 4000),
			w.member(fmt.Sprint("db-", (week+1)%3), 3, 500),
		}

		store = w.startController()
		require.NoError(t, store.Collect(t.Context()))
	}

	// The only member is on a new node, whose agent has no history.
	moved := w.member("db-1", 0, 0)
	w.instances = []*agentpb.Instance{moved}
	store = w.startController()
	require.NoError(t, store.Collect(t.Context()))

	cpu := store.Of(moved).CPU
	require.Equal(t, RetentionDays, cpu.Days())
	require.False(t, cpu.Growth().Grows())

	for _, point := range cpu.Points() {
		require.EqualValues(t, 4000, point.Value)
	}

	require.WithinDuration(t, w.now().Add(270*day), w.forecast(store, moved).Expected, day)
}

func TestRowsAreWrittenOnceAndOutlastAnOutage(t *testing.T) {
	w := newWorld(t)
	in := w.member("db-0", 7, 1000)
	w.instances = []*agentpb.Instance{in}

	store := w.startController()
	require.NoError(t, store.Collect(t.Context()))
	require.NoError(t, store.Collect(t.Context()))
	require.Equal(t, 1, w.writes)
	require.Equal(t, 7, store.Of(in).CPU.Days(), "today is not complete")

	w.today++
	w.instances = []*agentpb.Instance{w.member("db-0", 1, 1000)}
	w.outage = errors.New("etcd is down")
	require.ErrorIs(t, store.Collect(t.Context()), w.outage)
	require.ErrorIs(t, w.startController().Collect(t.Context()), w.outage, "a controller that cannot read must not write")

	w.instances = nil
	w.outage = nil
	require.NoError(t, store.Collect(t.Context()))

	next := w.startController()
	require.NoError(t, next.Collect(t.Context()))
	require.Equal(t, 8, next.Of(in).CPU.Days())
}

func TestDeletedShardsExpireButNotByAWrongClock(t *testing.T) {
	w := newWorld(t)
	deleted := w.member("other-0", 7, 1000)
	w.instances = []*agentpb.Instance{deleted}

	store := w.startController()
	require.NoError(t, store.Collect(t.Context()))

	w.today += 1000
	require.NoError(t, store.Collect(t.Context()))
	require.Equal(t, 7, store.Of(deleted).CPU.Days())

	w.instances = []*agentpb.Instance{w.member("db-0", 1, 1000)}
	require.NoError(t, store.Collect(t.Context()))
	require.Zero(t, store.Of(deleted).CPU.Days())
}

func TestRecentGrowthCountsOnlyIfItIsUnusualOrUrgent(t *testing.T) {
	w := newWorld(t)
	in := w.member("db-0", 7, 1000)
	w.instances = []*agentpb.Instance{in}

	store := w.startController()
	require.False(t, w.forecast(store, in).Growth.Known)

	in.Volumes[0].Observed = durationpb.New(6 * time.Hour)
	in.Volumes[0].FullIn = durationpb.New(5 * day)
	require.Equal(t, w.now().Add(5*day), w.forecast(store, in).Expected, "there is no trend yet")

	require.NoError(t, store.Collect(t.Context()))
	require.Zero(t, w.forecast(store, in).Expected, "the nightly load is part of a trend that lasts for years")

	in.Volumes[0].FullIn = durationpb.New(time.Hour)
	require.Equal(t, w.now().Add(time.Hour), w.forecast(store, in).Expected)

	in.Volumes[0].FullIn = durationpb.New(5 * day)
	in.Profile.Days[7].VolumeBytes["data"] += 50 * gibibyte
	require.Equal(t, w.now().Add(5*day), w.forecast(store, in).Expected)
}

func TestSharedFileSystemCountsOnceWithTheGrowthOfAll(t *testing.T) {
	w := newWorld(t)
	w.instances = []*agentpb.Instance{w.member("db-0", 7, 1), w.member("other-0", 7, 1), w.member("other-1", 7, 1)}

	store := w.startController()
	require.NoError(t, store.Collect(t.Context()))

	status, _ := w.Status("n1")
	require.Len(t, FileSystems(status.Reply), 1)
	require.WithinDuration(t, w.now().Add(300*day), w.forecast(store, w.instances[0]).Expected, day)
}

func TestCompatStoredTrends(t *testing.T) {
	series := Series{
		FirstDay: firstDay,
		Values:   []int32{5, 0, 7},
	}

	want := []Shard{{
		Key: key{
			Namespace: "shop",
			Policy:    "db",
			Cluster:   "orders",
			Shard:     "a",
		},
		CPU:     series,
		Memory:  series,
		Volumes: map[string]Series{"data": series},
	}}

	write := func(t *testing.T, dir string) {
		data, err := encode(want)
		require.NoError(t, err)
		contract.Write(t, dir, dataKey, data)
	}

	contract.Fixture(t, dataKey, write, func(t *testing.T, dir string) {
		got, err := decode[Shard](contract.Read(t, dir, dataKey))
		require.NoError(t, err)
		require.Equal(t, want, got)
	})
}
