package advice

import (
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/locktree"
)

var waitAdvice = map[state.WaitClass]Advice{
	state.WaitRunQueue: checkCPUWait, state.WaitQueued: checkQueue, state.WaitClient: checkClientWait,
	state.WaitAsleep: checkSleep, state.WaitDisk: checkWrites,
}

// ForSplit returns the advice for a slow statement, by where its time goes.
func ForSplit(t state.TimeSplit) Advice {
	waited := t
	waited.CPU = 0
	waited.Unattributed = 0
	switch mostlyWaits := 2*waited.Total() > t.Total(); {
	case mostlyWaits && waited.Largest() == state.WaitDisk && t.DiskReadBytes > 0:
		return checkReads
	case mostlyWaits:
		return waitAdvice[waited.Largest()]
	case t.CPU > t.Unattributed:
		return CheckPlan
	}
	return checkUnknownTime.Then(CheckPlan)
}

// ForBlocker returns the advice for a chain. live is true if it exists now, and identify if sessions may be named.
func ForBlocker(b *state.Blocking, live, identify bool) Advice {
	switch caution := locktree.Caution(b.Chain[0].Session); {
	case live && caution != "":
		return keepBlocker.With(caution)
	case b.Guess:
		return confirmBlocker.ForLock(locktree.FamilyOf(b.Chain[len(b.Chain)-1].Wait))
	case identify && b.Chain[0].EndCommand != "":
		return EndBlocker.With(b.Chain[0].EndCommand)
	case live:
		return listSessions
	}
	return reviewBlocker
}

// ForGaps returns the advice for unread requests. counted is true if the server's counters supply their errors.
func ForGaps(gaps []state.Gap, counted bool) (a Advice) {
	for _, gap := range gaps {
		if counted && gap.Reason == state.GapOpaqueTLS {
			a = a.Then(findFailedStatements)
		} else {
			a = a.Then(closeGap.With(gap.Reason))
		}
	}
	return a
}

var lockKinds = map[locktree.Family]string{locktree.RowLock: rowLock, locktree.TableLock: tableLock, locktree.Advisory: advisoryLock}

// ForLock restricts the views in advice of one step to those for a family of waits, if that is a lock.
func (a Advice) ForLock(family locktree.Family) Advice { return a.With(lockKinds[family]) }

const seeIsolation = " (see docs/isolation.md)"

var (
	reportNeighbor = action("report-neighbor", "ask an administrator to limit or move that pod"+seeIsolation)
	limitNeighbor  = map[state.SharedResource]Advice{
		state.SharedCPU: action("limit-neighbor-cpu",
			"lower the neighbor's CPU limit, or protect or throttle CPU in the NodePool"+seeIsolation),
		state.SharedDisk: action("limit-neighbor-disk",
			"move the neighbor to another disk, or protect or throttle the disk in the NodePool"+seeIsolation),
		state.SharedPageCache: action("limit-neighbor-memory",
			"give the neighbor a memory limit, or protect Memory in the NodePool"+seeIsolation),
		state.SharedNetwork: action("limit-neighbor-network",
			"limit the neighbor's outgoing bandwidth, or move it to another node"+seeIsolation),
	}
)

// ForNeighbor returns the advice about a noisy neighbor. Only a reader to whom it is named can limit it.
func ForNeighbor(r state.SharedResource, named bool) Advice {
	if named {
		return limitNeighbor[r]
	}
	return reportNeighbor
}

// ForWaitCause has the advice for the waits that no neighbor explains.
var ForWaitCause = map[state.WaitCauseKind]Advice{
	state.CauseHost: action("check-node-services", "ask an administrator to check the node's services; on cgroup v1, "+
		"this includes disk requests that the kernel charges to no pod"),
	state.CauseOwnLoad:       action("reduce-own-load", "reduce its load, or give it more capacity"),
	state.CauseSlowerStorage: action("check-storage", "check the storage system and the volume's limits"),
	state.CauseMoreReads:     action("check-plan-or-cache", "check for a changed plan or a smaller cache"),
	state.CauseUnknown:       action("see-isolation-limits", "see the limitations in docs/isolation.md"),
}
