package symptom

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

// accessHold is how long a symptom stays active after its last event, so that a single event can alert.
const accessHold = 5 * time.Minute

var accessKinds = map[string]Symptom{
	state.AccessLogin:     {Kind: KindLogin, Advice: advice.IdentifyClient},
	state.AccessDrop:      {Kind: KindDrop, Advice: advice.ReviewDrop},
	state.AccessPrivilege: {Kind: KindPrivilege, Advice: advice.ReviewAccounts},
	state.AccessRule:      {Kind: KindSensitive, Advice: advice.ReviewRuleMatch},
}

// Access is one kind of unexpected access.
type Access struct {
	Symptom
	Seen []state.AccessEvent
}

// FindAccess returns each kind once for each severity that the policy gives its sessions.
func FindAccess(v *period.View) (found []*Access) {
	var sum trend.SessionSummary
	for i := range v.Steps {
		if s := &v.Steps[i]; i >= v.First || v.To.Sub(s.End()) < accessHold {
			sum = addToEpisode(sum, s.Sessions.Access)
		}
	}

	for _, e := range addToEpisode(sum, v.Current.Sessions.Access).Access {
		s, ok := accessKinds[e.Kind]
		if !ok {
			continue
		}

		s.Subject = trendbook.SeverityFor(v.History.Rules.List(), s.Kind, e.Session)
		if s.Subject != "" {
			s.blame(e.Session)
		}

		i := slices.IndexFunc(found, func(a *Access) bool { return a.Kind == s.Kind && a.Subject == s.Subject })
		if i < 0 {
			s.Comparison = v.Whole()
			s.Loss = period.AtRisk()
			s.Span = period.Span{Since: e.First}
			i = len(found)
			found = append(found, &Access{Symptom: s})
		}
		found[i].Seen = append(found[i].Seen, e)
	}

	for _, a := range found {
		last := slices.MaxFunc(a.Seen, func(a, b state.AccessEvent) int { return a.Last.Compare(b.Last) }).Last
		if v.To.Sub(last) >= accessHold {
			a.Until = last
		}
	}
	return found
}

// addToEpisode adds later events. Those of a kind whose finding had ended by then belong to an earlier incident.
func addToEpisode(sum trend.SessionSummary, later []state.AccessEvent) trend.SessionSummary {
	first := map[string]time.Time{}
	for _, e := range later {
		if t, ok := first[e.Kind]; !ok || e.First.Before(t) {
			first[e.Kind] = e.First
		}
	}
	last := map[string]time.Time{}
	for _, e := range sum.Access {
		if e.Last.After(last[e.Kind]) {
			last[e.Kind] = e.Last
		}
	}

	sum.Access = slices.DeleteFunc(sum.Access, func(e state.AccessEvent) bool {
		return first[e.Kind].Sub(last[e.Kind]) >= accessHold
	})
	return sum.Plus(trend.SessionSummary{Access: later})
}
