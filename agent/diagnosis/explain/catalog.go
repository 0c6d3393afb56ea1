package explain

import (
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/symptom"
	"github.com/mooring-dev/mooring/agent/diagnosis/wording"
)

// catalog has one row for each symptom: its detector and its wording. The order has no meaning.
var catalog = []detector{
	one(symptom.FindAbandoned, wording.Abandoned),
	many(symptom.FindAccess, wording.Access),
	one(symptom.FindBacklog, wording.Backlog),
	one(symptom.FindBlocker, wording.Blocker),
	one(symptom.FindCPUWait, wording.CPUWait),
	one(symptom.FindDeadlocks, wording.Deadlocks),
	one(symptom.FindDemand, wording.Demand),
	one(symptom.FindDiskWait, wording.DiskWait),
	one(symptom.FindDrift, wording.Drift),
	one(symptom.FindErrors, wording.Errors),
	one(symptom.FindFailedConnections, wording.FailedConnections),
	one(symptom.FindFullPool, wording.FullPool),
	one(symptom.FindIdle, wording.Idle),
	one(symptom.FindIncomplete, wording.Incomplete),
	one(symptom.FindLag, wording.Lag),
	many(symptom.FindLogged, wording.Logged),
	one(symptom.FindLoginStorm, wording.LoginStorm),
	one(symptom.FindLongRunning, wording.LongRunning),
	one(symptom.FindLoop, wording.Loop),
	one(symptom.FindMemoryShortage, wording.MemoryShortage),
	one(symptom.FindNetworkDelay, wording.NetworkDelay),
	one(symptom.FindOOMKill, wording.OOMKill),
	one(symptom.FindOldTransaction, wording.OldTransaction),
	one(symptom.FindPacketLoss, wording.PacketLoss),
	one(symptom.FindRefusedLogins, wording.RefusedLogins),
	one(symptom.FindRemoteMemory, wording.RemoteMemory),
	one(symptom.FindRestart, wording.Restart),
	one(symptom.FindRollbacks, wording.Rollbacks),
	many(symptom.FindShortages, wording.Shortage),
	one(symptom.FindSilence, wording.Silence),
	one(symptom.FindSilentSessions, wording.SilentSessions),
	one(symptom.FindSleeping, wording.Sleeping),
	one(symptom.FindSlowReader, wording.SlowReader),
	one(symptom.FindSlower, wording.Slower),
	one(symptom.FindSnapshot, wording.Snapshot),
	one(symptom.FindStanding, wording.Standing),
	one(symptom.FindUnread, wording.Unread),
	one(symptom.FindWork, wording.Work),
}

// detector passes each symptom that it finds to a function.
type detector func(*period.View, func(*symptom.Symptom, *wording.Text))

type anySymptom interface {
	comparable
	Common() *symptom.Symptom
}

func many[S anySymptom](find func(*period.View) []S, word func(*wording.Text, S)) detector {
	return func(v *period.View, report func(*symptom.Symptom, *wording.Text)) {
		var none S
		for _, s := range find(v) {
			if s != none {
				t := wording.NewText(v)
				word(t, s)
				report(s.Common(), t)
			}
		}
	}
}

func one[S anySymptom](find func(*period.View) S, word func(*wording.Text, S)) detector {
	return many(func(v *period.View) []S { return []S{find(v)} }, word)
}
