package chaos

import (
	"fmt"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
)

func nodeIsolate() Kind {
	return Kind{
		Name:        "node-isolate",
		Help:        "Disconnects all databases on the instance's node from the network. The kubelet, the agent and other pods stay connected.",
		Family:      Node,
		Symptom:     LostRequests,
		Needs:       "node-isolate",
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		plan:        planNodeIsolate,
	}
}

func planNodeIsolate(*params) build {
	return func(t Target, deadline time.Duration) (changes []change.Change, err error) {
		partition := change.NetRule{LossPPM: 1_000_000, Sent: change.Drop, SentPPM: 1_000_000}
		seen := map[string]bool{}
		// t.Others does not always include the target.
		for _, in := range slices.Concat([]state.Instance{t.Instance}, t.Others) {
			if err := identifiesTraffic(in); err != nil {
				return nil, fmt.Errorf("cannot isolate the node: %w", err)
			}
			if c := netChange(partition, in, deadline); !seen[c.Net.Where()] {
				seen[c.Net.Where()] = true
				changes = append(changes, c)
			}
		}
		return changes, nil
	}
}
