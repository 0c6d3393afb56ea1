package daemon

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/resources/recording"
	"github.com/mooring-dev/mooring/agent/storage/history"
)

// withoutSource has the ways in which an agent can lack a source. Each edits one instance of a tick.
var withoutSource = map[string]func(in *state.InstanceStatus){
	"probe": removeStatementProbe,
	"login": removeLogin,
	"texts": removeTexts,
}

// removeStatementProbe keeps the blockers that the server has named.
func removeStatementProbe(in *state.InstanceStatus) {
	sessions := in.Sessions
	in.Statements = nil
	in.Operations = nil
	in.Gateway = nil
	in.PeerTraffic = state.PeerTraffic{}
	in.Sessions = nil
	if sessions != nil && sessions.Blocking != nil && !sessions.Blocking.Guess {
		in.Sessions = &state.Sessions{Blocking: sessions.Blocking}
	}
}

// removeLogin gives a replica the label that an operator would, because the recordings lack state.Survey.Standby.
func removeLogin(in *state.InstanceStatus) {
	if in.Active != nil {
		declared := *in.Declared
		in.Declared = &declared
		declared.Role = in.Active.Role
		removeDigests(in, func(d state.Digest) bool { return slices.Contains(in.Active.Digests, d.ID) })
	}

	in.Active = nil
	if in.Sessions != nil {
		s := *in.Sessions
		s.Sampled = slices.DeleteFunc(slices.Clone(s.Sampled), func(l state.NamedLoad) bool { return l.Dimension == state.LoadByWait })
		if s.Blocking != nil && !s.Blocking.Guess {
			s.Blocking = nil
		}
		in.Sessions = &s
	}
}

// removeDigests takes the calls of some digests out of the totals, as if nobody had sent them.
func removeDigests(in *state.InstanceStatus, remove func(state.Digest) bool) {
	if in.Statements == nil {
		return
	}

	st := *in.Statements
	in.Statements = &st
	in.Operations = slices.Clone(in.Operations)
	for _, d := range st.Digests {
		at := slices.IndexFunc(in.Operations, func(o state.Operation) bool { return o.Name == d.Operation && !o.Error })
		if at >= 0 && remove(d) {
			in.Operations[at].Count -= min(in.Operations[at].Count, d.Calls())
		}
	}
	st.Digests = slices.DeleteFunc(slices.Clone(st.Digests), remove)
}

// removeTexts leaves the totals and error codes, as with digests off.
func removeTexts(in *state.InstanceStatus) {
	if in.Active != nil {
		removeDigests(in, func(d state.Digest) bool { return slices.Contains(in.Active.Digests, d.ID) })
	}
	if in.Statements == nil {
		return
	}

	st := *in.Statements
	st.Digests = nil
	st.Templates = nil
	st.Running = slices.Clone(st.Running)
	for i := range st.Running {
		st.Running[i].Digest = ""
		st.Running[i].Text = ""
	}
	in.Statements = &st
}

// replayCases plays a copy of the ticks with the instances of some cases, each until a step after its case has ended.
// It calls observe for each case that has started.
func replayCases(t *testing.T, ticks []recording.Tick, cases []*replayCheck, edit func(*state.InstanceStatus),
	observe func(r *replayedAgent, c *replayCheck, in *state.InstanceStatus),
) {
	r := &replayedAgent{t: t}
	for _, tick := range ticks {
		var shown []*replayCheck
		all := tick.Snapshot.Instances
		tick.Snapshot.Instances = nil
		for _, in := range all {
			at := slices.IndexFunc(cases, func(c *replayCheck) bool { return c.Pod == in.Pod })
			if at >= 0 && tick.Snapshot.Time.Sub(cases[at].To) <= trend.Step {
				edit(&in)
				tick.Snapshot.Instances = append(tick.Snapshot.Instances, in)
				shown = append(shown, cases[at])
			}
		}

		r.play(&tick)
		for i, c := range shown {
			if !tick.Snapshot.Time.Before(c.From) {
				observe(r, c, &tick.Snapshot.Instances[i])
			}
		}
	}
}

func statusVerdict(in *state.InstanceStatus) state.Verdict {
	return cmp.Or(in.Diagnosis, &state.Diagnosis{Verdict: state.Verdict{Value: state.VerdictUnknown}}).Verdict
}

// pageVerdict returns the verdict about the present, or about the period of a case.
func pageVerdict(r *replayedAgent, c *replayCheck, past bool) state.Verdict {
	x, _ := r.archive.Find(func(x trendbook.Identity) bool { return x.Owner.Pod == c.Pod })
	q := history.Query{Identity: x, From: c.From, To: r.Snapshot().Time, Past: past}
	page, _, err := r.components().ExplainPeriod(r.t.Context(), q, explain.Page.WithAnonymousNeighbors)
	require.NoError(r.t, err)
	return page.Result()
}

func TestVerdictsOfRecordings(t *testing.T) {
	t.Parallel()
	all, err := os.ReadDir(recordingsDir)
	require.NoError(t, err)
	var incidents, controlTicks, healthyTicks int
	for _, scenario := range all {
		dir := filepath.Join(recordingsDir, scenario.Name())
		cases := slices.DeleteFunc(readChecks(t, dir), func(c *replayCheck) bool { return c.Incident == nil })
		if len(cases) == 0 {
			continue
		}

		ticks, err := recording.Read[recording.Tick](filepath.Join(dir, ticksFile))
		require.NoError(t, err)
		controls := slices.DeleteFunc(slices.Clone(cases), func(c *replayCheck) bool { return !c.isControl() })
		cases = slices.DeleteFunc(cases, (*replayCheck).isControl)
		incidents += len(cases)
		for source, remove := range withoutSource {
			t.Run(scenario.Name()+" without "+source, func(t *testing.T) { requireNeverHealthy(t, ticks, cases, remove) })
		}

		t.Run(scenario.Name()+" without the node", func(t *testing.T) { requireUnknownAfterLoss(t, ticks, cases) })
		t.Run(scenario.Name()+" controls", func(t *testing.T) {
			healthy, total := countHealthyTicks(t, ticks, controls)
			healthyTicks = healthyTicks + healthy
			controlTicks = controlTicks + total
		})
	}

	t.Logf("%d incidents; %d of the %d ticks of controls are healthy", incidents, healthyTicks, controlTicks)
	require.Positive(t, incidents)
	require.GreaterOrEqual(t, float64(healthyTicks), 0.95*float64(controlTicks))
}

// requireNeverHealthy checks the pages when the scenario judged them, and the status, which can be a step behind.
func requireNeverHealthy(t *testing.T, ticks []recording.Tick, cases []*replayCheck, remove func(*state.InstanceStatus)) {
	const lastTicks = 3 * time.Second
	verdicts := map[string]state.Verdict{}
	replayCases(t, ticks, cases, remove, func(r *replayedAgent, c *replayCheck, in *state.InstanceStatus) {
		left := c.To.Sub(r.Snapshot().Time)
		if left < lastTicks && left >= 0 {
			verdicts[c.Case+", page"] = pageVerdict(r, c, false)
			verdicts[c.Case+", period"] = pageVerdict(r, c, true)
		}
		if key := c.Case + ", status"; left >= 0 || verdicts[key].Value == state.VerdictHealthy {
			verdicts[key] = statusVerdict(in)
		}
	})
	require.Len(t, verdicts, 3*len(cases))
	for name, v := range verdicts {
		assert.NotEqual(t, state.VerdictHealthy, v.Value, "%s: %+v", name, v)
		assert.True(t, v.Value != state.VerdictUnknown || v.Next != "", "%s does not say what to do: %+v", name, v)
	}
}

// requireUnknownAfterLoss ends the measurements when each incident starts. Those until then show a healthy server.
func requireUnknownAfterLoss(t *testing.T, ticks []recording.Tick, cases []*replayCheck) {
	histories := map[*replayCheck]trendbook.History{}
	replayCases(t, ticks, cases, func(*state.InstanceStatus) {}, func(r *replayedAgent, c *replayCheck, in *state.InstanceStatus) {
		if _, saved := histories[c]; !saved {
			h, err := r.trends.History(in.ID)
			require.NoError(t, err)
			histories[c] = h
		}
	})
	require.Len(t, histories, len(cases))
	for c, h := range histories {
		for _, past := range []bool{false, true} {
			page := explain.Explain(h, explain.Options{Now: c.To, Past: past})
			assert.NotEqual(t, state.VerdictHealthy, page.Result().Value, c.Case)
		}
	}
}

// silentPool is the control whose clients stop, but keep their connections. That is also all that a server sees of a
// partition between it and those clients, so its verdict must not be healthy.
const silentPool = "healthy-pause-with-checks"

func countHealthyTicks(t *testing.T, ticks []recording.Tick, controls []*replayCheck) (healthy, total int) {
	unknown := map[string]int{}
	replayCases(t, ticks, controls, func(*state.InstanceStatus) {}, func(r *replayedAgent, c *replayCheck, in *state.InstanceStatus) {
		if r.Snapshot().Time.After(c.To) {
			return
		}

		v := statusVerdict(in)
		require.NotEqual(t, state.VerdictProblem, v.Value, "%s: %s", c.Case, v.Reason)
		if c.Case == silentPool {
			if r.Snapshot().Time.Sub(c.From) > 2*trend.Step {
				require.Equal(t, "fewer-calls", v.Basis)
			}
			return
		}

		total++
		if v.Value == state.VerdictHealthy {
			healthy++
		} else {
			unknown[c.Case+": "+v.Basis]++
		}
	})
	t.Log("unknown ticks:", unknown)
	return healthy, total
}
