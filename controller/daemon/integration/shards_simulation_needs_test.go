package integration

import (
	"fmt"
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// upkeep is the part of the simulation that the needs of an action are about: how the shards commit, and what others
// do to them.
type upkeep struct {
	// synchronous is true for a shard whose commits need its replica.
	synchronous [shardCount]bool
	// volatile is the shard whose servers have no persistence.
	volatile int
	// silent is true for a replica that lags without noticing it.
	silent [shardedPods]bool
	// killedOn has the nodes whose servers a drill has killed in this tick.
	killedOn []string
	set      *statefulSet
	// maintenance is "" or what has been in progress on one pod since a time.
	maintenance v1alpha1.MaintenanceKind
	maintained  int
	since       time.Time
}

func (s *nodeLosses) startUpkeep() {
	s.set = s.inStatefulSet(shardedPods)
	s.synchronous[s.draw.IntN(shardCount)] = true
	s.volatile = s.draw.IntN(shardCount)
	for i := range shardedPods {
		s.storeDataOn(i, claim)
	}

	s.agents.persistence = func(node string) *agentpb.Persistence {
		p := &agentpb.Persistence{}
		if node == fmt.Sprint("n", s.volatile) || node == fmt.Sprint("n", otherCopy(s.volatile)) {
			p.Doubt = "it writes no append-only file"
		}
		return p
	}
	s.agents.late = func(node string, r *agentpb.ApplyRequest) error {
		if r.GetFault().GetKind() == "process-kill" && !r.GetDryRun() {
			s.killedOn = append(s.killedOn, node)
		}
		return nil
	}
	s.fresh(newInstallation)
}

func (s *nodeLosses) changeMaintenance() {
	switch {
	case s.maintenance == "" && s.oneIn(25):
		kinds := []v1alpha1.MaintenanceKind{v1alpha1.MaintenanceRollout, v1alpha1.MaintenanceDrain, v1alpha1.MaintenanceBackup}
		s.maintenance = kinds[s.draw.IntN(len(kinds))]
		s.maintained = s.draw.IntN(shardedPods)
		s.since = s.clock
	case s.maintenance != "" && s.oneIn(4), s.maintenance == v1alpha1.MaintenanceBackup && s.lost(s.maintained):
		s.maintenance = ""
	default:
		return
	}

	s.set.revision = "a"
	if s.maintenance == v1alpha1.MaintenanceRollout {
		s.set.revision = "b"
	}
	s.cordon(s.maintained, s.maintenance == v1alpha1.MaintenanceDrain)
	s.instance(s.maintained).BackupRunning = s.maintenance == v1alpha1.MaintenanceBackup
}

// underMaintenance ignores a backup on a lost node, which has ended with it.
func (s *nodeLosses) underMaintenance() bool {
	return s.maintenance != "" && !(s.maintenance == v1alpha1.MaintenanceBackup && s.lost(s.maintained))
}

// reportDurability has each primary list its replica.
func (s *nodeLosses) reportDurability() {
	for shard, i := range s.primary {
		d := listing(0)
		replica := otherCopy(i)
		if s.synchronous[shard] {
			d.Needed = 1
		}
		if !s.lost(replica) && s.lacks[replica] != v1alpha1.CopyEmpty {
			x := standby(replica, true)
			x.Confirmed = s.lacks[replica] == ""
			x.Behind = s.lacks[replica] != ""
			d.Standbys = []*agentpb.Standby{x}
		}

		s.probeOf(i).Durability = d
		if s.silent[replica] && s.lacks[replica] == v1alpha1.CopyBehind && !s.lost(i) {
			s.probeOf(replica).Copy = string(v1alpha1.CopyCurrent)
			s.seen["silent lag"]++
		}
	}
}

// randomFault returns a delay or a fault that removes its targets. It accepts no risk.
func (s *nodeLosses) randomFault(e *v1alpha1.ChaosExperiment) {
	switch s.draw.IntN(4) {
	case 0:
		e.Spec.Fault = v1alpha1.Fault{ProcessKill: &v1alpha1.ProcessKill{}}
	case 1, 2:
		e.Spec.Fault = v1alpha1.Fault{Freeze: &v1alpha1.Freeze{}}
	}
}

// checkKills checks that each server that was killed gets its data back. A kill leaves no active fault.
func (s *nodeLosses) checkKills(tick int) {
	for i := range shardedPods {
		if !slices.Contains(s.killedOn, fmt.Sprint("n", i)) {
			continue
		}
		s.seen["kill"]++
		require.NotEqual(s, s.volatile, i%shardCount, "tick %d: pg-%d restarts empty", tick, i)
		require.True(s, s.couldTakeOver(otherCopy(i)), "tick %d: pg-%d is the last copy", tick, i)
		s.checkNeeds(tick, i)
	}
	s.killedOn = nil
}

// checkNeeds checks that a fault which has just started on a member meets no maintenance, and stops only the writes
// of a shard whose primary is its target.
func (s *nodeLosses) checkNeeds(tick, i int) {
	require.False(s, s.underMaintenance(), "tick %d: a fault starts during a %s", tick, s.maintenance)
	if !faultspec.Removes(&s.lag().Spec.Fault) {
		return
	}

	s.seen["removal"]++
	if !s.votes(i) {
		require.False(s, s.synchronous[i%shardCount], "tick %d: commits need pg-%d", tick, i)
		return
	}

	s.seen["removal of a primary"]++
	left := slices.DeleteFunc(slices.Clone(s.primary[:]), func(i int) bool { return !s.couldTakeOver(i) })
	require.Greater(s, 2*len(left), shardCount, "tick %d: without pg-%d, the other shards stop", tick, i)
}

// checkYields checks that a running fault does not outlast the start of maintenance by more than a tick.
func (s *nodeLosses) checkYields(tick int) {
	if s.underMaintenance() {
		require.LessOrEqual(s, s.clock.Sub(s.since), lossTick, "tick %d: a fault continues during a %s", tick, s.maintenance)
	}
}

// countRejection records why a drill has not started, or was stopped.
func (s *nodeLosses) countRejection(e *v1alpha1.ChaosExperiment) {
	for _, c := range e.Status.Conditions {
		switch {
		case c.Reason == string(v1alpha1.RiskMaintenance) && c.Type == v1alpha1.WithinBlastRadius:
			s.seen["fault stopped by maintenance"]++
		case c.Reason == string(v1alpha1.RiskMaintenance):
			s.seen["drill during a "+string(s.maintenance)]++
		case c.Reason == "Unverified":
			s.seen["kill without persistence"]++
		case c.Reason == string(v1alpha1.RiskBlockedCommits):
			s.seen["drill on a synchronous standby"]++
		}
	}
}
