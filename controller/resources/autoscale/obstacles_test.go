package autoscale

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestRecreatedPodDoesNotInheritABackOff(t *testing.T) {
	for name, test := range map[string]struct {
		reason   string
		afterPod time.Duration
		waits    bool
	}{
		"rejected for the previous pod": {"NodeFull", -time.Second, false},
		"rejected between the two pods": {"PodMissing", 0, false},
		"rejected for this pod":         {"NodeFull", 0, true},
	} {
		c := newCluster()
		g := &goal{member: c.members[0], dimension: memory, current: 2 * gi, Demand: state.Demand{Wanted: 4 * gi}}
		z := c.newResize(g, g.Wanted, []string{g.Pod.Name})
		g.Pod.CreationTimestamp.Time = c.now
		z.CreationTimestamp.Time = c.now.Add(test.afterPod)
		z.Status.Phase = v1alpha1.ResizeRefused
		z.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ResizeAccepted, Reason: test.reason}}
		c.resizes = history{z}

		assert.Equal(t, test.waits, c.backOff(c.failedGrowth(g), urgentRetry) != nil, name)
	}
}
