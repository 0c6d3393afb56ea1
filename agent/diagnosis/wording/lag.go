package wording

import (
	"regexp"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/diagnosis/symptom"
)

var lagReasons = map[symptom.Account]string{
	symptom.CPU: ", while the replica is throttled at its CPU limit", symptom.Disk: ", while the replica waits for its disk",
}

// Lag words a replica that is behind.
func Lag(t *Text, s *symptom.Lag) {
	r := s.End().Replication
	switch {
	case r.Stopped:
		t.stopped(r.StopReason)
	case s.HeartbeatsMissing:
		t.say("replication may be %s behind: no heartbeat received", units.Duration(r.Silence))
		t.fact("the latest heartbeat is %s overdue, but the server does not report this lag", units.Duration(r.Silence))
	default:
		t.say("replication is %s behind%s", units.Duration(r.Delay), lagReasons[s.Bottleneck])
		t.fact("%s at the last check, %s when the lag started", units.Duration(r.Delay), units.Duration(s.Steps()[0].Replication.Delay))
		t.applier(s)
	}

	if s.Blocker != nil {
		t.say(", because %s", holderText(s.Blocker, false))
		t.keeper(s.Blocker)
	} else if !r.Stopped && !s.ApplierBusy {
		t.possibleBlocker(s.End())
	}
	if r.Bytes > 0 {
		t.figure("%s not yet applied", units.Bytes(r.Bytes))
	}
}

// reportedCode finds the code in the active probe's description of a stopped replica.
var reportedCode = regexp.MustCompile(`error (\d+)`)

func (t *Text) stopped(reason string) {
	t.say("replication has stopped")
	if m := reportedCode.FindStringSubmatch(reason); m != nil {
		t.say(" with error %s", t.errorName(m[1]))
	}
	if reason == "" {
		reason = "it is not receiving or applying changes from its primary, or has left its group"
	}
	t.fact("the server reports that %s", reason)
}

// applier adds what is known about the work that applies the changes.
func (t *Text) applier(s *symptom.Lag) {
	switch {
	case s.ApplierScans:
		t.say(", because its applier is busy and examines %s rows per second", units.Digits(symptom.RowsReadRate(s.Now)))
	case s.ApplierBusy && s.Bottleneck == "":
		t.say(", because its applier is busy")
	case s.BackgroundLoad && s.Bottleneck == "":
		t.say(", while the replica is busy outside statements")
		t.tasks(s.Comparison)
	}

	if s.BackgroundLoad {
		t.fact("work outside statements, which includes applying changes, uses %s, normally %s",
			Cores(symptom.BackgroundCores(s.Now)), Cores(s.Norm.Of(symptom.BackgroundCores)))
	}
	if s.Applier != nil {
		t.fact("the applier's oldest thread: %s", t.session(s.Applier.Session))
	}
}
