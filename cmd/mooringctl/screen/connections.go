package screen

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/api/units"
)

// These limit the rows of ended connections.
const (
	maxEndedInTop      = 6
	maxEndedInSessions = 15
)

// Ended counts the connections of one client that ended in the same way, within Period seconds.
type Ended struct {
	Instance string `json:"instance"`
	Client   string `json:"client"`
	Workload string `json:"workload,omitempty"`
	state.Outcome
	Code   string  `json:"code,omitempty"`
	Count  uint64  `json:"count"`
	Period float64 `json:"periodSeconds"`
	name   string
}

func recentOutcomesOf(e *agentpb.EndedConnections) state.RecentOutcomes {
	out := state.RecentOutcomes{Period: e.GetPeriod().AsDuration()}
	for _, c := range e.GetClients() {
		out.Clients = append(out.Clients, state.ClientOutcome{
			Client: c.GetClient(), Workload: c.GetWorkload(), Code: c.GetCode(), Count: c.GetCount(),
			Outcome: state.Outcome{
				Stage: state.ConnectionStage(c.GetStage()), EndedBy: state.ConnectionEnder(c.GetEndedBy()),
				Result: state.ConnectionResult(c.GetResult()),
			},
		})
	}
	return out
}

func endedOf(s *trend.Sample) (all []Ended) {
	for _, o := range s.Ended.Clients {
		all = append(all, Ended{s.ID, o.Client, o.Workload, o.Outcome, o.Code, o.Count, s.Ended.Period.Seconds(), s.Name})
	}
	return all
}

// sortEnded puts the failures first, and then the largest counts.
func sortEnded(all []Ended) {
	slices.SortStableFunc(all, func(a, b Ended) int {
		if a.Result.Failed() == b.Result.Failed() {
			return cmp.Compare(b.Count, a.Count)
		}
		if a.Result.Failed() {
			return -1
		}
		return 1
	})
}

// endedTable renders up to limit rows under a title, with the instances if they have names.
func endedTable(title string, all []Ended, limit int) []string {
	if len(all) == 0 {
		return nil
	}

	t := table{
		head: []string{"COUNT", "RESULT", "STAGE", "ENDED BY", "LAST ERROR", "CLIENT"},
		left: map[int]bool{1: true, 2: true, 3: true, 4: true, 5: true, 6: true},
	}
	named := all[0].name != ""
	if named {
		t.head = append(t.head, "INSTANCE")
	}

	var period float64
	var more uint64
	for i, e := range all {
		period = max(period, e.Period)
		if i >= limit {
			more += e.Count
			continue
		}

		client := e.Client
		if e.Workload != "" {
			client += " (" + e.Workload + ")"
		}

		row := []string{fmt.Sprint(e.Count), e.Result.Text(), string(e.Stage), string(e.EndedBy), cmp.Or(e.Code, "-"), client}
		if named {
			row = append(row, e.name)
		}
		t.add(row...)
	}

	lines := append([]string{fmt.Sprintf("%s within %s:", title, units.CompactDuration(toDuration(period)))}, t.lines()...)
	if more > 0 {
		lines = append(lines, fmt.Sprintf("and %d more", more))
	}
	return lines
}

// failedLines renders the connections that failed, which belong near the top of a frame.
func (f *Frame) failedLines() []string {
	failed := slices.DeleteFunc(slices.Clone(f.Ended), func(e Ended) bool { return !e.Result.Failed() })
	if len(failed) == 0 {
		return nil
	}
	return append(endedTable("Connections that failed", failed, maxEndedInTop), "")
}

// closedLines renders the other connections that ended.
func (f *Frame) closedLines() []string {
	others := slices.DeleteFunc(slices.Clone(f.Ended), func(e Ended) bool { return e.Result.Failed() })
	if len(others) == 0 {
		return nil
	}
	return append([]string{""}, endedTable("Connections that ended normally", others, maxEndedInTop)...)
}

func endedSessions(e *agentpb.EndedConnections) string {
	lines := endedTable("Connections that ended", endedOf(&trend.Sample{Ended: recentOutcomesOf(e)}), maxEndedInSessions)
	if lines == nil {
		return ""
	}
	return strings.Join(lines, "\n") + "\n"
}
