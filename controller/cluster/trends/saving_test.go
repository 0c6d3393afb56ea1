package trends

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
)

// noisyShards returns those of a cluster's shards whose slots are wanted. Each has 400 days and two volumes.
func noisyShards(inCluster int, wanted func(slot int) bool) map[key]Shard {
	random := rand.New(rand.NewPCG(1, 1))

	series := func(level int32) Series {
		s := Series{FirstDay: firstDay - RetentionDays}
		for i := range int32(RetentionDays) {
			s.Values = append(s.Values, level+i*level/1000+random.Int32N(level/10))
		}

		return s
	}

	shards := map[key]Shard{}
	for i := range inCluster {
		k := key{Namespace: "shop", Policy: "db", Pod: fmt.Sprint("db-", i)}
		if wanted(slotOf(k)) {
			volumes := map[string]Series{"data": series(500 << 10), "log": series(50 << 10)}
			shards[k] = Shard{Key: k, CPU: series(8000), Memory: series(32 << 10), Volumes: volumes}.analyze()
		}
	}

	return shards
}

func inFirstBucket(slot int) bool { return slot%buckets == 0 }

// holding returns a leader that has yet to save the shards.
func (w *world) holding(t *testing.T, shards map[key]Shard) *Store {
	s := w.startController()
	require.NoError(t, s.Collect(t.Context()))

	s.current.Store(&snapshot{shards: shards})
	for k := range shards {
		s.unsaved[slotOf(k)] = true
	}

	return s
}

func (w *world) requireStored(t *testing.T, want map[key]Shard) *Store {
	next := w.startController()
	require.NoError(t, next.Collect(t.Context()))

	got := next.current.Load().shards
	require.Len(t, got, len(want))
	for k, shard := range want {
		require.Equal(t, shard.CPU.Values, got[k].CPU.Values)
		require.Equal(t, shard.Volumes["log"].Values, got[k].Volumes["log"].Values)
	}

	var all corev1.ConfigMapList
	require.NoError(t, w.api.List(t.Context(), &all))
	for _, stored := range all.Items {
		require.LessOrEqual(t, len(stored.BinaryData[dataKey])+len(stored.BinaryData[baselinesKey]), corev1.MaxSecretSize)
	}

	return next
}

// The buckets are alike, so one stands for all.
func TestTheTrendsAndBaselinesOf50000InstancesFit(t *testing.T) {
	w := newWorld(t)
	shards := noisyShards(50_000, inFirstBucket)
	s := w.holding(t, shards)

	var copies []Baseline
	random := rand.NewChaCha8([32]byte{})
	for i := range 50_000 {
		m := Member{Namespace: "shop", Pod: fmt.Sprint("db-", i)}
		if inFirstBucket(m.slot()) {
			sketch := make([]byte, 1500)
			_, _ = random.Read(sketch) // it cannot fail
			copies = append(copies, Baseline{Member: m, Sketch: sketch})
		}
	}

	s.UpdateBaselines(copies, nil)
	require.NoError(t, s.Collect(t.Context()))
	require.Len(t, w.requireStored(t, shards).Baselines(), len(copies))
}

func TestAnInterruptedSplitLosesNothing(t *testing.T) {
	w := newWorld(t)
	few := noisyShards(1000, inFirstBucket)
	require.NoError(t, w.holding(t, few).Collect(t.Context()))
	require.Equal(t, 1, w.writes, "a small cluster has only the ConfigMaps that the last release reads")

	s := w.holding(t, few)
	s.layout[0] = splitting
	w.lastWrite = w.writes + 5
	require.Error(t, s.Collect(t.Context()))

	w.lastWrite = 0
	require.Equal(t, split, w.requireStored(t, few).layout[0])
	w.requireStored(t, few)
}

func TestFullTrendsAreReportedOnceAndNotWrittenAgain(t *testing.T) {
	w := newWorld(t)
	shards := noisyShards(130_000, func(slot int) bool { return slot == 0 })
	s := w.holding(t, shards)

	err := s.Collect(t.Context())
	require.ErrorIs(t, err, ErrFull)
	require.ErrorContains(t, err, `"mooring-trends-00" has no room for`)

	w.outage = errors.New("no request is expected")
	require.NoError(t, s.Collect(t.Context()))

	w.outage = nil
	next := w.startController()
	require.NoError(t, next.Collect(t.Context()))
	require.Greater(t, len(next.current.Load().shards), len(shards)/2)
}

func TestANewLeaderFitsOnlyTheTrendsThatAreRead(t *testing.T) {
	w := newWorld(t)
	require.NoError(t, w.holding(t, noisyShards(300, inFirstBucket)).Collect(t.Context()))

	next := w.startController()
	require.NoError(t, next.Collect(t.Context()))

	for _, shard := range next.current.Load().shards {
		// AllocsPerRun does not count its first call.
		pending := []Series{shard.CPU, shard.Memory}
		fitting := testing.AllocsPerRun(1, func() {
			pending[0].Growth()
			pending = pending[1:]
		})

		require.Positive(t, fitting)
		require.Zero(t, testing.AllocsPerRun(1, shard.fit))
		require.True(t, shard.Memory.Growth().Grows())
	}
}
