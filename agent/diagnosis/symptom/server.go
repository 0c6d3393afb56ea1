package symptom

import (
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
)

// switchoverTime is how long after its demotion a restart of a primary is expected.
const switchoverTime = 2 * time.Minute

// Restart is a change of the server's main process.
type Restart struct {
	Symptom
	// Planned is true in a switchover. After a crash, the demotion is seen only with the new process, or later.
	Planned bool
	// Downtime is how long the server did not run, or 0 if that was brief or is not known.
	Downtime time.Duration
}

// FindRestart finds the latest Restart.
func FindRestart(v *period.View) *Restart {
	c := v.Event(func(s *period.Step) bool { return s.Restarts > 0 })
	if c == nil {
		return nil
	}

	r := &Restart{Symptom: Symptom{
		Comparison: c, Kind: KindRestart, Holds: all(Patience, Logins, Server), Advice: advice.FindRestartCause,
	}}
	demoted := time.Time{}
	restarted := c.Since
	for i := range v.Steps[:c.Run.From+1] {
		for _, e := range v.Steps[i].Changes {
			if e.Kind == state.ChangeRestart {
				restarted = e.Time
			} else if isDemotion(e) && e.Time.Sub(demoted) > switchoverTime { // the label and the probe both report it
				demoted = e.Time
			}
		}
	}

	r.Planned = c.Now.Restarts == 1 && demoted.Before(restarted) && restarted.Sub(demoted) < switchoverTime
	if !r.Planned {
		r.Loss = period.AtRisk()
		r.addDowntime()
	}
	return r
}

// addDowntime makes the restart an outage. With a policy, the controller has already recorded that.
func (r *Restart) addDowntime() {
	first := &r.Steps()[0]
	if first.Downtime == 0 || r.View.History.Owner.Policy != "" {
		return
	}

	r.Downtime = first.Downtime
	r.Loss.Exposed = 1
	r.Span = period.Span{Since: first.Start.Add(-first.Downtime), Until: first.Start}
}

// FindSilence finds a server that has stopped both serving its clients and answering the active probe. Requests that
// it does not read are invisible to the other detectors.
func FindSilence(v *period.View) *Symptom {
	c := v.Episode(func(s *period.Step) bool {
		return s.Statements && s.Replication.ProbeFailing && s.Total.Calls+s.Activity.FailedLogins == 0
	})
	if c == nil || c.Before.Total.Calls == 0 || c.Before.Replication.ProbeFailing {
		return nil
	}
	return &Symptom{
		Comparison: c.AsChange(), Kind: KindSilent, Account: Server, Loss: period.Loss{Exposed: 1}, Advice: advice.CheckServer,
	}
}

// isDemotion reads the detail, because stored changes have no other form.
func isDemotion(e state.Change) bool { return strings.HasPrefix(e.Detail, "from "+state.RolePrimary) }
