package inventory_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

// slowStatefulSets takes a second for each, and has a new revision for shard-7.
type slowStatefulSets struct{ client.Reader }

func (slowStatefulSets) Get(_ context.Context, key client.ObjectKey, o client.Object, _ ...client.GetOption) error {
	time.Sleep(time.Second)

	revision := "old"
	if key.Name == "shard-7" {
		revision = "new"
	}

	o.SetName(key.Name)
	o.(*unstructured.Unstructured).Object["status"] = map[string]any{"updateRevision": revision}

	return nil
}

type idleAgents struct{ inventory.Agents }

func (idleAgents) Status(string) (fleet.Status, error) { return fleet.Status{}, nil }

// The lease of a fault waits for this search.
func TestTheStatefulSetsOfAllShardsAreReadTogether(t *testing.T) {
	c := fixture.Client()
	c.Live = slowStatefulSets{}

	for _, shards := range []int{8, 64} {
		var members []inventory.Member
		for i := range shards {
			set := fmt.Sprint("shard-", i)

			pod := fixture.Pod(i)
			pod.Name = set + "-0"
			pod.Spec.NodeName = ""
			pod.Labels = map[string]string{operators.StatefulSetRevision: "old"}
			pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "StatefulSet", Name: set, Controller: new(true)}}
			members = append(members, inventory.Member{Pod: pod})
		}

		synctest.Test(t, func(t *testing.T) {
			start := time.Now()

			found, err := inventory.New(c, idleAgents{}, inventory.AgentLocation{}).Maintenance(t.Context(), members, members, start)
			require.NoError(t, err)
			require.Equal(t, []v1alpha1.ShardMaintenance{{Kind: v1alpha1.MaintenanceRollout, Of: "shard-7"}}, found)
			require.Equal(t, time.Second, time.Since(start))
		})
	}
}
