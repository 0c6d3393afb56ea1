package evidence

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

var noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

type step = period.Step

// extend adds steps of a server with a login and 100 calls a second.
func extend(h *trendbook.History, length time.Duration, edit func(*step)) (end time.Time) {
	end = noon
	if n := len(h.Points); n > 0 {
		end = h.Points[n-1].End()
	}

	for range length / trend.Step {
		s := step{Start: end, Length: trend.Step, Statements: true, P50: time.Millisecond}
		s.Total.Calls = 1000
		s.Total.Busy = time.Second
		s.Activity.Segments = 1000
		s.Connections = 9
		s.Replication.Answers = true
		edit(&s)
		h.Points = append(h.Points, s)
		end = s.End()
	}
	return end
}

func calm(*step) {}

func silence(s *step) {
	s.Total = trend.Counts{}
	s.Activity = trend.Activity{}
	s.P50 = 0
}

func left(s *step) {
	silence(s)
	s.Connections = 1
}

func unread(s *step) { s.Unread.Encrypted = s.Total.Calls }

func stuck(s *step) {
	s.InFlight = 1
	s.OldestAtWork = time.Minute
}

func both(a, b func(*step)) func(*step) {
	return func(s *step) {
		a(s)
		b(s)
	}
}

func TestBasis(t *testing.T) {
	noLogin := func(s *step) { s.Replication.Answers = false }
	fifthFewer := func(s *step) { s.Total.Calls = 800 }
	for name, c := range map[string]struct {
		lasts time.Duration
		edit  func(*step)
		want  string
	}{
		"steady load":            {trend.Step, calm, "served"},
		"without a login":        {trend.Step, noLogin, "served"},
		"no statement probe":     {trend.Step, func(s *step) { s.Statements = false }, "no-statements"},
		"a tenth fails":          {time.Hour, func(s *step) { s.Total.Errors = 100 }, "failures"},
		"a tenth times out":      {trend.Step, func(s *step) { s.Total.Abandoned = 100 }, "failures"},
		"logins fail":            {trend.Step, func(s *step) { s.Activity.FailedLogins = 120 }, "failures"},
		"a few errors":           {trend.Step, func(s *step) { s.Total.Errors = 5 }, "served"},
		"a tenth is missing":     {trend.Step, func(s *step) { s.Total.Calls = 900 }, "fewer-calls"},
		"less work for a while":  {4 * time.Minute, fifthFewer, "fewer-calls"},
		"less work is usual":     {6 * time.Minute, fifthFewer, "served"},
		"a long partition":       {50 * time.Minute, silence, "fewer-calls"},
		"idle pools":             {70 * time.Minute, silence, "idle"},
		"clients have left":      {trend.Step, left, "clients-left"},
		"clients stay away":      {50 * time.Minute, left, "clients-left"},
		"clients try to return":  {trend.Step, both(left, func(s *step) { s.Activity.Segments = 40 }), "fewer-calls"},
		"a pause without login":  {30 * time.Second, both(left, noLogin), "clients-left"},
		"idle without a login":   {2 * time.Minute, both(left, noLogin), "no-traffic"},
		"only a stuck statement": {trend.Step, both(left, stuck), "unfinished"},
		"stuck beside the probe": {trend.Step, both(both(left, stuck), func(s *step) { s.Total.Calls = 4 }), "unfinished"},
		"a leader election": {
			trend.Step, both(both(left, stuck), func(s *step) { s.Sessions.Advisory = []string{"a"} }), "clients-left",
		},
		"unread TLS":             {trend.Step, unread, "unread"},
		"the server counts none": {trend.Step, both(unread, func(s *step) { s.Reported.Known = true }), "served"},
		"the server counts some": {
			trend.Step, both(unread, func(s *step) { s.Reported = trend.ReportedErrors{Known: true, Count: 99} }), "failures",
		},
		"unseen bytes": {trend.Step, func(s *step) {
			s.SeenBytes = 8e5
			s.SocketBytes = 1e6
		}, "unseen"},
		"packet loss":         {trend.Step, func(s *step) { s.Activity.Retransmissions = 100 }, "network"},
		"delay":               {trend.Step, func(s *step) { s.Activity.RoundTrip = time.Second }, "network"},
		"slow statements":     {trend.Step, func(s *step) { s.P50 = time.Second }, "slower"},
		"an unprobed replica": {trend.Step, func(s *step) { s.Replication.SeemsReplica = true }, "no-replication"},
		"duplicate keys": {trend.Step, func(s *step) {
			s.Total.Errors = 300
			s.Codes = []trend.Code{{Code: "1062", Count: 300}}
		}, "served"},
	} {
		t.Run(name, func(t *testing.T) {
			h := &trendbook.History{Engine: string(state.MySQL)}
			extend(h, 5*time.Minute, calm)
			v := Present(h, extend(h, c.lasts, c.edit))
			require.Equal(t, c.want, v.Basis)
			mayRestart := c.want == "clients-left" && c.lasts < 30*time.Second
			require.Equal(t, c.want == "served" || c.want == "idle" || mayRestart, v.Value == state.VerdictHealthy)
			require.Equal(t, v.Value == state.VerdictUnknown, v.Next != "")
			require.NotRegexp(t, `\d`, v.Reason+v.Next, "figures would change the policy's status in every step")
		})
	}
}

func TestFailuresOfAQuietServer(t *testing.T) {
	calls := func(all, failed uint64) func(*step) {
		return func(s *step) {
			s.Total.Calls = all
			s.Total.Errors = failed
		}
	}
	refused := func(n uint64, client string) func(*step) {
		return func(s *step) {
			s.Activity.FailedLogins = n
			s.Activity.Connections.Known = true
			if client != "" {
				s.Activity.Connections.Refused = n
				s.Sessions.Ended = []state.ClientOutcome{{Client: client, Outcome: state.Outcome{Result: state.ResultRefused}, Count: n}}
			}
		}
	}
	for name, c := range map[string]struct {
		edit func(*step)
		want string
	}{
		"each of few calls fails":       {calls(2, 2), "failures"},
		"a tenth of two calls a second": {calls(20, 2), "failures"},
		"a few of many":                 {calls(50, 1), "served"},
		"checks on the Unix socket":     {refused(4, ""), "idle"},
		"checks on loopback":            {refused(4, "::1"), "idle"},
		"clients behind a sidecar":      {refused(40, "127.0.0.6"), "failures"},
		"a remote client":               {refused(1, "10.0.0.7"), "failures"},
	} {
		h := &trendbook.History{Engine: string(state.MySQL)}
		require.Equal(t, c.want, Present(h, extend(h, 2*time.Minute, both(left, c.edit))).Basis, name)
	}

	h := &trendbook.History{Engine: string(state.MySQL)}
	extend(h, 2*time.Minute, left)
	extend(h, trend.Step, both(left, calls(1, 1)))
	require.Equal(t, "failures", Present(h, extend(h, 2*trend.Step, left)).Basis, "the only call has failed")
	require.Equal(t, "idle", Present(h, extend(h, trend.Step, left)).Basis)
	require.Equal(t, "served", Present(h, extend(h, trend.Step, both(left, calls(5, 1)))).Basis, "a typing error")
}

func TestClientsMayBeRefusedWithHostNetworking(t *testing.T) {
	h := &trendbook.History{}
	extend(h, 5*time.Minute, func(s *step) { s.Activity.Segments = 0 })
	require.Equal(t, "fewer-calls", Present(h, extend(h, time.Minute, left)).Basis)
}

func TestMongoDBMembersCompressTheirMessages(t *testing.T) {
	basis := func(edit func(*step)) string {
		h := &trendbook.History{Engine: string(state.MongoDB)}
		compressed := func(s *step) { s.Unread.Compressed = s.Total.Calls / 2 }
		return Present(h, extend(h, 2*time.Minute, both(compressed, edit))).Basis
	}
	reports := func(errors uint64) func(*step) {
		return func(s *step) { s.Reported = trend.ReportedErrors{Known: true, Count: errors} }
	}
	require.Equal(t, "unread", basis(calm))
	require.Equal(t, "served", basis(reports(0)))
	require.Equal(t, "failures", basis(reports(100)))
	require.Equal(t, "unread", basis(both(reports(0), func(s *step) { s.Unread.Encrypted = 500 })), "write errors are missing")
}

func TestEvidenceMustBeLongEnoughAndCurrent(t *testing.T) {
	h := &trendbook.History{}
	require.Equal(t, NoData, Present(h, noon))
	require.Equal(t, tooEarly, Present(h, extend(h, 50*time.Second, calm)))
	end := extend(h, trend.Step, calm)
	require.Equal(t, state.VerdictHealthy, Present(h, end).Value)
	require.Equal(t, NoData, Present(h, end.Add(time.Minute)))
}

func TestAPeriodKeepsItsLastingDoubts(t *testing.T) {
	for lasts, want := range map[time.Duration]string{20 * time.Second: "served", 30 * time.Second: "fewer-calls"} {
		h := &trendbook.History{}
		from := extend(h, 2*time.Minute, calm)
		extend(h, lasts, silence)
		to := extend(h, time.Minute, calm)
		require.Equal(t, want, Period(h, from, to).Basis)
		require.Equal(t, "served", Present(h, to).Basis)
		require.NotEqual(t, state.VerdictHealthy, Period(h, from, to.Add(time.Minute)).Value)
	}
}

func TestAPeriodInWhichClientsStayedAwayIsUnknown(t *testing.T) {
	for lasts, want := range map[time.Duration]string{20 * time.Second: state.VerdictHealthy, 30 * time.Second: state.VerdictUnknown} {
		h := &trendbook.History{}
		from := extend(h, 2*time.Minute, calm)
		extend(h, lasts, left)
		to := extend(h, time.Minute, calm)
		require.Equal(t, want, Period(h, from, to).Value)
		require.Equal(t, BasisServed, Present(h, to).Basis)
	}
}

func TestRandomArrivalsAreHealthyAllDay(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, perStep := range []float64{5, 100, 1e4} {
		h := &trendbook.History{}
		extend(h, 24*time.Hour, func(s *step) {
			mean := perStep * (1 + 0.8*math.Sin(2*math.Pi*s.Start.Sub(noon).Hours()/24))
			s.Total.Calls = uint64(max(0, mean+random.NormFloat64()*(math.Sqrt(mean)+0.05*mean)))
			s.Total.Busy = time.Duration(s.Total.Calls) * time.Millisecond
		})
		var l Log
		var healthy float64
		for i := range h.Points {
			l.Add(state.MySQL, &h.Points[i])
			if l.At(l.End()).Value == state.VerdictHealthy {
				healthy++
			}
		}
		require.Greater(t, healthy/float64(len(h.Points)), 0.95, "%v calls in a step", perStep)
	}
}

func TestADropShowsSoonAfterTheLoadHasStarted(t *testing.T) {
	h := &trendbook.History{}
	var end time.Time
	for _, calls := range []uint64{0, 0, 600, 1000, 1000, 1000, 1000, 940, 850, 850} {
		end = extend(h, trend.Step, func(s *step) { s.Total.Calls = calls })
	}
	require.Equal(t, "fewer-calls", Present(h, end).Basis)
}
