package report

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// of is the report on one target that behaved as change says from noon on, for the
// 60 s of the fault and so many steps more.
func of(more int, change func(*measure.Step), edit ...func(*v1alpha1.ChaosExperiment)) *Report {
	e := experiment()
	e.Status.Targets = e.Status.Targets[:1]
	for _, f := range edit {
		f(e)
	}

	return New(e, noon.Add(2*time.Minute), nil, func(*v1alpha1.ChaosTargetStatus) Memory {
		m := Memory{Begin: noon.Add(-time.Hour)}
		for i := -12; i < 12; i++ {
			s := measure.Step{
				Seconds: 10,
				Figures: measure.Figures{
					measure.Rate:           100,
					measure.P50:            0.001,
					measure.P99:            0.01,
					measure.Errors:         0,
					measure.Lag:            0,
					measure.Connections:    20,
					measure.Waiting + "io": 0.1,
					measure.RoundTrip:      0.001,
				},
			}
			if i >= 0 && i < 6+more {
				change(&s)
			}
			m.Steps = append(m.Steps, measure.Measured{Start: noon.Add(time.Duration(i) * 10 * time.Second), Step: s})
		}
		return m
	})
}

func titles(r *Report) string {
	var all []string
	for _, f := range r.Targets[0].Findings {
		all = append(all, f.Title)
	}
	return strings.Join(all, "; ")
}

func TestRules(t *testing.T) {
	tests := map[string]struct {
		more    int
		change  func(*measure.Step)
		edit    func(*v1alpha1.ChaosExperiment)
		outcome string
		says    string
	}{
		"nothing felt": {0, func(*measure.Step) {}, nil, "undisturbed", "Clients of this instance were not affected"},
		"no statement": {
			0, func(s *measure.Step) { s.Figures[measure.Rate] = 0; delete(s.Figures, measure.P99) }, nil, "recovered",
			"Clients waited or switched to another instance",
		},
		"errors": {0, func(s *measure.Step) { s.Figures[measure.Errors] = 5 }, nil, "recovered", "Statements failed"},
		"slow for the disk": {0, func(s *measure.Step) {
			s.Figures[measure.P99] = 0.5
			s.Figures[measure.Waiting+"io"] = 0.9
		}, nil, "recovered", "Statement latency increased: waiting for disk I/O"},
		"slow for nothing": {0, func(s *measure.Step) { s.Figures[measure.P99] = 0.5 }, nil, "recovered", "Statement latency increased"},
		"lag":              {0, func(s *measure.Step) { s.Figures[measure.Lag] = 9 }, nil, "recovered", "Replication lag increased"},
		"connections": {
			0, func(s *measure.Step) { s.Figures[measure.Connections] = 90 }, nil, "undisturbed",
			"Clients opened more connections; Clients of this instance were not affected",
		},
		"restart": {0, func(s *measure.Step) { s.Restarts = 1 }, nil, "recovered", "The server restarted"},
		"killed for memory": {
			0, func(s *measure.Step) { s.OOMKills = 1 }, nil, "unknown", "The kernel killed processes because memory ran out",
		},
		"slowly back": {
			3, func(s *measure.Step) { s.Figures[measure.Errors] = 5 }, nil, "recovered", "Statements failed; Recovery was slow",
		},
		"not back": {
			6, func(s *measure.Step) { s.Figures[measure.Errors] = 5 }, nil, "notRecovered",
			"The instance had not recovered when the report was created; Statements failed",
		},
		"no hits": {
			0, func(*measure.Step) {}, func(e *v1alpha1.ChaosExperiment) { e.Status.Targets[0].Hits = 0 }, "unknown",
			"The fault had no hits",
		},
		"no hits, not back": {6, func(s *measure.Step) { s.Figures[measure.Errors] = 5 },
			func(e *v1alpha1.ChaosExperiment) { e.Status.Targets[0].Hits = 0 }, "notRecovered",
			"The instance had not recovered when the report was created; Statements failed; The fault had no hits"},
		"left behind": {0, func(*measure.Step) {}, func(e *v1alpha1.ChaosExperiment) {
			e.Status.Phase = v1alpha1.ExperimentFailed
			e.Status.Targets[0].Residue = []string{"cpu.max is 1 and was 2"}
		}, "failed", "The fault was not fully rolled back; Clients of this instance were not affected"},
	}
	for name, c := range tests {
		t.Run(name, func(t *testing.T) {
			if c.edit == nil {
				c.edit = func(*v1alpha1.ChaosExperiment) {}
			}
			r := of(c.more, c.change, c.edit)
			require.Equal(t, c.outcome, r.Verdict.Outcome, r.Verdict.Text)
			require.Equal(t, c.says, titles(r))
			for _, f := range r.Targets[0].Findings {
				require.NotEmpty(t, f.Evidence, f.Title)
				require.NotEmpty(t, f.Next, f.Title)
			}
		})
	}
}

func TestFaultWithoutHitsIsInconclusive(t *testing.T) {
	e := experiment()
	verdict := func() Verdict {
		return New(e, noon.Add(2*time.Minute), nil, func(*v1alpha1.ChaosTargetStatus) Memory { return slowed(0) }).Verdict
	}
	require.Equal(t, "recovered", verdict().Outcome)
	e.Status.Targets[1].Hits = 0
	require.Equal(t, "unknown", verdict().Outcome)
	require.Contains(t, verdict().Text, "The fault had no hits on 1 of 2 targets, so this run is inconclusive for them.")
	e.Status.Targets[0].Hits = 0
	require.Equal(t,
		Verdict{Outcome: "unknown", Text: "The fault had no hits, so this run is inconclusive.", Server: Affected, Clients: ImpactUnknown},
		withoutBasis(verdict()))
	e.Status.Targets[0].Reason = "agent restarted"
	e.Status.Targets[1].Reason = "agent restarted"
	require.Equal(t, "recovered", verdict().Outcome, "nobody knows what it met")
}

func TestFaultEndedByARestartIsNotTolerated(t *testing.T) {
	r := of(0, func(s *measure.Step) { s.Figures[measure.Rate] = 0 }, func(e *v1alpha1.ChaosExperiment) {
		e.Status.Targets[0].Reason = "container ended"
	})
	require.Equal(t, "recovered", r.Verdict.Outcome)
	require.Contains(t, r.Verdict.Text,
		"The fault ended when the container of orders-1 exited, so later measurements were taken without the fault.")
	require.Contains(t, titles(r), "The server restarted")
	require.Contains(t, r.Targets[0].Findings[0].Evidence[0], "taken without the fault")
	require.Contains(t, r.Targets[0].Findings[0].Next, "onContainerRestart: Resume")
}

func TestRecoveryIsTheEndOfTheLastStepThatWasNotNormal(t *testing.T) {
	slow := func(s *measure.Step) { s.Figures[measure.P99] = 1 }
	require.Equal(t, Recovery{Recovered, 0}, of(0, slow).Targets[0].Recovery)
	require.Equal(t, Recovery{Recovered, 30}, of(3, slow).Targets[0].Recovery)
	require.Equal(t, Recovery{NotYet, 60}, of(6, slow).Targets[0].Recovery)
	require.EqualValues(t, 30, *of(3, slow).Verdict.Recovery)
	aborted := of(3, slow, func(e *v1alpha1.ChaosExperiment) { e.Status.Phase = v1alpha1.ExperimentAborted })
	require.Contains(t, aborted.Verdict.Text, "Stopped early on request. The databases were affected")
}

func TestAnInstanceThatWasAwayWasNotUndisturbed(t *testing.T) {
	for _, measured := range []bool{true, false} {
		all := slowed(0)
		after := all.Steps[18:] // its pod was killed at noon, and a minute later there was another
		after[0].Restarts = 1
		m := Memory{Begin: all.Begin, Steps: append(all.Steps[:12:12], after...)}
		for _, s := range m.Steps {
			if !measured {
				delete(s.Figures, measure.Rate)
			}
		}

		r := New(experiment(), noon.Add(2*time.Minute), nil, func(*v1alpha1.ChaosTargetStatus) Memory { return m })
		require.Equal(t, "recovered", r.Verdict.Outcome)
		require.Equal(t, Recovery{Recovered, 3}, r.Targets[0].Recovery, "when its first step began")
		require.Contains(t, titles(r), "The server restarted")
		if measured {
			require.Contains(t, titles(r), "Clients waited or switched to another instance")
			require.Less(t, r.Targets[0].During[measure.Rate], r.Targets[0].Before[measure.Rate]/5)
		}
		require.Len(t, r.Targets[0].Steps, 19)
	}
}

func TestAFailoverThatWorkedIsARecovery(t *testing.T) {
	e := experiment()
	e.Status.Targets = e.Status.Targets[:1]
	e.Status.Targets[0].Role = "primary"
	// It answers nothing from the fault on, and a twentieth, of a slower kind, once it is a replica.
	frozen := func(roles ...any) Memory {
		m := went(100, 0, 60, 0, roles...)
		for i := range m.Steps {
			f := m.Steps[i].Figures
			f[measure.P99] = 0.01
			f[measure.Errors] = 0
			if !m.Steps[i].Start.Before(noon.Add(time.Minute)) {
				f[measure.Rate] = 5
				f[measure.P99] = 2
			}
		}
		return m
	}
	quiet := frozen()
	failing := frozen(-900, Primary, 8, Silent, 66, Replica)
	for i := range quiet.Steps {
		quiet.Steps[i].Figures[measure.P99] = 0.01
		if i >= 12 {
			failing.Steps[i].Figures[measure.Errors] = 50
		}
	}

	heir := Bystander{Pod: "orders-0", Node: "n0", Cluster: "orders"}
	for name, c := range map[string]struct {
		m      Memory
		others []Bystander
		want   Recovery
	}{
		"it is a replica": {
			frozen(-900, Primary, 8, Silent, 66, Replica), []Bystander{heir}, Recovery{Recovered, 6},
		},
		"it was one before the fault was over": {
			went(100, 0, 0, 0, -900, Primary, 30, Replica), []Bystander{heir}, Recovery{Recovered, 0},
		},
		"it is a replica whose statements fail":  {failing, []Bystander{heir}, Recovery{NotYet, 60}},
		"it is the primary":                      {frozen(-900, Primary, 8, Silent, 66, Primary), []Bystander{heir}, Recovery{NotYet, 60}},
		"it was a replica all along":             {frozen(-900, Replica), []Bystander{heir}, Recovery{NotYet, 60}},
		"it does not answer":                     {frozen(-900, Primary, 8, Silent), []Bystander{heir}, Recovery{NotYet, 60}},
		"nobody tells":                           {quiet, []Bystander{heir}, Recovery{Recovered, 0}},
		"nobody tells, and it is slower as well": {frozen(), []Bystander{heir}, Recovery{NotYet, 60}},
	} {
		t.Run(name, func(t *testing.T) {
			r := New(e, noon.Add(2*time.Minute), nil, func(*v1alpha1.ChaosTargetStatus) Memory { return c.m }, c.others...)
			require.Equal(t, c.want, r.Targets[0].Recovery)
		})
	}
}

func TestRecoveryToleratesLessLoadButNotItsLoss(t *testing.T) {
	e := experiment()
	e.Status.Targets = e.Status.Targets[:1]
	replica := []any{-900, Replica}
	for name, c := range map[string]struct {
		roles []any
		// change is what each of the six steps after the fault was like.
		change  func(step int, f measure.Figures)
		outcome string
		says    string
	}{
		"they ask for less": {
			nil, func(_ int, f measure.Figures) { f[measure.Rate] = 40 }, "recovered",
			"The statement rate after the fault was 40 % of the baseline",
		},
		"health checks are left": {nil, func(_ int, f measure.Figures) {
			f[measure.Rate] = 0.2
			f[measure.P99] = 0.05
		}, "notRecovered", "0.2 %"},
		"all went away": {nil, func(_ int, f measure.Figures) {
			f[measure.Rate] = 0
			f[measure.Connections] = 0
		}, "notRecovered", "was 0 % of the baseline"},
		"they wait for each answer": {nil, func(_ int, f measure.Figures) {
			f[measure.Rate] = 1
			f[measure.P99] = 10
		}, "notRecovered", "had not recovered"},
		"none gets an answer": {
			nil, func(_ int, f measure.Figures) { f[measure.Rate] = 0; delete(f, measure.P99) }, "notRecovered", "had not recovered",
		},
		"none asks, and a probe answers": {
			replica, func(_ int, f measure.Figures) { f[measure.Rate] = 0; delete(f, measure.P99) }, "notRecovered",
			"was 0 % of the baseline",
		},
		"no probe is answered": {
			[]any{-900, Replica, 8, Silent}, func(int, measure.Figures) {}, "notRecovered", "had not recovered",
		},
		"a probe was not answered once": {
			[]any{-900, Replica, 8, Silent, 70, Replica, 130, Silent}, func(int, measure.Figures) {}, "recovered", "",
		},
		"they ask for more, and as often": {nil, func(_ int, f measure.Figures) {
			f[measure.Rate] = 400
			f[measure.Errors] = 4
		}, "recovered", ""},
		"more of it fails": {nil, func(_ int, f measure.Figures) { f[measure.Errors] = 4 }, "notRecovered", "had not recovered"},
		"ten slow seconds in the end": {nil, func(step int, f measure.Figures) {
			if step == 5 {
				f[measure.P99] = 1
			}
		}, "recovered", ""},
		"twenty slow seconds in the end": {nil, func(step int, f measure.Figures) {
			if step >= 4 {
				f[measure.P99] = 1
			}
		}, "notRecovered", "had not recovered"},
	} {
		t.Run(name, func(t *testing.T) {
			m := went(100, 0, 60, 0, c.roles...)
			for i := range m.Steps {
				f := m.Steps[i].Figures
				f[measure.P99] = 0.01
				f[measure.Errors] = 1
				f[measure.Connections] = 20
				if i >= 18 {
					c.change(i-18, f)
				}
			}

			r := New(e, noon.Add(2*time.Minute), nil, func(*v1alpha1.ChaosTargetStatus) Memory { return m })
			require.Equal(t, c.outcome, r.Verdict.Outcome, r.Verdict.Text)
			require.Contains(t, titles(r), c.says)
		})
	}
}

func TestAnInstanceHasAWholeMinuteToBeBack(t *testing.T) {
	e := experiment()
	e.Status.Targets = e.Status.Targets[:1]
	for _, long := range []float64{10, 10.9} { // an agent's steps are as long
		for offset := 0.0; offset < long; offset++ {
			for back, outcome := range map[float64]string{5: "recovered", 60: "recovered", 85: "notRecovered"} {
				m := Memory{Begin: noon.Add(-time.Hour)}
				// What is complete when the report is made, a minute of fault and some after noon.
				for at := offset - 120; at+long <= 60+Watched.Seconds(); at += long {
					f := measure.Figures{measure.Rate: 100, measure.P99: 0.01, measure.Errors: 0}
					if at+long > 0 && at < 60+back {
						f[measure.Errors] = 50
					}
					m.Steps = append(m.Steps, measure.Measured{
						Start: noon.Add(time.Duration(at * float64(time.Second))),
						Step:  measure.Step{Seconds: long, Figures: f},
					})
				}

				r := New(e, noon.Add(time.Minute+Watched), nil, func(*v1alpha1.ChaosTargetStatus) Memory { return m })
				require.Equal(t, outcome, r.Verdict.Outcome, "back after %v s, steps of %v s that begin at %v", back, long, offset)
			}
		}
	}
}

func TestPromotedReplicaIsNotComparedWithItsBaseline(t *testing.T) {
	e := experiment()
	e.Status.Targets = e.Status.Targets[:1]
	for state, roles := range map[RecoveryState][]any{Undisturbed: {-900, Replica, 30, Primary}, NotYet: {-900, Replica}} {
		m := went(10, 30, 120, 100, roles...)
		for i := range m.Steps {
			f := m.Steps[i].Figures

			f[measure.P99] = 0.01
			if f[measure.Rate] == 100 {
				f[measure.P99] = 0.05 // it has writes now
			}
		}
		r := New(e, noon, nil, func(*v1alpha1.ChaosTargetStatus) Memory { return m })
		require.Equal(t, state, r.Targets[0].Recovery.State, r.Verdict.Text)
	}
}

func TestAClusterWithoutAPrimaryHasNotRecovered(t *testing.T) {
	e := experiment()
	e.Status.Targets = e.Status.Targets[:1]
	for outcome, roles := range map[string][]any{
		"notRecovered": {-900, Primary, 8, Silent}, "recovered": {-900, Primary, 8, Silent, 70, Primary}, "unknown": {-900, Replica},
	} {
		fault := 0.0
		if outcome == "unknown" { // the primary has no statement measurements
			fault = 100
		}
		primary := Bystander{Pod: "orders-0", Cluster: "orders", Memory: Memory{Roles: turns(roles...)}}
		r := New(e, noon, nil, func(*v1alpha1.ChaosTargetStatus) Memory { return went(100, 0, 60, fault, -900, Replica) }, primary)
		require.Equal(t, outcome, r.Verdict.Outcome, r.Verdict.Text)
	}
}

func TestAnInstanceThatNeverCameBackDidNotRecover(t *testing.T) {
	gone := slowed(0)
	gone.Steps = gone.Steps[:12:12]
	for i := range gone.Steps {
		gone.Steps[i].Figures = measure.Figures{measure.CPU: 1} // that it is gone is seen without statements
	}

	e := experiment()
	e.Status.Targets = e.Status.Targets[:1]
	e.Status.Targets[0].Replacement = "u-9"
	e.Status.Targets[0].Reason = "container ended"
	report := func(m Memory, others ...Bystander) *Report {
		return New(e, noon.Add(2*time.Minute), nil, func(*v1alpha1.ChaosTargetStatus) Memory { return m }, others...)
	}
	for _, lasted := range []time.Duration{0, time.Minute} {
		e.Status.EndedAt = micro(noon.Add(lasted))
		r := report(gone)
		require.Equal(t, "notRecovered", r.Verdict.Outcome, "a fault of %v", lasted)
		require.Equal(t, Recovery{NotYet, Watched.Seconds()}, r.Targets[0].Recovery)
		require.Contains(t, strings.Join(r.Targets[0].Findings[0].Evidence, "; "), "the agent found no server process in the last")
		require.NotContains(t, titles(r), "restarted")
	}

	for name, o := range map[string]Bystander{
		"its name":     {Pod: "orders-1", Node: "n7"},
		"another name": {Pod: "orders-x7k", Node: "n7", UID: "u-9"},
	} {
		require.Equal(t, Unknown, report(gone, o).Targets[0].Recovery.State, "a pod of %s is elsewhere", name)
		o.Node = ""
		require.Equal(t, NotYet, report(gone, o).Targets[0].Recovery.State, "a pod of %s is nowhere yet", name)
	}
	require.Equal(t, Recovered, report(slowed(0)).Targets[0].Recovery.State, "a step that is not over yet is no absence")
}

func TestMissingHistoryIsReported(t *testing.T) {
	all := slowed(0)
	remember := func(m Memory) *Report {
		return New(experiment(), noon.Add(2*time.Minute), nil, func(*v1alpha1.ChaosTargetStatus) Memory { return m })
	}
	// Started in the middle of the fault.
	late := remember(Memory{Begin: noon.Add(30 * time.Second), Steps: all.Steps[15:]})
	require.Contains(t, late.Missing[0], "Measurements of orders-1 before 12:00:30")
	require.Equal(t, Unknown, late.Targets[0].Recovery.State)
	require.Empty(t, late.Targets[0].Before)
	require.NotEmpty(t, late.Targets[0].During)
	require.Contains(t, remember(Memory{Begin: all.Begin}).Missing[0], "has no history for this period")
}

func TestAFaultThatNeverBeganHasAReport(t *testing.T) {
	e := experiment()
	e.Status.Phase = v1alpha1.ExperimentFailed
	e.Status.StartedAt = nil
	for i := range e.Status.Targets {
		e.Status.Targets[i].StartedAt = nil
		e.Status.Targets[i].State = v1alpha1.ChaosFailed
	}

	e.Status.Conditions = []metav1.Condition{{Type: v1alpha1.FaultActive, Reason: "StartFailed", Message: "pod \"orders-1\": no"}}
	r := New(e, noon, nil, func(*v1alpha1.ChaosTargetStatus) Memory { panic("nobody is asked") })
	require.Equal(t, "failed", r.Verdict.Outcome)
	require.Contains(t, r.Verdict.Text, "orders-1")
	require.NoError(t, Pages.Experiment(r, &strings.Builder{}))
	require.Equal(t, []string{"started", "never"}, Table(r)[1])
}

func TestUnconfirmedEndIsTheFailureReason(t *testing.T) {
	for _, reason := range []string{"AgentRestarted", "AgentSilent"} {
		e := experiment()
		e.Status.Phase = v1alpha1.ExperimentFailed
		e.Status.Conditions = []metav1.Condition{
			{Type: v1alpha1.FaultActive, Reason: "Ended", Message: "it is over"},
			{Type: v1alpha1.RecoveryVerified, Reason: reason, Message: "nobody has seen how it ended"},
		}
		r := New(e, noon, nil, func(*v1alpha1.ChaosTargetStatus) Memory { return Memory{} })
		require.Equal(t, "failed", r.Verdict.Outcome)
		require.Contains(t, r.Verdict.Text, "nobody has seen how it ended", reason)
	}
}

func TestWindow(t *testing.T) {
	for lasted, want := range map[time.Duration][2]time.Duration{
		0:                {2 * time.Minute, Watched}, // a signal
		10 * time.Second: {2 * time.Minute, Watched},
		5 * time.Minute:  {5 * time.Minute, Watched},
		5 * time.Hour:    {10 * time.Minute, Watched},
	} {
		e := experiment()
		e.Status.EndedAt = micro(noon.Add(lasted))
		from, to, after := Window(e)
		require.Equal(t, want, [2]time.Duration{noon.Sub(from), after}, lasted)
		require.Equal(t, noon.Add(lasted+after), to)
	}
}

func TestTableSetsRunsSideBySide(t *testing.T) {
	slow := of(3, func(s *measure.Step) {
		s.Figures[measure.P99] = 0.1
		s.Figures[measure.Rate] = 25
	})
	var text []string
	for _, line := range Table(slow, of(0, func(*measure.Step) {})) {
		text = append(text, strings.Join(line, " | "))
	}

	require.Contains(t, text, "p99 latency | 10 ms → 100 ms (×10) | 10 ms → 10 ms (×1)")
	require.Contains(t, text, "statements per second | 100 → 25 (×0.25) | 100 → 100 (×1)")
	require.Contains(t, text, "recovery | within 30 s after the fault ended | not needed, the server was not affected")
	require.Contains(t, text, "errors per second | 0 → 0 | 0 → 0")
	text = nil
	for _, line := range Table(sample(), slow) {
		text = append(text, strings.Join(line, " | "))
	}

	require.Contains(t, text, "recovery time (RTO) | at most 22 s | 0 s")
	require.Contains(t, text, "data-loss window (RPO) | about 200 ms | unknown")
}
