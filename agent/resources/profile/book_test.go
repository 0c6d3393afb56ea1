package profile

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// monday is one, at 00:00 UTC.
var monday = time.Date(2026, 11, 23, 0, 0, 0, 0, time.UTC)

// server makes snapshots of one instance, whose counters grow as they are told.
type server struct {
	id                    string
	cgroup                uint64
	pid                   int
	cpu                   time.Duration
	bytes, inUse, working int64
	statements            uint64
	fault                 state.Phase
}

func (s *server) status() state.InstanceStatus {
	return state.InstanceStatus{
		Instance:   state.Instance{ID: s.id, MainPID: s.pid, Cgroup: state.Cgroup{ID: s.cgroup}},
		Resources:  state.Resources{CPUUsage: s.cpu, MemoryInUseBytes: s.inUse},
		Statements: &state.Statements{},
		Operations: []state.Operation{{Name: "select", Count: s.statements}, {Name: "auth", Count: 1 << 40}},
		Usage: &state.Usage{
			Group: &state.GroupUsage{WorkingSetBytes: s.working, Disks: []state.DiskUsage{{ReadBytes: s.bytes}, {WriteBytes: s.bytes}}},
		},
	}
}

func (s *server) snapshot(at time.Time) *state.Snapshot {
	snap := &state.Snapshot{Time: at, Instances: []state.InstanceStatus{s.status()}}
	if s.fault != "" {
		snap.Faults = []state.Fault{{Instance: s.id, Phase: s.fault}}
	}
	return snap
}

// live lets minutes pass in which the server uses that much CPU.
func (s *server) live(b *Book, from time.Time, minutes int, millicores float64) time.Time {
	for i := range minutes {
		s.cpu += time.Duration(millicores * float64(time.Minute) / 1000)
		s.bytes += 30 << 20
		s.statements += 600
		b.Add(s.snapshot(from.Add(time.Duration(i+1) * time.Minute)))
	}
	return from.Add(time.Duration(minutes) * time.Minute)
}

func newServer() *server {
	return &server{id: "shop/orders-0/pg", cgroup: 7, pid: 70, inUse: 2 << 30, working: 3 << 30}
}

func TestAMinuteCountsUnderItsHourOfTheWeek(t *testing.T) {
	b := NewBook()
	s := newServer()
	at := monday.Add(9*time.Hour - time.Minute)
	b.Add(s.snapshot(at))
	at = s.live(b, at, 60, 500)
	s.live(b, at, 30, 2000)
	p, err := b.Profile(s.id)
	require.NoError(t, err)
	require.Equal(t, 2, p.Known(CPU))
	nine := p.Resources[CPU][9]
	ten := p.Resources[CPU][10]
	require.InEpsilon(t, 500, nine.P95, 0.046)
	require.InEpsilon(t, 2000, ten.Max, 0.046)
	require.InDelta(t, 60, nine.Minutes, 0.01)
	require.InEpsilon(t, 2<<30, p.Resources[Memory][9].P50, 0.046)
	require.InEpsilon(t, 3<<30, p.Resources[WorkingSet][9].P50, 0.046)
	require.InEpsilon(t, 1<<20, p.Resources[IO][9].P95, 0.046, "what was read and what was written")
	require.InEpsilon(t, 10, p.Resources[Statements][9].P95, 0.046, "without logins")
	require.EqualValues(t, int64(ten.P95), b.CPUPeak(s.id))
	_, err = b.Profile("nobody")
	require.ErrorIs(t, err, ErrUnknown)
}

func TestHoursAreThoseOfUTCOnEveryNode(t *testing.T) {
	shanghai := time.FixedZone("CST", 8*3600)
	hour, week := hourOf(time.Date(2026, 11, 23, 8, 30, 0, 0, shanghai))
	require.Zero(t, hour)
	later, next := hourOf(monday.Add(Hours * time.Hour))
	require.Zero(t, later)
	require.Equal(t, week+1, next)
	require.Equal(t, "Monday 00:00 UTC", HourName(0))
	require.Equal(t, "Sunday 23:00 UTC", HourName(Hours-1))
	for _, at := range []time.Time{{}, time.Unix(0, 0), time.Unix(1<<40, 0)} {
		h, _ := hourOf(at)
		require.GreaterOrEqual(t, h, 0)
		require.Less(t, h, Hours)
	}
}

func TestMinutesThatSayNothingOfTheInstanceAreLeftOut(t *testing.T) {
	for name, change := range map[string]func(s *server, at *time.Time){
		"a fault is in force":           func(s *server, _ *time.Time) { s.fault = state.FaultActive },
		"the fault could not be undone": func(s *server, _ *time.Time) { s.fault = state.FaultStuck },
		"the container was restarted":   func(s *server, _ *time.Time) { s.cgroup++ },
		"the server was restarted":      func(s *server, _ *time.Time) { s.pid++ },
		"nobody looked for an hour":     func(_ *server, at *time.Time) { *at = at.Add(time.Hour) },
		"the clock went back":           func(_ *server, at *time.Time) { *at = at.Add(-time.Hour) },
	} {
		t.Run(name, func(t *testing.T) {
			b := NewBook()
			s := newServer()
			at := monday
			b.Add(s.snapshot(at))
			at = s.live(b, at, 20, 500)
			before := b.entries[s.id].week
			change(s, &at)
			at = s.live(b, at, 1, 50_000)
			require.Equal(t, before, b.entries[s.id].week)
			s.fault = state.FaultEnded
			s.live(b, at, 1, 500)
			require.NotEqual(t, before, b.entries[s.id].week, "the minute after counts again")
		})
	}
}

func TestAClockThatStepsCostsNoProfile(t *testing.T) {
	b := NewBook()
	s := newServer()
	b.Add(s.snapshot(monday))
	s.live(b, monday, 59, 1000)
	for _, at := range []time.Time{monday.AddDate(30, 0, 0), time.Unix(0, 0), monday, monday.AddDate(1, 0, 0), monday} {
		b.Add(s.snapshot(at))
		s.live(b, at, 5, 1000)
	}

	p, err := b.Profile(s.id)
	require.NoError(t, err)
	require.True(t, p.Resources[CPU][0].Known())
	require.InEpsilon(t, 1000, p.Resources[CPU][0].P95, 0.046)
}

// TestAnyHistoryGivesAProfile plays clocks, restarts and values that nobody expects.
func TestAnyHistoryGivesAProfile(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := NewBook()
		s := newServer()
		at := monday
		for range rapid.IntRange(1, 60).Draw(t, "looks") {
			at = at.Add(time.Duration(rapid.Int64Range(-int64(400*24*time.Hour), int64(400*24*time.Hour)).Draw(t, "step")))
			if rapid.Bool().Draw(t, "ordinary") {
				at = monday.Add(at.Sub(monday).Truncate(time.Minute))
			}
			s.cpu = time.Duration(rapid.Int64().Draw(t, "cpu"))
			s.inUse = rapid.Int64().Draw(t, "memory")
			s.bytes = rapid.Int64().Draw(t, "io")
			s.statements = rapid.Uint64().Draw(t, "statements")
			b.Add(s.snapshot(at))
			s.live(b, at, rapid.IntRange(0, 15).Draw(t, "minutes"), float64(rapid.IntRange(0, 1e6).Draw(t, "millicores")))
		}

		for r := range ResourceCount {
			for h := range Hours {
				checkSketch(t, &b.entries[s.id].Sketches[r][h])
				v := b.entries[s.id].hour(r, h)
				require.True(t, v.P50 <= v.P95 && v.P95 <= v.Max && v.P50 >= 0 && !math.IsInf(v.Max, 0), "%+v", v)
			}
		}
	})
}

func TestBookIsBoundedAndDropsRemovedInstances(t *testing.T) {
	b := NewBook()
	crowd := func(at time.Time, from, to int) {
		snap := &state.Snapshot{Time: at}
		for i := from; i < to; i++ {
			snap.Instances = append(snap.Instances, (&server{id: fmt.Sprint(i), cgroup: 1, pid: 1}).status())
		}
		b.Add(snap)
	}
	crowd(monday, 0, 10)
	crowd(monday.Add(time.Hour), 10, maxInstances)
	require.Len(t, b.entries, maxInstances)
	crowd(monday.Add(2*time.Hour), 5, maxInstances+3)
	require.Len(t, b.entries, maxInstances)
	require.NotContains(t, b.entries, "0")
	require.Contains(t, b.entries, "5", "who is here stays")
	crowd(monday.Add(3*time.Hour), 0, 2*maxInstances)
	require.Len(t, b.entries, maxInstances)
	require.Contains(t, b.entries, "5")
}

func TestABookSurvivesItsEncoding(t *testing.T) {
	b := NewBook()
	s := newServer()
	b.Add(s.snapshot(monday))
	s.live(b, monday, 200, 1300)
	data, err := b.Encode()
	require.NoError(t, err)
	again, err := Decode(data)
	require.NoError(t, err)
	require.Equal(t, b.entries[s.id].week, again.entries[s.id].week)
	require.Equal(t, b.entries[s.id].seen.Unix(), again.entries[s.id].seen.Unix())
	// A pod that its StatefulSet made again has its name, and another container.
	s.cgroup = 900
	s.pid = 901
	s.cpu = 0
	at := monday.Add(5 * time.Hour)
	again.Add(s.snapshot(at))
	s.live(again, at, 30, 100)
	p, err := again.Profile(s.id)
	require.NoError(t, err)
	require.InEpsilon(t, 1300, p.Resources[CPU][0].P95, 0.046)
	require.InEpsilon(t, 100, p.Resources[CPU][5].P95, 0.046)

	empty, err := NewBook().Encode()
	require.NoError(t, err)
	again, err = Decode(empty)
	require.NoError(t, err)
	require.Empty(t, again.entries)
}

func TestAFullBookIsAsSmallAsItsDocSays(t *testing.T) {
	require.Less(t, weekBytes, 20<<10+512)
	b := NewBook()
	for i := range maxInstances {
		e := &entry{}
		for h := range Hours {
			for r := range ResourceCount {
				for n := range bins {
					e.Sketches[r][h].Bins[n] = uint8(i*7 + h*13 + n*17)
					e.Sketches[r][h].Weights[n] = uint16(i*h*n + 1)
				}
			}
		}
		b.entries[fmt.Sprint(i)] = e
	}

	data, err := b.Encode()
	require.NoError(t, err)
	require.Less(t, len(data), 5<<20+1<<18)
	_, err = Decode(data)
	require.NoError(t, err)
}

func TestDamageIsFound(t *testing.T) {
	b := NewBook()
	s := newServer()
	b.Add(s.snapshot(monday))
	s.live(b, monday, 20, 700)
	data, err := b.Encode()
	require.NoError(t, err)
	for n := range len(data) {
		_, err := Decode(data[:n])
		require.Error(t, err, "cut after %d bytes", n)
	}

	// The ten bytes of gzip's own header say nothing of the content.
	for i := 10; i < len(data); i++ {
		broken := append([]byte(nil), data...)
		broken[i] ^= 0x10
		if again, err := Decode(broken); err == nil {
			// Some bits of the packing stand for nothing.
			require.Equal(t, b.entries[s.id].week, again.entries[s.id].week, "a flipped bit in byte %d", i)
		}
	}
}

func FuzzDecode(f *testing.F) {
	b := NewBook()
	s := newServer()
	b.Add(s.snapshot(monday))
	s.live(b, monday, 20, 700)
	data, err := b.Encode()
	require.NoError(f, err)
	f.Add(data)
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, data []byte) {
		b, err := Decode(data)
		if err != nil {
			return
		}
		for id, e := range b.entries {
			s := &server{id: id, cgroup: 1}
			b.Add(s.snapshot(e.seen))
			s.live(b, e.seen, 3, 100)
			b.CPUPeak(id)
		}
	})
}
