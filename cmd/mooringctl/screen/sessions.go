package screen

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
)

const (
	// shownUnknown and shownNames limit the sessions of unknown state, and the names of a load dimension.
	shownUnknown = 10
	shownNames   = 8
	// These are in terminal columns.
	sessionNameWidth = 32
	sessionTextWidth = 100
)

// Sessions formats the reply of the Sessions RPC. Sessions in the chain of blockers are not listed again.
func Sessions(r *agentpb.SessionsReply) string {
	title := fmt.Sprintf("%s (%s)  %s", r.GetInstance(), r.GetEngine(), r.GetTime().AsTime().Local().Format(time.TimeOnly))
	var notes strings.Builder
	for _, note := range r.GetNotes() {
		writeLine(&notes, 110, "", "note: ", note)
	}
	load := sessionLoad(r.GetLoad(), units.CompactDuration(r.GetLoadPeriod().AsDuration()))
	parts := []string{Clean(title) + "\n", Blockers(r.GetBlocking()), sessionList(r), endedSessions(r.GetEnded()), load, notes.String()}
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), "\n")
}

// Blockers formats a chain of lock waits from its roots. It returns "" for nil.
func Blockers(b *agentpb.Blocking) string {
	if b == nil {
		return ""
	}
	title := "Blockers, as reported by the server at " + b.GetTime().AsTime().Local().Format(time.TimeOnly)
	if b.GetGuess() {
		title = "Likely blockers (a guess)"
	}
	t := sessionTable()
	commands := ""
	for _, l := range b.GetChain() {
		row := sessionRow(l.GetSession())
		if depth := int(l.GetDepth()); depth > 0 {
			row[0] = strings.Repeat("  ", min(depth-1, 10)) + "└ " + row[0]
		}

		t.add(row...)
		if l.GetEndCommand() != "" {
			commands += "To end the blocker and roll back its work: " + Clean(l.GetEndCommand()) + "\n"
		}
	}
	return fmt.Sprintf("%s, with %d waiting:\n%s\n%s", title, b.GetWaiting(), strings.Join(t.lines(), "\n"), commands)
}

func sessionTable() *table {
	return &table{
		head: []string{"ID", "USER", "DATABASE", "APPLICATION", "CLIENT", "STATE", "AGE", "TXN", "WAIT", "STATEMENT"},
		left: map[int]bool{0: true, 1: true, 2: true, 3: true, 4: true, 5: true, 8: true, 9: true},
	}
}

func sessionRow(s *agentpb.Session) []string {
	name := func(text string) string { return cmp.Or(Cut(Clean(text), sessionNameWidth), "-") }
	age := func(d time.Duration) string { return dash(d > 0, units.CompactDuration(d)) }
	client := cmp.Or(s.GetClient(), "-")
	if s.GetWorkload() != "" {
		client += " (" + s.GetWorkload() + ")"
	}
	return []string{
		dash(s.GetId() != 0, fmt.Sprint(s.GetId())), name(s.GetUser()), name(s.GetDatabase()), name(s.GetApplication()),
		client, s.GetState(), age(s.GetAge().AsDuration()), age(s.GetTransactionAge().AsDuration()), name(s.GetWait()),
		Cut(Clean(cmp.Or(s.GetText(), s.GetDigest(), "-")), sessionTextWidth),
	}
}

func sessionList(r *agentpb.SessionsReply) string {
	t := sessionTable()
	unknown := 0
	title := "Sessions:\n"
	for _, s := range r.GetSessions() {
		same := func(l *agentpb.ChainLink) bool { return slices.Equal(sessionRow(l.GetSession()), sessionRow(s)) }
		if slices.ContainsFunc(r.GetBlocking().GetChain(), same) {
			title = "Other sessions:\n"
			continue
		}
		if s.GetState() == state.SessionUnknown {
			unknown++
			if unknown > shownUnknown {
				continue
			}
		}
		t.add(sessionRow(s)...)
	}

	switch more := int(r.GetOmitted()) + max(0, unknown-shownUnknown); {
	case more > 0:
		return fmt.Sprintf("%s%s\nand %d more\n", title, strings.Join(t.lines(), "\n"), more)
	case len(t.rows) > 0:
		return title + strings.Join(t.lines(), "\n") + "\n"
	case r.GetBlocking() == nil:
		return "No running statement or open transaction was found.\n"
	}
	return ""
}

func sessionLoad(all []*agentpb.SessionLoad, period string) string {
	if len(all) == 0 {
		return ""
	}

	t := table{head: []string{"BY", "NAME", "LOAD"}, left: map[int]bool{0: true, 1: true}}
	dimensions := state.LoadDimensions()
	for _, dimension := range slices.Concat(dimensions[:], agentpb.TagDimensions(all), []string{state.LoadByWait}) {
		sums := map[string]float64{}
		for _, l := range all {
			if l.GetDimension() == dimension {
				sums[cmp.Or(l.GetWorkload(), l.GetName())] += l.GetSessions()
			}
		}

		other := sums[state.LoadOther]
		delete(sums, state.LoadOther)
		heavier := func(a, b string) int { return cmp.Or(cmp.Compare(sums[b], sums[a]), cmp.Compare(a, b)) }
		for i, name := range slices.SortedFunc(maps.Keys(sums), heavier) {
			if i < shownNames {
				t.add(dimension, name, units.CompactNumber(sums[name]))
			} else {
				other += sums[name]
			}
		}

		if other > 0 {
			t.add(dimension, state.LoadOther, units.CompactNumber(other))
		}
	}
	return fmt.Sprintf("Running statements on average, sampled over %s:\n%s\n", period, strings.Join(t.lines(), "\n"))
}
