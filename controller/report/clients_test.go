package report

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func busyFigures() measure.Figures {
	return measure.Figures{
		measure.Rate:            8,
		measure.P99:             0.01,
		measure.Errors:          0,
		measure.Connections:     8,
		measure.RemoteClients:   8,
		measure.RoundTrip:       0.015,
		measure.Retransmissions: 0,
		measure.Resets:          0,
		measure.FailedConnects:  0,
	}
}

func unusedFigures() measure.Figures {
	return measure.Figures{
		measure.Rate:            0,
		measure.Errors:          0,
		measure.Connections:     0,
		measure.RemoteClients:   0,
		measure.Retransmissions: 0,
		measure.Resets:          0,
		measure.FailedConnects:  0,
	}
}

// history has the normal figures, overlaid with changed in the steps that start between from and to seconds after noon.
func history(normal, changed measure.Figures, from, to int) Memory {
	m := Memory{Begin: noon.Add(-time.Hour)}
	for at := -123; at < 100; at += 10 {
		f := maps.Clone(normal)
		if at >= from && at < to {
			maps.Copy(f, changed)
		}
		m.Steps = append(m.Steps,
			measure.Measured{Start: noon.Add(time.Duration(at) * time.Second), Step: measure.Step{Seconds: 10, Figures: f}})
	}
	return m
}

func steady(f measure.Figures) Memory { return history(f, nil, 0, 0) }

// shortFault returns the report of a fault that lasted 20 seconds on one target.
func shortFault(fault string, target Memory, beside []Other, others ...Memory) *Report {
	e := experiment()
	e.Status.Fault = fault
	e.Status.Targets = e.Status.Targets[:1]
	e.Status.EndedAt = micro(noon.Add(20 * time.Second))
	var bystanders []Bystander
	for _, m := range others {
		bystanders = append(bystanders, Bystander{Pod: "orders-0", Node: "n0", Cluster: "orders", Memory: m})
	}
	return New(e, noon.Add(2*time.Minute), beside, func(*v1alpha1.ChaosTargetStatus) Memory { return target }, bystanders...)
}

func TestVerdictOfEveryFaultKind(t *testing.T) {
	slowNetwork := measure.Figures{measure.RoundTrip: 0.526}
	lossy := measure.Figures{measure.Retransmissions: 3}
	slow := measure.Figures{measure.P99: 0.5}
	failing := measure.Figures{measure.Errors: 2}
	stalled := measure.Figures{measure.Rate: 0}
	groups := []struct {
		kinds string
		// harm is how suffering clients show, and quiet is the impact if no figure changes.
		harm  measure.Figures
		quiet Impact
	}{
		{"net-delay net-duplicate", slowNetwork, Unaffected},
		{"net-reorder net-bandwidth net-impair", slowNetwork, ImpactUnknown},
		{"net-loss net-corrupt", lossy, ImpactUnknown},
		{
			"net-refuse connection-flood port-occupied descriptor-exhaustion thread-limit", measure.Figures{measure.FailedConnects: 2},
			ImpactUnknown,
		},
		{"net-reset process-kill", measure.Figures{measure.Resets: 1}, ImpactUnknown},
		{"statement-delay statement-error", nil, Affected},
		{"cpu-burn cpu-throttle memory-load memory-pressure disk-delay disk-throttle query-burst", slow, Unaffected},
		{"disk-fill disk-full disk-read-only", failing, Unaffected},
		{"dns-delay scheduling-delay table-lock custom-command", slow, ImpactUnknown},
		{"dns-error dns-wrong io-error disk-corruption file-missing file-denied file-locked clock-skew", failing, ImpactUnknown},
		{"net-partition node-isolate freeze process-hang io-hang start-denied", stalled, ImpactUnknown},
		{"container-kill pod-kill service-stop node-restart node-power-off", stalled, ImpactUnknown},
	}
	outcomeOf := map[Impact]string{Affected: "recovered", Unaffected: "undisturbed", ImpactUnknown: "unknown"}
	index := map[string]int{}
	for i, g := range groups {
		for kind := range strings.FieldsSeq(g.kinds) {
			index[kind] = i
		}
	}
	require.Len(t, index, len(chaos.Kinds()))
	for _, kind := range chaos.Kinds() {
		t.Run(kind.Name, func(t *testing.T) {
			require.Contains(t, index, kind.Name)
			g := groups[index[kind.Name]]
			fault := kind.Name + " delay=500ms"

			v := shortFault(fault, history(busyFigures(), g.harm, -3, 20), nil).Verdict
			require.Equal(t, Affected, v.Clients, v.Text)
			require.Equal(t, "recovered", v.Outcome, v.Text)

			v = shortFault(fault, steady(busyFigures()), nil).Verdict
			require.Equal(t, g.quiet, v.Clients, v.Text)
			require.Equal(t, outcomeOf[g.quiet], v.Outcome, v.Text)
			require.Equal(t, kind.Name != "freeze", v.Server == Unaffected, "a frozen server is never unaffected")

			v = shortFault(fault, steady(measure.Figures{measure.CPU: 1}), nil).Verdict
			require.Equal(t, "unknown", v.Outcome, v.Text)
			require.NotEqual(t, Unaffected, v.Clients, v.Text)
		})
	}
}

func TestAnExperimentOnIdleDatabasesIsInconclusive(t *testing.T) {
	idle := steady(unusedFigures())
	r := shortFault("net-delay delay=300ms", idle, nil, idle)
	require.Equal(t, Verdict{
		Outcome: "unknown", Server: ImpactUnknown, Clients: ImpactUnknown,
		Text: "The databases were idle, so this run is inconclusive. Repeat it while clients send queries. " +
			"The effect on clients is unknown: no client traffic was observed.",
	}, withoutBasis(r.Verdict))
	require.Empty(t, titles(r))
}

func TestNetworkDelayAffectsClientsButNotTheServer(t *testing.T) {
	r := shortFault("net-delay delay=500ms", history(busyFigures(), measure.Figures{measure.RoundTrip: 0.526}, -3, 20), nil)
	require.Equal(t, "The servers were not affected. The clients recovered within 7 s after the fault ended. "+
		"Clients were affected: client round-trip time on orders-1 rose from 15 ms to 526 ms.", r.Verdict.Text)
	status := r.Status()
	require.Equal(t, v1alpha1.OutcomeRecovered, status.Outcome)
	require.Equal(t, v1alpha1.ImpactUnaffected, status.Server)
	require.Equal(t, v1alpha1.ImpactAffected, status.Clients)
	require.Equal(t, "Clients were affected outside the server", titles(r))
	require.Contains(t, Table(r), []string{"clients", "affected"})
	var page strings.Builder
	require.NoError(t, Pages.Experiment(r, &page))
	require.Contains(t, page.String(), "<dt>Clients</dt><dd>Affected</dd>")
	require.Contains(t, page.String(), `aria-label="client round-trip time: 15 ms before, 526 ms during, 15 ms after"`)
}

func TestClientsAreUnaffectedOnlyWithEvidence(t *testing.T) {
	without := func(figures ...measure.Figure) measure.Figures {
		f := busyFigures()
		for _, name := range figures {
			delete(f, name)
		}
		return f
	}
	const delay = "net-delay delay=500ms"
	busy := steady(busyFigures())
	unused := steady(unusedFigures())
	primary := func(changed measure.Figures, from, to int) []Memory {
		return []Memory{history(busyFigures(), changed, from, to)}
	}
	for name, c := range map[string]struct {
		fault  string
		target Memory
		others []Memory
		want   Impact
		says   string
	}{
		"older agent": {
			delay, steady(without(measure.RoundTrip, measure.RemoteClients, measure.Retransmissions)), nil, ImpactUnknown,
			"was not measured",
		},
		"no baseline": {
			delay, history(without(measure.RoundTrip), measure.Figures{measure.RoundTrip: 0.5}, -3, 20), nil, ImpactUnknown,
			"was not measured",
		},
		"unread replies": {delay, steady(without(measure.Errors)), nil, ImpactUnknown, "could not be read"},
		"delay within noise": {
			"net-delay delay=5ms", history(busyFigures(), measure.Figures{measure.RoundTrip: 0.04}, -60, -40), nil, ImpactUnknown,
			"normal variation",
		},
		"no clients at all": {delay, unused, []Memory{unused}, ImpactUnknown, "no client traffic"},
		"waiting for a CPU": {
			"cpu-burn", history(busyFigures(), measure.Figures{measure.Waiting + "run-queue": 0.5}, 0, 20), nil, ImpactUnknown, "CPU",
		},
		"replication is reset": {
			"net-reset replication", history(busyFigures(), measure.Figures{measure.Resets: 1}, 0, 20), nil, ImpactUnknown, "whose",
		},
		"unused replica": {delay, unused, []Memory{busy}, Unaffected, "orders-1 had no clients"},
		"unused replica lags": {
			delay, history(unusedFigures(), measure.Figures{measure.Lag: 9}, 0, 20), []Memory{busy}, Unaffected, "no clients",
		},
		"replica used earlier": {
			delay, history(unusedFigures(), measure.Figures{measure.Rate: 1}, -110, -90), []Memory{busy}, Unaffected, "no clients",
		},
		"replica used lately": {
			delay, history(unusedFigures(), measure.Figures{measure.Rate: 0.1}, -30, -20), []Memory{busy}, ImpactUnknown, "too few",
		},
		"primary busy earlier": {delay, unused, primary(measure.Figures{measure.Rate: 500}, -120, -40), Unaffected, "no clients"},
		"noisy primary":        {delay, unused, primary(measure.Figures{measure.P99: 0.1}, -3, 20), Unaffected, "no clients"},
		"synchronous replica":  {delay, unused, primary(measure.Figures{measure.P99: 0.51}, -3, 20), Affected, "p99 latency on orders-0"},
		"primary slow briefly": {delay, unused, primary(measure.Figures{measure.P99: 0.51}, 0, 10), ImpactUnknown, "too briefly"},
		"primary not measured": {delay, unused, []Memory{{Missing: "no agent"}}, ImpactUnknown, "orders-0"},
	} {
		t.Run(name, func(t *testing.T) {
			v := shortFault(c.fault, c.target, nil, c.others...).Verdict
			require.Equal(t, c.want, v.Clients, v.Text)
			require.Contains(t, v.Text, c.says)
			require.Equal(t, c.want == Unaffected, v.Outcome == "undisturbed", v.Text)
		})
	}
}

func TestStalledStatementsAreNotUndisturbed(t *testing.T) {
	busy := busyFigures()
	busy[measure.OldestRunning] = 0.01
	stalled := history(busy, measure.Figures{measure.OldestRunning: 17.5}, 0, 20)
	unused := steady(unusedFigures())
	for name, r := range map[string]*Report{
		"primary of a frozen replica": shortFault("freeze", unused, nil, stalled),
		"target":                      shortFault("disk-throttle", stalled, nil),
	} {
		require.Equal(t, Affected, r.Verdict.Clients, name)
		require.NotEqual(t, "undisturbed", r.Verdict.Outcome, name)
		require.Contains(t, r.Verdict.Text, "ran for at least 17 s", name)
	}

	busy[measure.OldestRunning] = 15
	v := shortFault("freeze", unused, nil, history(busy, measure.Figures{measure.OldestRunning: 17.5}, 0, 20)).Verdict
	require.Equal(t, Unaffected, v.Clients, "long statements are normal here: %s", v.Text)

	steps := measure.Steps(&agentpb.HistoryReply{Steps: []*agentpb.HistoryStep{
		{Length: durationpb.New(10 * time.Second), Statements: true, OldestRunning: durationpb.New(8 * time.Second)},
	}})
	require.Equal(t, 8.0, steps[0].Figures[measure.OldestRunning])
}

func TestSlowClientDoesNotHideTheDelayOfAnother(t *testing.T) {
	distant := busyFigures()
	distant[measure.RoundTrip] = 0.1
	for fault, want := range map[string]Impact{
		"net-delay delay=50ms peers=10.0.0.8":    ImpactUnknown,
		"net-delay delay=50ms with pods app=web": ImpactUnknown,
		"net-delay delay=500ms peers=10.0.0.8":   Unaffected,
		"net-delay delay=50ms replication":       Unaffected,
	} {
		require.Equal(t, want, shortFault(fault, steady(distant), nil).Verdict.Clients, fault)
	}
}

func TestHarmFromAnotherExperimentIsNotAttributed(t *testing.T) {
	next := []Other{{Name: "next", From: noon.Add(21 * time.Second), To: noon.Add(41 * time.Second)}}
	r := shortFault("net-delay delay=500ms", steady(unusedFigures()), next,
		history(busyFigures(), measure.Figures{measure.Rate: 1}, 15, 40))
	require.Equal(t, Unaffected, r.Verdict.Clients, r.Verdict.Text)
}

func TestARateThatFellBeforeTheFaultIsNotAttributed(t *testing.T) {
	earlier := []Other{{Name: "earlier", From: noon.Add(-45 * time.Second), To: noon.Add(-35 * time.Second)}}
	verdict := func(fell int) Verdict {
		primary := history(busyFigures(), measure.Figures{measure.Rate: 1}, fell, 100)
		return shortFault("net-delay delay=500ms", steady(unusedFigures()), earlier, primary).Verdict
	}
	v := verdict(-45)
	require.Equal(t, ImpactUnknown, v.Clients, v.Text)
	require.Contains(t, v.Text, "below its baseline before the fault started")
	v = verdict(-3)
	require.Equal(t, Affected, v.Clients, v.Text)
}

func TestRecoveryIsUnknownWhileTheNetworkStaysSlow(t *testing.T) {
	v := shortFault("net-delay delay=500ms", history(busyFigures(), measure.Figures{measure.RoundTrip: 0.5}, 0, 999), nil).Verdict
	require.Equal(t, "unknown", v.Outcome)
	require.Equal(t, Affected, v.Clients)
}

func TestReplicationConnectionsAreNotClients(t *testing.T) {
	peer := func(address string, roundTrip time.Duration, retransmissions int64) *agentpb.Peer {
		return &agentpb.Peer{Address: address, Connections: 2, RoundTrip: durationpb.New(roundTrip), Retransmissions: retransmissions}
	}
	length := durationpb.New(10 * time.Second)
	steps := StepsWithNetwork(&agentpb.HistoryReply{Steps: []*agentpb.HistoryStep{
		{Length: length, PeerTraffic: &agentpb.PeerTraffic{
			Polled: durationpb.New(15 * time.Second), Resets: new(int64(5)), FailedConnects: new(int64(20)),
			Peers: []*agentpb.Peer{
				peer("10.0.0.2", time.Second, 99), peer("10.0.0.7", 2*time.Millisecond, 30), peer("10.0.0.8", time.Millisecond, 0),
				{Address: "10.0.0.9", Connections: 1},
			},
		}},
		{Length: length, PeerTraffic: &agentpb.PeerTraffic{}},
		{Length: length},
	}}, []string{"10.0.0.2"})
	require.Equal(t, measure.Figures{
		measure.RoundTrip:       0.002,
		measure.Retransmissions: 2,
		measure.RemoteClients:   5,
		measure.Resets:          0.5,
		measure.FailedConnects:  2,
	}, steps[0].Figures)
	require.Empty(t, steps[1].Figures, "not polled")
	require.Empty(t, steps[2].Figures, "older agent")
}
