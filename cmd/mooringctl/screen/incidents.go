package screen

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/units"
)

// Incidents renders the incidents of instances, by their name, in the order of their start. Unless d is brief, each
// has its evidence.
func (d Diagnosis) Incidents(byName map[string]*agentpb.Incidents) string {
	type row struct {
		name string
		*agentpb.Incident
	}
	var rows []row
	var notes strings.Builder
	clock := clockFor(time.Time{}, d.Zone)
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		for _, in := range byName[name].GetItems() {
			rows = append(rows, row{name, in})
		}
		if since := byName[name].GetSince(); since != nil {
			writeLine(&notes, d.Columns, "", "note: ", "the history of "+name+" starts at "+clock(since))
		}
		for _, note := range byName[name].GetNotes() {
			writeLine(&notes, d.Columns, "", "note: ", name+": "+note)
		}
	}

	slices.SortStableFunc(rows, func(a, b row) int {
		return a.GetFinding().GetSince().AsTime().Compare(b.GetFinding().GetSince().AsTime())
	})
	if len(rows) == 0 {
		return Sections("No incidents were recorded in this period.", notes.String())
	}

	t := table{
		head: strings.Fields("START DURATION POD SEVERITY BLOCKER FINDING"),
		left: map[int]bool{0: true, 2: true, 3: true, 4: true, 5: true},
	}
	var details []string
	for _, r := range rows {
		f := r.GetFinding()
		length := "ongoing"
		blocker := "-"
		if f.GetUntil() != nil {
			length = units.CompactDuration(f.GetUntil().AsTime().Sub(f.GetSince().AsTime()).Round(time.Second))
		}
		if chain := r.GetBlocking().GetChain(); len(chain) > 0 {
			s := chain[0].GetSession()
			blocker = Cut(Clean(cmp.Or(s.GetApplication(), s.GetUser(), s.GetClient(), unknown)), sessionNameWidth)
			if r.GetBlocking().GetGuess() {
				blocker += " (a guess)"
			}
		}

		t.add(clock(f.GetSince()), length, r.name, f.GetSeverity(), blocker, f.GetTitle())
		if !d.Brief {
			details = append(details, r.name+findingView{columns: d.Columns, clock: clock}.text(f))
		}
	}
	return Sections(strings.Join(t.lines(), "\n"), Sections(details...), notes.String())
}
