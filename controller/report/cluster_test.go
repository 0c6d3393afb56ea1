package report

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// went is what an agent remembers of an instance that answered so many statements a second, and
// from one second after noon to another others, and was 0.2 s behind.
func went(usual float64, from, to int, other float64, roles ...any) Memory {
	m := Memory{Begin: noon.Add(-time.Hour), Roles: turns(roles...)}
	for at := -120; at < 120; at += 10 {
		f := measure.Figures{measure.Rate: usual}
		if at >= from && at < to {
			f[measure.Rate] = other
		}
		if at < 0 && len(roles) > 1 && roles[1] == Replica {
			f[measure.Lag] = 0.2
		}
		m.Steps = append(m.Steps,
			measure.Measured{Start: noon.Add(time.Duration(at) * time.Second), Step: measure.Step{Seconds: 10, Figures: f}})
	}
	return m
}

// clusterOf is what a report says of a database cluster of whose instances the first was hit for
// a minute.
func clusterOf(all ...Memory) Cluster {
	e := experiment()
	e.Status.Targets = e.Status.Targets[:1]
	e.Status.Targets[0].Pod = "orders-0"
	var others []Bystander
	for i, m := range all[1:] {
		others = append(others, Bystander{Pod: []string{"orders-1", "orders-2"}[i], Cluster: "orders", Memory: m})
	}
	return New(e, noon, nil, func(*v1alpha1.ChaosTargetStatus) Memory { return all[0] }, others...).Clusters[0]
}

func TestHowLongAClusterHadNoPrimary(t *testing.T) {
	replica := went(10, 0, 0, 0, -900, Replica)
	takesOver := went(10, 0, 0, 0, -900, Replica, 24, Primary)
	for name, c := range map[string]struct {
		members  []Memory
		rto, rpo any
		within   float64
		says     []string
	}{
		"a replica takes over": {
			[]Memory{went(100, 10, 120, 0, -900, Primary, 8, Silent), takesOver, replica}, 21.0, 0.2, 10,
			[]string{
				"no primary responded from 12:00:03, for at least 11 s; the primary was orders-0 before and orders-1 afterwards",
				"orders-1 was promoted, and its last known lag was 200 ms",
			},
		},
		"it is the primary again": {
			[]Memory{went(100, 10, 20, 0, -900, Primary, 8, Silent, 30, Primary), replica}, 27.0, 0.0, 10,
			[]string{"the primary was orders-0 before and orders-0 afterwards", "no replica was promoted"},
		},
		"a replica is hit": {
			[]Memory{went(10, 0, 60, 0, -900, Replica, 8, Silent, 70, Replica), went(100, 0, 0, 0, -900, Primary)}, 0.0, 0.0, 0,
			[]string{"orders-1 remained the primary and responded throughout"},
		},
		"a switch-over": {
			[]Memory{went(100, 20, 120, 1, -900, Primary, 22, Replica), takesOver}, 7.0, 0.2, 7,
			[]string{"no responding primary was observed for a period starting at 12:00:17"},
		},
		"clients are cut off from a primary that its agent reaches": {
			[]Memory{went(100, 10, 60, 0, -900, Primary), replica}, 50.0, 0.0, 50,
			[]string{"no responding primary was observed for a period starting at 12:00:10"},
		},
		"clients have nothing to ask any more": {
			[]Memory{went(100, 60, 120, 0, -900, Primary), replica}, 0.0, 0.0, 0, nil,
		},
		"nobody takes over": {
			[]Memory{went(100, 10, 120, 0, -900, Primary, 8, Silent), replica}, nil, nil, 0,
			[]string{
				"still in progress when the report was created; no primary had responded since 12:00:03",
				"the cluster had no primary when the report was created",
			},
		},
		"the agent of its node was lost, too": {
			[]Memory{went(100, 0, 0, 0, 50, Replica), takesOver, replica}, 24.0, 0.2, 24,
			[]string{"no responding primary was observed for a period starting at 12:00:00"},
		},
		"nobody knows who takes over": {
			[]Memory{went(100, 10, 120, 0, -900, Primary, 8, Silent), {Missing: "its agent is gone"}}, nil, nil, 0,
			[]string{"it is unknown whether any primary answered statements after 12:00:03", "it is unknown whether orders-1 was promoted"},
		},
		"nobody knew how far it was behind": {
			[]Memory{
				went(100, 10, 120, 0, -900, Primary, 8, Silent),
				{Begin: noon.Add(-time.Hour), Steps: replica.Steps[23:], Roles: takesOver.Roles},
			}, 21.0, nil, 10,
			[]string{"the replication lag of orders-1 before its promotion is unknown"},
		},
		"no probe, one instance": {
			[]Memory{went(100, 0, 30, 0)}, 30.0, nil, 10,
			[]string{
				"estimated from the statement rate, sampled every 10 s: almost no statements were answered from 12:00:00",
				"set `probe` in the DatabasePolicy",
			},
		},
		"no probe, and replicas that answer": {
			[]Memory{went(100, 0, 30, 0), went(50, 0, 0, 0)}, nil, nil, 0, []string{"set `probe` in the DatabasePolicy"},
		},
		"no probe, and nobody answers": {
			[]Memory{went(100, 0, 30, 0), went(50, 10, 60, 0), went(0, 0, 0, 0)}, 20.0, nil, 10, []string{"answered from 12:00:10"},
		},
		"no probe, and an agent that is gone": {
			[]Memory{went(100, 0, 30, 0), {Missing: "its agent is gone"}}, nil, nil, 0,
			[]string{"there is no data for orders-1: its agent is gone"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			got := clusterOf(c.members...)
			for want, f := range map[any]Found{&c.rto: got.RecoveryTime, &c.rpo: got.DataLoss} {
				if want := *want.(*any); want == nil {
					require.Nil(t, f.Seconds, f.Text)
				} else {
					require.NotNil(t, f.Seconds, f.Text)
					require.InDelta(t, want, *f.Seconds, 1e-9, f.Text)
				}
			}

			require.InDelta(t, c.within, got.RecoveryTime.Resolution, 1e-9, got.RecoveryTime.Text)
			for _, s := range c.says {
				require.Contains(t, got.RecoveryTime.Text+"; "+got.DataLoss.Text, s)
			}
		})
	}
}

func TestAChangeOfRoleIsInTheTimeline(t *testing.T) {
	_, texts := outline(t, pageOf(t, sample()))
	for _, says := range []string{
		"orders-0 stopped responding to the agent", "orders-1 reported the primary role", "orders-0 reported the replica role",
	} {
		require.Contains(t, texts, says)
	}
}

func TestAnOutageInsideASampleIsNoRTOOfZero(t *testing.T) {
	recoveryAfter := func(p99 float64) Found {
		m := Member{Pod: "cache-0"}
		for at := -30.0; at < 60; at += 10 {
			m.steps = append(m.steps, activity{span: span{at, at + 10}, rate: 10, p99: 0.001})
		}
		m.steps[3].p99 = p99

		c := Cluster{Members: []Member{m}}
		return c.withoutAnswers(&Report{To: 60, Lasted: 5})
	}

	require.Equal(t, new(0.0), recoveryAfter(0.1).Seconds)
	require.Nil(t, recoveryAfter(4.8).Seconds)
	require.Contains(t, recoveryAfter(4.8).Text, "statements waited for 4.8")
}
