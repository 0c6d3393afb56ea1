package daemon

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/daemon/wiring"
)

// faultyAgent has one active fault.
type faultyAgent struct {
	wiring.Agents
	fault              *agentpb.Fault
	renewed, withdrawn atomic.Int32
}

func (a *faultyAgent) Status(string) (fleet.Status, error) {
	return fleet.Status{Reply: &agentpb.StatusReply{Faults: []*agentpb.Fault{a.fault}}, Session: 1}, nil
}

func (a *faultyAgent) Apply(_ context.Context, _ string, _ uint64, r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error) {
	switch {
	case r.GetWithdraw():
		a.withdrawn.Add(1)
	case r.GetFault() != nil:
		a.renewed.Add(1)
	}
	return &agentpb.ApplyReply{Fault: a.fault}, nil
}

// stuckCluster has a running experiment. Every other policy and experiment blocks the worker that writes to it, and so
// does every read from the API server that is not for the kill switch.
func stuckCluster(agent *faultyAgent, blocked *atomic.Int32) (api client.Client, _ *kube.Client) {
	target := fixture.Pod(1)
	running := fixture.Experiment(time.Now())
	running.Spec.Duration.Duration = 10 * time.Minute
	running.Status.Phase = v1alpha1.ExperimentActive
	running.Status.Deadline = kube.MicroTime(time.Now().Add(10 * time.Minute))
	running.Status.Targets = []v1alpha1.ChaosTargetStatus{{
		Pod: target.Name, UID: string(target.UID), Node: "n1", State: v1alpha1.ChaosActive,
		FaultUID: lifecycle.FaultUID(running.UID, string(target.UID)), StartedAt: kube.MicroTime(time.Now()),
	}}
	agent.fault = &agentpb.Fault{Uid: running.Status.Targets[0].FaultUID, Phase: "active"}

	config := &v1alpha1.MooringConfig{}
	config.Name = v1alpha1.ConfigName

	objects := []client.Object{running, config, target}
	for i := range 3 * workers {
		p := fixture.Policy()
		p.Name = fmt.Sprint("other-", i)

		e := fixture.Experiment(time.Now())
		e.Name = p.Name
		e.UID = "waiting"
		objects = append(objects, p, e)
	}

	base := fixture.NewClientBuilder(wiring.NewScheme()).WithObjects(objects...).WithStatusSubresource(running, config).Build()
	block := func(ctx context.Context, o client.Object) {
		if o == nil || o.GetName() != running.Name && o.GetName() != config.Name {
			blocked.Add(1)
			<-ctx.Done()
		}
	}

	cache := interceptor.NewClient(base, interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, name client.ObjectKey, o client.Object, how ...client.GetOption) error {
			err := c.Get(ctx, name, o, how...)
			_, isPolicy := o.(*v1alpha1.DatabasePolicy)
			if isPolicy && err == nil {
				block(ctx, o)
			}
			return err
		},
		Patch: func(ctx context.Context, c client.WithWatch, o client.Object, patch client.Patch, how ...client.PatchOption) error {
			block(ctx, o)
			return c.Patch(ctx, o, patch, how...)
		},
	})

	live := interceptor.NewClient(base, interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, name client.ObjectKey, o client.Object, how ...client.GetOption) error {
			if name.Name != config.Name && name.Name != running.Name {
				block(ctx, nil)
			}
			return c.Get(ctx, name, o, how...)
		},
		List: func(ctx context.Context, _ client.WithWatch, _ client.ObjectList, _ ...client.ListOption) error {
			block(ctx, nil)
			return ctx.Err()
		},
	})

	return base, &kube.Client{Client: cache, Live: live, Events: &events.FakeRecorder{}}
}

func TestLeasesAndTheKillSwitchDoNotWaitForTheFirstPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		agent := &faultyAgent{}
		var blocked atomic.Int32
		api, stuck := stuckCluster(agent, &blocked)

		c := newCandidate(t, "a", fake.NewClientset(), func(c *Controller) {
			d := c.r.Dependencies
			d.Kube = stuck
			d.Agents = agent
			d.Registry = prometheus.NewRegistry()

			c.r = wiring.New(d)
			c.source = wiring.NewSource(c.r, c.queues)
		})
		defer c.stop()

		time.Sleep(time.Second)
		epoch := c.leadsUnder()
		require.EqualValues(t, 1, agent.renewed.Load())

		time.Sleep(time.Minute)
		require.GreaterOrEqual(t, int(blocked.Load()), 2*workers)
		require.GreaterOrEqual(t, int(agent.renewed.Load()), 12)
		require.Equal(t, epoch, c.leadsUnder())

		config := &v1alpha1.MooringConfig{}
		require.NoError(t, api.Get(t.Context(), client.ObjectKey{Name: v1alpha1.ConfigName}, config))

		halted := config.DeepCopy()
		halted.Spec.Chaos.Halt = true
		require.NoError(t, api.Update(t.Context(), halted))
		c.source.Event(config, halted)
		synctest.Wait()

		e := fixture.Experiment(time.Now())
		require.NoError(t, api.Get(t.Context(), client.ObjectKeyFromObject(e), e))
		require.True(t, e.Spec.Abort)

		c.source.Event(e, e)
		synctest.Wait()
		require.Positive(t, agent.withdrawn.Load())
	})
}
