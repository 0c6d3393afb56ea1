package chaos

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// more are parameters that make a difference to faults beside this one.
var more = map[string]map[string]string{
	"dns-error":       {"code": "timeout"},
	"net-loss":        {"percent": "100", "direction": "from"},
	"net-impair":      {"delay": "none", "loss": "100"},
	"statement-delay": {"delay": "1ms"},
}

// narrowed are ways to ask for a fault: for all that it can be for, and for two parts of that.
func narrowed(k Kind) []map[string]string {
	all := []map[string]string{plain(k).Params}
	if slices.ContainsFunc(k.Params, func(p Param) bool { return p.Name == "accept" }) {
		all[0]["accept"] = damage
	}
	if others := more[k.Name]; others != nil {
		one := maps.Clone(all[0])
		maps.Copy(one, others)
		all = append(all, one)
	}

	for _, p := range k.Params {
		for _, part := range map[string][]string{"peers": {"10.0.0.1", "10.0.0.2"}, "path": {"base/1", "base/2"}}[p.Name] {
			one := maps.Clone(all[len(all)-1])
			one[p.Name] = part
			all = append(all, one)
		}
	}
	return all
}

// TestConflictMatrix begins every kind while every other one is in force, in all
// the ways in which they can be narrowed: what the matrix excludes is refused in each, what meets in
// some, and all else in none.
func TestConflictMatrix(t *testing.T) {
	for _, k := range Kinds() {
		if k.ByController {
			continue
		}

		target := fixtures()["pod"]
		if k.Name == "service-stop" {
			target = fixtures()["service"]
		}

		for _, other := range Kinds() {
			require.Equal(t, k.Excludes(other), other.Excludes(k))
			require.Equal(t, k.Meets(other), other.Meets(k))
			refused := 0
			begun := 0
			ways := narrowed(k)
			of := narrowed(other)
			if k.Family != other.Family {
				ways = ways[:1]
				of = of[:1]
			}

			for _, theirs := range of {
				active := []state.Fault{
					{UID: "u0", Kind: other.Name, Instance: target.Instance.ID, Phase: state.FaultActive, Params: theirs},
				}
				for _, ours := range ways {
					s := example(k)
					s.Params = ours
					if _, err := Plan(s, target, active, able(), now); err != nil {
						require.ErrorContains(t, err, `"u0" (`+other.Name, k.Name)
						refused++
					} else {
						begun++
					}
				}
			}

			require.Equal(t, k.Excludes(other) || k.Meets(other), refused > 0, "%s beside %s", k.Name, other.Name)
			require.Equal(t, !k.Excludes(other), begun > 0, "%s beside %s", k.Name, other.Name)
		}
	}
}

// TestConflictingFaultsAreRejected begins one fault while another one is in force, and the other way round.
func TestConflictingFaultsAreRejected(t *testing.T) {
	for _, tt := range []struct {
		one, other string
		refused    bool
	}{
		{"net-loss percent=100", "net-refuse", true},
		{"net-loss percent=99", "net-refuse", false},
		{"net-partition direction=to", "net-refuse percent=50", true},
		{"net-partition direction=to peers=10.0.0.1", "net-refuse peers=10.0.0.2", false},
		{"net-impair loss=100", "net-refuse", true},
		{"net-impair loss=1", "net-refuse", false},
		{"dns-error code=timeout", "dns-wrong", true},
		{"dns-error code=timeout", "net-refuse", false},
		{"net-partition", "dns-wrong", true},
		{"net-partition peers=10.0.0.1", "dns-error", false},
		{"net-delay delay=1s jitter=1s", "net-delay delay=1us peers=10.0.0.1", true},
		{"net-delay delay=1s jitter=1s", "statement-delay delay=999ms statement=commit", true},
		{"net-delay delay=1s jitter=1s", "statement-delay delay=1s statement=commit", false},
		{"net-bandwidth rate=1Mi", "net-bandwidth rate=1Ki ports=5432", true},
		{"net-bandwidth rate=1Mi ports=5433", "net-bandwidth rate=1Mi ports=5432", false},
	} {
		for _, pair := range [][2]string{{tt.one, tt.other}, {tt.other, tt.one}} {
			t.Run(pair[0]+" and "+pair[1], func(t *testing.T) {
				there := inWords(pair[0])
				next := inWords(pair[1])
				active := []state.Fault{
					{UID: "u0", Kind: there.Kind, Instance: there.Instance, Phase: state.FaultActive, Params: there.Params},
				}
				_, err := Plan(next, fixtures()["pod"], active, able(), now)
				if tt.refused {
					require.ErrorContains(t, err, "for the same packets")
				} else {
					require.NoError(t, err)
				}
			})
		}
	}
}

// inWords is a fault as mooringctl takes it.
func inWords(text string) Spec {
	words := strings.Fields(text)
	s := Spec{UID: "u1", Kind: words[0], Instance: "prod/db-0/postgres", Params: map[string]string{}, Duration: time.Minute}
	for _, w := range words[1:] {
		name, value, _ := strings.Cut(w, "=")
		s.Params[name] = value
	}
	return s
}

// TestAQueueThatDuplicatesIsKnown holds what is said of network faults to what they plan.
func TestAQueueThatDuplicatesIsKnown(t *testing.T) {
	for _, k := range Kinds() {
		if k.Family != Net {
			continue
		}
		changes, err := Plan(example(k), fixtures()["pod"], nil, able(), now)
		require.NoError(t, err)
		r := changes[0].Net
		require.Equal(t, k.duplicates(), r.DuplicatePPM > 0, k.Name)
		require.True(t, k.queues() || !r.Holds(), k.Name)
	}
}

// TestOnlyQueueingFaultsNeedNetem plans each fault of the network in all its ways.
func TestOnlyQueueingFaultsNeedNetem(t *testing.T) {
	choices := map[string][]string{"direction": {"to", "from", "both"}, "code": {"servfail", "nxdomain", "refused", "timeout"}}
	for _, k := range Kinds() {
		if k.Family != Net && k.Name != "node-isolate" {
			continue
		}

		ways := []Spec{example(k), plain(k)}
		for name, values := range choices {
			for _, v := range values {
				if way := example(k); way.Params[name] != "" {
					way.Params[name] = v
					ways = append(ways, way)
				}
			}
		}

		holds := false
		for _, way := range ways {
			changes, err := Plan(way, fixtures()["pod"], nil, able(), now)
			require.NoError(t, err, "%+v", way)
			for _, c := range changes {
				holds = holds || c.Net.Holds()
			}
		}
		require.Equal(t, holds, k.Needs == "net-delay", k.Name)
	}
}

func TestStuckFaultBlocksItsFamily(t *testing.T) {
	stuck := []state.Fault{{UID: "u0", Kind: "dns-wrong", Instance: "prod/db-0/postgres", Phase: state.FaultStuck}}
	k, err := Find("net-reset")
	require.NoError(t, err)
	_, err = Plan(example(k), fixtures()["pod"], stuck, able(), now)
	require.ErrorContains(t, err, "whose rollback could not be verified")
	k, err = Find("freeze")
	require.NoError(t, err)
	_, err = Plan(example(k), fixtures()["pod"], stuck, able(), now)
	require.NoError(t, err)
}
