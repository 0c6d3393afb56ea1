package symptom

import (
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// Lag is a replica that serves old data.
type Lag struct {
	Symptom
	// Unheard is true if only the missing heartbeats show it. A replica that receives nothing reports no lag.
	Unheard bool
	// Keeper is who holds back the replay, or nil. Otherwise Lacks is the resource that the replica waits for, if any.
	Keeper *state.Holder
	Lacks  Account
	// Applier is the oldest thread that the server has reported to be applying changes, or nil.
	Applier *state.Holder
	// Works is true if the replica uses more CPU time outside statements, and Busy if that is known to be its applier.
	// Scans is true if the applier examines many more rows than usual.
	Works, Busy, Scans bool
}

// FindLag finds a Lag.
func FindLag(v *period.View) *Lag {
	c := v.Episode(func(s *period.Step) bool {
		return s.Replication.Stopped || max(s.Replication.Delay, s.Replication.Silence) >= threshold.ReplicaLate.Time()
	})
	if c == nil {
		return nil
	}
	r := c.End().Replication
	l := &Lag{Symptom: Symptom{Comparison: c, Kind: KindReplication, Advice: advice.CheckReplica}}
	l.Loss.Exposed = period.Share(r.Delay, r.Delay+threshold.ReplicaCritical.Time())
	l.Keeper = c.End().Sessions.Holder(state.HeldReplay)
	switch {
	case l.Keeper != nil && l.Keeper.Kind == state.HolderDelay:
		l.Loss = period.Loss{}
	case l.Keeper != nil && l.Keeper.Kind == state.HolderSession:
		l.Holder, l.Holds, l.Advice = bySession, all(Transaction, Statement), advice.ReleaseReplay
		l.blame(l.Keeper.Session)
	case l.Keeper != nil:
		l.Loss, l.Advice = l.Loss.Plus(period.AtRisk(), 1), advice.ForHolder(l.Keeper)
	case r.Stopped:
		l.Loss.Exposed, l.Advice = 1, advice.RestartReplication
	case r.Delay < threshold.ReplicaLate.Time():
		l.Unheard, l.Loss, l.Advice = true, period.AtRisk(), advice.CheckHeartbeat
	case c.Now.Interval().Throttled():
		l.Lacks, l.Advice = CPU, raiseCPU(c.Now)
	case lacksDisk(c.Now):
		l.Lacks, l.Advice = Disk, advice.CheckVolume
	}
	if l.Keeper == nil && !r.Stopped && !l.Unheard {
		l.findApplier()
	}
	return l
}

// findApplier makes the lag the holder of the replica's added work outside statements. Limiting that work, as the
// advice for background work says, would add to the lag.
func (l *Lag) findApplier() {
	cores := BackgroundCores(l.Now)
	least := max(threshold.HeavyLoad.Value(), threshold.BusyFactor.Value()*l.Norm.Of(BackgroundCores))
	l.Applier = l.End().Sessions.Holder(state.HeldApplier)
	l.Works = l.Now.Statements && cores >= least
	rows := RowsReadRate(l.Now)
	many := rows >= max(threshold.ScannedRows.Value(), threshold.SlowFactor.Value()*l.Norm.Of(RowsReadRate))
	if len(l.Now.Sessions.Tasks) > 0 {
		return // the work may be that of a backup
	}
	// The server does not say who has examined the rows. A statement that did would use the CPU itself.
	l.Scans = many && (l.Works && cores > StatementCores(l.Now) || !l.Now.Statements && l.Applier != nil)
	l.Busy = l.Scans || l.Works && l.Applier != nil
	if l.Works || l.Busy {
		l.Holder, l.Holds = byBackground, all(Background)
	}
	if l.Busy && l.Lacks == "" {
		l.Advice = advice.RelieveApplier
	}
	if l.Scans {
		l.Advice = advice.IndexAppliedTable
	}
}

// BackgroundCores is the number of CPUs that the instance uses outside statements.
func BackgroundCores(s *period.Step) float64 { return UsedCores(s) - StatementCores(s) }

// RowsReadRate is the number of rows that the server examines per second.
func RowsReadRate(s *period.Step) float64 { return s.Rate(s.Activity.RowsRead) }
