package fleet

import (
	"maps"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// rosterLife is how long agents keep their history.
const rosterLife = 14 * 24 * time.Hour

// Roster lists the pods whose history a node had at its last status.
type Roster struct {
	At time.Time
	// Pods is shared: it must not be changed.
	Pods []RosterPod
}

// RosterPod is a pod of a Roster.
type RosterPod struct {
	Namespace, Name string
	// Policy has the namespace and the name.
	Policy string
	// Until is zero if its server was still running.
	Until time.Time
}

func podsOf(r *agentpb.StatusReply) (pods []RosterPod) {
	for _, in := range r.GetInstances() {
		pods = append(pods, RosterPod{Namespace: in.GetNamespace(), Name: in.GetPod(), Policy: in.GetPolicy()})
	}
	for _, in := range r.GetFormerInstances() {
		pods = append(pods,
			RosterPod{Namespace: in.GetNamespace(), Name: in.GetPod(), Policy: in.GetPolicy(), Until: in.GetUntil().AsTime()})
	}
	return pods
}

// updateRoster reads the pods of a status only if they can have changed.
func (f *Fleet) updateRoster(node string, s Status, changed bool) {
	f.mu.Lock()
	defer f.mu.Unlock()

	roster := f.rosters[node]
	roster.At = s.At
	if changed {
		roster.Pods = podsOf(s.Reply)
	}
	f.rosters[node] = roster
}

// forgetRosters drops those that no search can need. The caller holds mu.
func (f *Fleet) forgetRosters() {
	maps.DeleteFunc(f.rosters, func(node string, r Roster) bool {
		_, hasAgent := f.endpoints[node]
		return time.Since(r.At) > rosterLife || !hasAgent && len(r.Pods) == 0
	})
}

// Rosters returns the last one of each node that this controller has heard from, even if the node is gone.
func (f *Fleet) Rosters() map[string]Roster {
	f.mu.Lock()
	defer f.mu.Unlock()

	return maps.Clone(f.rosters)
}
