package wording

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/diagnosis/ledger"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/symptom"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// counters lists the rates that findings mention when they have risen above a minimum.
var counters = []struct {
	name   string
	of     func(*period.Step) uint64
	least  float64
	format func(float64) string
}{
	{"rows", func(s *period.Step) uint64 { return s.Total.Rows }, 1000, units.Rate},
	{"rows examined", func(s *period.Step) uint64 { return s.Activity.RowsRead }, 10000, units.Rate},
	{"logins", func(s *period.Step) uint64 { return s.Activity.Logins }, 1, units.Rate},
	{"rollbacks", func(s *period.Step) uint64 { return s.Activity.Rollbacks }, 0.2, units.Rate},
	{"deadlocks", func(s *period.Step) uint64 { return s.Activity.Deadlocks }, 0.01, units.Rate},
	{"cache misses", func(s *period.Step) uint64 { return s.Activity.CacheMisses }, 10, units.Rate},
	{"checkpoints", func(s *period.Step) uint64 { return s.Activity.Checkpoints }, 0.04, units.Rate},
	{"log (WAL or redo)", func(s *period.Step) uint64 { return s.Activity.LogBytes }, 1 << 20, byteRate},
	{"temporary files", func(s *period.Step) uint64 { return s.Activity.TempBytes }, 1 << 20, byteRate},
	{"replies", func(s *period.Step) uint64 { return s.Activity.SentBytes }, 1 << 20, byteRate},
	{"reads from disk", func(s *period.Step) uint64 { return s.Total.Time.DiskReadBytes }, 1 << 20, byteRate},
	{"disk requests", func(s *period.Step) uint64 { return s.Block.Count }, 50, units.Rate},
	{"fsync calls", func(s *period.Step) uint64 { return s.Fsync.Count }, 50, units.Rate},
}

var eventNames = map[state.ChangeKind]string{
	state.ChangeDDL: "a schema change", state.ChangeRestart: "a restart", state.ChangeRole: "a role change",
	state.ChangeResize: "a change of limits", state.ChangeCap: "a change of its cap", state.ChangeFault: "an injected fault",
	state.ChangePlan: "a change of its plan", state.ChangeSetting: "a change of a setting",
}

// limitAccounts lists, by the start of a change's detail, the waits that a limit can cause.
var limitAccounts = map[string][]symptom.Account{
	"CPU limit": {symptom.CPU, symptom.Threads}, "cpuset": {symptom.CPU, symptom.Threads},
	"memory limit": {symptom.Memory, symptom.Disk, symptom.DiskDemand},
	"new disk":     {symptom.Disk, symptom.DiskDemand, symptom.Replies},
}

// concerns reports whether an event has reached the statement or the resource of a finding. A restart, a new role and
// a fault reach all of them.
func (t *Text) concerns(e *ledger.Entry, x state.Change) bool {
	switch x.Kind {
	case state.ChangeDDL:
		// Among readable statements, only those on accounts have no text, because it can contain a password.
		texts := t.view.History.Texts
		onAccount := x.Digest != "" && texts[x.Digest] == "" && len(texts) > 0
		return t.view.Touches(x, e.Digest) || onAccount && (e.Account == symptom.Errors || e.Account == symptom.Logins)
	case state.ChangePlan:
		return x.Detail == "digest "+e.Digest
	case state.ChangeRestart:
		return e.Kind != symptom.KindRestart && e.Kind != symptom.KindOOM
	case state.ChangeCap:
		return slices.Contains([]symptom.Account{symptom.CPU, symptom.Threads, symptom.Disk, symptom.DiskDemand}, e.Account)
	case state.ChangeResize:
		for limit, accounts := range limitAccounts {
			if strings.HasPrefix(x.Detail, limit) {
				return slices.Contains(accounts, e.Account) || e.Kind == symptom.KindOOM && slices.Contains(accounts, symptom.Memory)
			}
		}
	}
	return true
}

// changes adds what is different from the time before. An event may still be a coincidence, so it claims only the order.
// The page lists the other events.
func (t *Text) changes(e *ledger.Entry) {
	events := slices.DeleteFunc(e.Events(), func(x state.Change) bool { return !t.concerns(e, x) })
	for i, x := range events[:min(len(events), maxItems)] {
		if i == 0 {
			t.say(", after %s", eventNames[x.Kind])
		}
		t.fact("%s at %s: %s", eventNames[x.Kind], clock(x.Time), t.view.ChangeText(x))
	}

	for _, x := range t.view.Arrivals(e.Since) {
		if x.Kind == period.ChangeWrite && x.Digest != e.Digest && t.view.Touches(x, e.Digest) {
			t.fact("a large write to one of its tables at %s: %s", clock(x.Time), t.view.ChangeText(x))
		}
	}

	var risen []string
	for _, x := range counters {
		rate := func(s *period.Step) float64 { return s.Rate(x.of(s)) }
		if e.Rose(rate, x.least) {
			risen = append(risen, fmt.Sprintf("%s from %s to %s", x.name, x.format(rate(e.Before)), x.format(rate(e.Now))))
		}
	}
	if risen != nil {
		t.figure("also higher: %s", strings.Join(risen, ", "))
	}

	added := period.Largest(e.Now.Digests, func(d *trend.DigestSummary) float64 {
		if d.ID == e.Digest || !t.view.History.IsNew(d.ID, e.Since) {
			return 0
		}
		return e.Now.Load(d.Active()) - threshold.AddedLoad.Value()
	})
	if added.ID != "" {
		t.figure("new in this period: %s", t.digestWithText(added.ID))
	}
}

func (t *Text) digestWithText(id string) string {
	if text := t.view.History.Texts[id]; text != "" {
		return "digest " + id + ": " + text
	}
	return "digest " + id
}

// tasks adds the maintenance that the server has reported to the title.
func (t *Text) tasks(c *period.Comparison) {
	var names []string
	for _, task := range c.Now.Sessions.Tasks {
		names = append(names, string(task))
	}
	if c.Now.Activity.Checkpoints > 1 && !slices.Contains(c.Now.Sessions.Tasks, state.TaskCheckpoint) {
		names = append(names, "frequent checkpoints")
	}
	if names != nil {
		t.say(" (%s)", strings.Join(names, ", "))
	}
}
