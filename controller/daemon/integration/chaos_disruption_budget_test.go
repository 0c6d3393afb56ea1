package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/timestamppb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestAServerThatWasKilledIsLostForAMinute(t *testing.T) {
	for name, kill := range map[string]func(*world){
		"by an experiment": func(w *world) {
			w.experiment(kills, named("pg-1"))
			w.chaos("lag")
			require.Equal(w, v1alpha1.ExperimentRecovered, w.lag().Status.Phase)
			w.agents.nodes["n1"].reply.Faults = nil // what is known of its agent may be older
		},
		"on its node": func(w *world) {
			w.agents.nodes["n1"].reply.Faults = []*agentpb.Fault{
				{Kind: "container-kill", Instance: "db/pg-1/server", Phase: "ended", Reason: "done", Ended: timestamppb.New(w.clock)},
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			kill(w)
			w.after(time.Second)
			w.experiment(waiting("next", 0), named("pg-2"))
			require.Equal(t, v1alpha1.ExperimentPending, w.phase("next"))
			var e v1alpha1.ChaosExperiment
			require.NoError(t, w.kube.Get(t.Context(), types.NamespacedName{Namespace: "db", Name: "next"}, &e))
			requireCondition(t, e.Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, "TooManyAffected",
				"recently killed by one (pg-1)")
			w.after(time.Minute)
			require.Equal(t, v1alpha1.ExperimentActive, w.phase("next"))
		})
	}
}
