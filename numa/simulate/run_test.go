package simulate

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var small = Config{Machines: 60, Nodes: 4, CPUs: 32, MemoryBytes: 128 << 30, Days: 30, Fill: 75, Seed: 1}

// What an agent reaches by itself counts, under the policy that it has unless it is given another.
func TestMooringStrandsLessThanOthersAndMovesLittle(t *testing.T) {
	c := small
	c.Machines = 200
	trace := Generate(c)
	results := map[string]Result{}
	for _, way := range Ways() {
		r, err := Run(t.Context(), c, trace, way)
		require.NoError(t, err)
		results[way.Name] = r
	}

	others := []string{"best fit by CPU", "kubelet", "random"}
	for name, worse := range map[string][]string{"single-node": others, "pack": others, "mooring": {"single-node", "pack"}} {
		ours := results[name]
		require.Less(t, ours.MovesPerMonth, 0.5, name)
		require.Zero(t, ours.Remote, name)
		for _, way := range worse {
			require.Less(t, ours.StrandedCPU, results[way].StrandedCPU, "%s against %s", name, way)
			require.Less(t, ours.StrandedMemory, results[way].StrandedMemory, "%s against %s", name, way)
			require.InDelta(t, ours.Instances, results[way].Instances, 1, "not the same instances")
		}
	}
}

func TestTheSameConfigHasTheSameResult(t *testing.T) {
	trace := Generate(small)
	require.Equal(t, trace, Generate(small))
	other := small
	other.Seed++
	require.NotEqual(t, trace, Generate(other))
	for _, way := range Ways() {
		first, err := Run(t.Context(), small, trace, way)
		require.NoError(t, err)
		second, err := Run(t.Context(), small, trace, way)
		require.NoError(t, err)
		require.Equal(t, first, second)
	}
}

func TestMachinesAreFilledAsAsked(t *testing.T) {
	cpu := map[string]int64{}
	memory := map[string]int64{}
	primaries := map[string]int{}
	for _, e := range Generate(small) {
		switch e.Kind {
		case Arrive, Resize:
			cpu[e.ID] = e.CPUMillicores
			memory[e.ID] = e.MemoryBytes
		case Leave:
			delete(cpu, e.ID)
			delete(memory, e.ID)
		case Role:
			primaries[e.ID[:strings.Index(e.ID, "-")]] += map[string]int{"primary": 1, "replica": -1}[e.Role]
		}
	}

	share := func(used map[string]int64, all int64) float64 {
		var sum int64
		for _, u := range used {
			sum += u
		}
		return float64(sum) / float64(all)
	}
	nodes := int64(small.Machines * small.Nodes)
	require.InDelta(t, 0.75, max(share(cpu, nodes*32000), share(memory, nodes*small.MemoryBytes)), 0.02)
	for cluster, more := range primaries {
		require.Zero(t, more, "%s has %d primaries too many", cluster, more)
	}
}

// TestDeparturesFreeTheirCapacity ends each trace with everybody leaving.
func TestDeparturesFreeTheirCapacity(t *testing.T) {
	trace := Generate(small)
	for _, way := range Ways() {
		f := newFleet(small, way)
		for i := range trace {
			f.hour = trace[i].Hour
			require.NoError(t, f.apply(&trace[i]))
			if way.planned && i%1000 == 0 {
				f.plan()
			}
		}

		for i := range f.machines {
			for node := range small.Nodes {
				require.GreaterOrEqual(t, f.machines[i].cpu[node], int64(0))
				require.GreaterOrEqual(t, f.machines[i].memory[node], int64(0))
			}
		}

		for id := range f.residents {
			require.NoError(t, f.apply(&Event{Kind: Leave, ID: id}))
		}

		empty := newFleet(small, way)
		for i := range f.machines {
			require.Equal(t, empty.machines[i].cpu, f.machines[i].cpu)
			require.Equal(t, empty.machines[i].memory, f.machines[i].memory)
			require.Equal(t, empty.totals[i].cpu, f.totals[i].cpu)
			require.Equal(t, empty.totals[i].memory, f.totals[i].memory)
		}
	}
}

func TestReadGivesBackWhatWasGenerated(t *testing.T) {
	want := Generate(Config{Machines: 1, Nodes: 2, CPUs: 8, MemoryBytes: 32 << 30, Days: 90, Fill: 90})
	var text strings.Builder
	for _, e := range want {
		require.NoError(t, json.NewEncoder(&text).Encode(e))
	}
	got, err := Read(strings.NewReader(text.String()))
	require.NoError(t, err)
	require.Equal(t, want, got)
}

func TestABadTraceIsRefused(t *testing.T) {
	const arrive = `{"hour":3,"kind":"arrive","id":"a","cpuMillicores":1000,"memoryBytes":1}`
	for name, c := range map[string]struct{ trace, want string }{
		"no JSON":            {"arrive a", "event 1: "},
		"an unknown field":   {`{"hour":0,"day":1}`, `"day"`},
		"a negative size":    {`{"kind":"arrive","id":"a","cpuMillicores":-1}`, `"a" has a negative size`},
		"an hour gone by":    {arrive + `{"hour":2,"kind":"leave","id":"a"}`, "event 2: hour 2 is earlier"},
		"one that is there":  {arrive + arrive, `event 2: arrive of "a": the instance already exists`},
		"one that is not":    {`{"kind":"leave","id":"a"}`, `leave of "a": no such instance`},
		"an unknown kind":    {arrive + `{"hour":3,"kind":"dance","id":"a"}`, `unknown kind "dance"`},
		"an impossible hour": {`{"hour":-1,"kind":"leave","id":"a"}`, "hour -1"},
	} {
		t.Run(name, func(t *testing.T) {
			trace, err := Read(strings.NewReader(c.trace))
			if err == nil {
				_, err = Run(t.Context(), small, trace, Ways()[0])
			}
			require.ErrorContains(t, err, c.want)
		})
	}
}

func TestAnInstanceTooLargeIsRefusedOnce(t *testing.T) {
	for _, way := range Ways() {
		r, err := Run(t.Context(), small, []Event{{Kind: Arrive, ID: "a", CPUMillicores: 33000, MemoryBytes: 1 << 30}}, way)
		require.NoError(t, err)
		require.Equal(t, 1, r.Refused)
		require.Equal(t, small.Machines, r.TurnedAway)
		require.Zero(t, r.Placed)
	}
}
