package snapshot

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestRequestsShareOneCompleteTick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		st := NewStore()
		assert.Nil(t, st.Complete())
		var ticks uint64
		go st.Run(t.Context(), time.Second, func(context.Context) {
			ticks++
			st.Publish(&state.Snapshot{Epoch: ticks, Instances: []state.InstanceStatus{{Deferred: !st.Requested()}}})
		})
		for _, want := range []uint64{2, 4} {
			synctest.Wait()
			assert.True(t, st.Latest().Instances[0].Deferred)
			var requests sync.WaitGroup
			for range 5 {
				requests.Go(func() {
					snap := st.Complete()
					assert.False(t, snap.Instances[0].Deferred)
					assert.Equal(t, want, snap.Epoch)
				})
			}

			requests.Wait()
			time.Sleep(time.Second)
		}
	})
}

func TestARequestOutlastsAStuckTick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		st := NewStore()
		st.Publish(&state.Snapshot{Instances: []state.InstanceStatus{{Deferred: true}}})
		assert.Same(t, st.Latest(), st.Complete())
	})
}
