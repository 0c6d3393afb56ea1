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
	// HeartbeatsMissing is true if nothing else shows the lag. A replica that receives nothing reports none.
	HeartbeatsMissing bool
	// Blocker is what holds back the replay, or nil.
	Blocker *state.Holder
	// Bottleneck is the resource that the replica waits for, if it has no Blocker.
	Bottleneck Account
	// Applier is the oldest thread that the server has reported to be applying changes, or nil.
	Applier *state.Holder
	// BackgroundLoad is true if the replica uses more CPU time than usual outside statements.
	BackgroundLoad bool
	// ApplierBusy is true if the added work is known to be the applier's.
	ApplierBusy bool
	// ApplierScans is true if the applier examines many more rows than usual.
	ApplierScans bool
}

// FindLag finds a Lag.
func FindLag(v *period.View) *Lag {
	episode := v.Episode(func(s *period.Step) bool {
		return s.Replication.Stopped || max(s.Replication.Delay, s.Replication.Silence) >= threshold.ReplicaLate.Time()
	})
	if episode == nil {
		return nil
	}

	replication := episode.End().Replication
	l := &Lag{
		Symptom: Symptom{Comparison: episode, Kind: KindReplication, Advice: advice.CheckReplica},
		Blocker: episode.End().Sessions.Holder(state.HeldReplay),
	}
	l.Loss.Exposed = period.Share(replication.Delay, replication.Delay+threshold.ReplicaCritical.Time())

	switch {
	case l.Blocker != nil:
		l.chargeBlocker()
	case replication.Stopped:
		l.Loss.Exposed = 1
		l.Advice = advice.RestartReplication
	case replication.Delay < threshold.ReplicaLate.Time():
		l.HeartbeatsMissing = true
		l.Loss = period.AtRisk()
		l.Advice = advice.CheckHeartbeat
	default:
		l.findBottleneck()
		l.findApplier()
	}

	return l
}

func (l *Lag) chargeBlocker() {
	switch l.Blocker.Kind {
	case state.HolderDelay:
		l.Loss = period.Loss{} // the delay is configured
	case state.HolderSession:
		l.Holder = bySession
		l.Holds = all(Transaction, Statement)
		l.Advice = advice.ReleaseReplay
		l.blame(l.Blocker.Session)
	default:
		l.Loss = l.Loss.Plus(period.AtRisk(), 1)
		l.Advice = advice.ForHolder(l.Blocker)
	}
}

func (l *Lag) findBottleneck() {
	switch {
	case l.Now.Interval().Throttled():
		l.Bottleneck = CPU
		l.Advice = raiseCPU(l.Now)
	case lacksDisk(l.Now):
		l.Bottleneck = Disk
		l.Advice = advice.CheckVolume
	}
}

// findApplier makes the lag the holder of the replica's added work outside statements. Limiting that work, as the
// advice for background work says, would add to the lag.
func (l *Lag) findApplier() {
	l.Applier = l.End().Sessions.Holder(state.HeldApplier)

	busyCores := max(threshold.HeavyLoad.Value(), threshold.BusyFactor.Value()*l.Norm.Of(BackgroundCores))
	l.BackgroundLoad = l.Now.Statements && BackgroundCores(l.Now) >= busyCores

	if len(l.Now.Sessions.Tasks) > 0 {
		return // the work may be that of a backup
	}

	l.ApplierScans = l.scansOutsideStatements()
	l.ApplierBusy = l.ApplierScans || l.BackgroundLoad && l.Applier != nil

	if l.BackgroundLoad || l.ApplierBusy {
		l.Holder = byBackground
		l.Holds = all(Background)
	}

	switch {
	case l.ApplierScans:
		l.Advice = advice.IndexAppliedTable
	case l.ApplierBusy && l.Bottleneck == "":
		l.Advice = advice.RelieveApplier
	}
}

// scansOutsideStatements infers who has examined the rows, because the server does not say. A statement that did would
// use the CPU itself.
func (l *Lag) scansOutsideStatements() bool {
	manyRows := max(threshold.ScannedRows.Value(), threshold.SlowFactor.Value()*l.Norm.Of(RowsReadRate))
	if RowsReadRate(l.Now) < manyRows {
		return false
	}

	if !l.Now.Statements {
		return l.Applier != nil
	}
	return l.BackgroundLoad && BackgroundCores(l.Now) > StatementCores(l.Now)
}

// BackgroundCores is the number of CPUs that the instance uses outside statements.
func BackgroundCores(s *period.Step) float64 { return UsedCores(s) - StatementCores(s) }

// RowsReadRate is the number of rows that the server examines per second.
func RowsReadRate(s *period.Step) float64 { return s.Rate(s.Activity.RowsRead) }
