package chaos

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/executor"
	"github.com/mooring-dev/mooring/agent/sql/sqlmatch"
)

// example is a spec of the kind that is as its help says.
func example(k Kind) Spec {
	s := Spec{UID: "u1", Kind: k.Name, Instance: "prod/db-0/postgres", Params: map[string]string{}, Duration: k.LongerThan + time.Minute}
	for _, p := range k.Params {
		s.Params[p.Name] = p.Example
	}
	return s
}

// plain is a spec of the kind with no more parameters than it takes.
func plain(k Kind) Spec {
	s := example(k)
	for _, p := range k.Params {
		if !p.Required && !p.Usual {
			delete(s.Params, p.Name)
		}
	}
	return s
}

// TestKinds holds every kind to what its documentation promises.
func TestKinds(t *testing.T) {
	names := map[string]bool{}
	for _, k := range Kinds() {
		require.False(t, names[k.Name], "two kinds are called %q", k.Name)
		names[k.Name] = true
		t.Run(k.Name+" is documented", func(t *testing.T) {
			require.Regexp(t, `^[a-z]+(-[a-z]+)*$`, k.Name)
			require.Regexp(t, `^[A-Z].*\.$`, k.Help)
			require.Equal(t, k.ByController, k.Needs == "", "a node has to be able to do what its agent does")
			require.Contains(t, []Family{Net, IO, Start, Process, Clock, CPU, Memory, Threads, Disk, Connections, Custom, Locks, Node},
				k.Family)
			require.Contains(t, []Ending{SelfExpiring, LifetimeBound, Guarded, OneShot, SelfStarting}, k.Ending)
			require.Positive(t, k.MaxDuration)
			require.LessOrEqual(t, k.MaxDuration, MaxDuration)
			require.Equal(t, k.Damage != "", slices.Contains(k.Params, acceptParam()), "damage is accepted by name")
			for _, p := range k.Params {
				require.NotEmpty(t, p.Help, p.Name)
				require.NotEmpty(t, p.Example, p.Name)
				require.Equal(t, p.Required, p.Default == "", "%s has a default or is required", p.Name)
			}
		})
		t.Run(k.Name+" accepts its examples and its defaults", func(t *testing.T) {
			require.NoError(t, Validate(example(k)))
			require.NoError(t, Validate(plain(k)))
		})
		t.Run(k.Name+" refuses absurd parameters by name", func(t *testing.T) {
			for _, p := range k.Params {
				values := []string{
					"", " ", "-1", "-1s", "NaN", "Inf", "1e9", "1000000h", "9999999999999999999999", "0x10", "many", "1,5.",
					p.Example + " ", "\x00",
				}
				if p.Name == "path" { // of which a file can have any of these names
					values = []string{
						"", " ", "/etc", "..", "../etc", "a/../../etc", "a//b", ".", p.Example + "/", p.Example + " ", "\x00",
						strings.Repeat("x", maxPath+1),
					}
				}

				if p.Name == "offset" { // which may be negative
					values = slices.DeleteFunc(values, func(v string) bool { return v == "-1s" })
				}
				if p.Name == "statement" { // which is free text
					values = []string{"", " ", "...", "-1", "\x00", strings.Repeat("x", sqlmatch.MaxStatement+1)}
				}
				if p.Name == "command" || p.Name == "directory" { // which name something
					values = []string{"", " ", "-1", "a/b", "Upper", "two words", "\x00", p.Example + " ", strings.Repeat("x", 64)}
				}

				if p.Name == "process" { // whose title is for the server to choose
					values = []string{"", " ", "\x00", "a\nb", "é", p.Example + " ", strings.Repeat("x", maxTitle+1)}
				}
				if p.Name == "arguments" { // whose values are for the operator to judge
					values = []string{
						"", " ", "=", "a", "a=", "=b", "a=b,", "a=b,a=c", "A=b", "a=\x00", "a=\xff", "a=" + strings.Repeat("x", 257),
					}
				}

				for _, absurd := range values {
					s := example(k)
					s.Params[p.Name] = absurd
					require.ErrorContains(t, Validate(s), fmt.Sprintf("parameter %q of %s is %q: expected ", p.Name, k.Name, absurd))
				}
			}

			s := example(k)
			s.Params["odd"] = "1"
			accepts := " accepts "
			if len(k.Params) == 0 {
				accepts = " has no parameters"
			}
			require.ErrorContains(t, Validate(s), `unknown parameter "odd": `+k.Name+accepts)
		})
		t.Run(k.Name+" names what is missing and gives an example", func(t *testing.T) {
			for _, p := range k.Params {
				s := example(k)
				delete(s.Params, p.Name)
				if p.Required {
					require.ErrorContains(t, Validate(s),
						fmt.Sprintf("%s requires the parameter %q (%s), for example %s=%s", k.Name, p.Name, p.Help, p.Name, p.Example))
				}
			}
		})
		t.Run(k.Name+" applied and undone leaves the node as it declares", func(t *testing.T) { applyAndUndo(t, k) })
	}
}

// node is a fake of everything a change can alter: each target has a state.
type node struct {
	state   map[string]string
	records map[string][]byte
}

func key(c change.Change) string {
	switch c.Class {
	case change.Process:
		return c.String()
	case change.Stall:
		return "stall by " + c.Stall.File.Path
	case change.Net:
		return c.Net.Where()
	case change.IO:
		return fmt.Sprintf("cgroup %d", c.IO.CgroupID)
	case change.Signal:
		return fmt.Sprintf("process %d", c.Signal.PID)
	case change.Clock:
		return fmt.Sprintf("clock of process %d", c.Clock.PID)
	case change.Table:
		return c.Table.Device()
	case change.Load:
		return fmt.Sprintf("%s of process %d", c.Load.Resource, c.Load.PID)
	case change.Command:
		return "command " + c.Command.Name
	case change.Service:
		return c.Service.Unit
	case change.Machine:
		return "the machine"
	}
	return c.File.Path
}

func (n *node) Prepare(c *change.Change) error {
	if c.File != nil {
		c.File.Old = n.state[c.File.Path]
	}
	return nil
}

func (n *node) Apply(c change.Change) error {
	if c.File != nil {
		n.state[key(c)] = c.File.New
		return nil
	}
	n.state[key(c)] = c.String()
	return nil
}

func (n *node) Revert(c change.Change) error {
	if !c.Class.Lasts() {
		return nil
	}
	if c.File != nil {
		n.state[key(c)] = c.File.Old
		return nil
	}
	delete(n.state, key(c))
	return nil
}

func (n *node) Append(id string, record []byte) error { n.records[id] = record; return nil }
func (n *node) Done(id string) error                  { delete(n.records, id); return nil }

func applyAndUndo(t *testing.T, k Kind) {
	if k.ByController {
		_, err := Plan(example(k), fixtures()["pod"], nil, able(), now)
		require.ErrorContains(t, err, "run pod-kill as a ChaosExperiment")
		return
	}

	target := fixtures()["pod"]
	if k.Name == "service-stop" {
		target = fixtures()["service"]
	}

	n := &node{state: map[string]string{target.Freezer.Path: "0", "something else": "x"}, records: map[string][]byte{}}
	changes, err := Plan(example(k), target, nil, able(), now)
	require.NoError(t, err)
	op := &change.Operation{ID: "u1", Kind: k.Name, Instance: target.Instance.ID, Changes: changes, BootID: "b"}
	for _, c := range changes {
		if c.File != nil {
			n.state[c.File.Path] = "as it was"
		}
		require.Equal(t, k.Recoverable(), c.Class.Lasts())
		require.Equal(t, k.Ending == Guarded, c.File != nil || c.Stall != nil || c.Process != nil || c.Command != nil || c.Table != nil ||
			c.Service != nil, "what has no clock in the kernel is guarded")
		require.Equal(t, k.Ending == LifetimeBound, c.Load != nil)
	}

	before := maps.Clone(n.state)
	e := executor.New(map[change.Class]change.Handler{
		change.File:    n,
		change.Freeze:  n,
		change.Stall:   n,
		change.Process: n,
		change.Net:     n,
		change.IO:      n,
		change.Clock:   n,
		change.Signal:  n,
		change.Load:    n,
		change.Command: n,
		change.Table:   n,
		change.Service: n,
		change.Machine: n,
	}, n)
	require.NoError(t, e.Apply(t.Context(), op, true))
	require.NotEqual(t, before, n.state, "the fault does something")
	require.Len(t, n.records, 1)
	require.NoError(t, e.Undo(op))
	if k.Recoverable() {
		require.Equal(t, before, n.state)
	}
	require.Empty(t, n.records)
}

// TestPlansAreBounded checks that whatever is asked for, a plan stays within
// the one target and the deadline.
func TestPlansAreBounded(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		k := rapid.SampledFrom(slices.DeleteFunc(Kinds(), func(k Kind) bool { return k.ByController })).Draw(t, "kind")
		s := example(k)
		s.Duration = time.Duration(rapid.Int64().Draw(t, "duration"))
		for _, p := range k.Params {
			// What is a statement is for the engine to say, which directories there are for the policy,
			// and which processes for the server.
			if p.Name != "statement" && p.Name != "directory" && p.Name != "process" && rapid.Bool().Draw(t, "set") {
				s.Params[p.Name] = rapid.OneOf(rapid.String(), rapid.StringMatching(`[0-9]{1,4}(\.[0-9]{1,5})?(ms|s|us)?`),
					rapid.Just("read")).Draw(t, p.Name)
			}
		}

		target := fixtures()["unlimited"]
		if k.Name == "service-stop" {
			target = fixtures()["service"]
		}
		if k.Name == "connection-flood" {
			target = fixtures()["redis"] // PostgreSQL does not take as many
		}

		changes, err := Plan(s, target, nil, able(), now)
		require.Equal(t, Validate(s) == nil, err == nil, "this target takes every valid fault")
		if err != nil {
			return
		}
		if !k.WholeNode() {
			require.Len(t, changes, 1)
		}

		again, err := Plan(s, target, nil, able(), now)
		require.NoError(t, err)
		require.Equal(t, changes, again)
		b, err := json.Marshal(changes)
		require.NoError(t, err)
		require.NotEmpty(t, b)
		switch c := changes[0]; c.Class {
		case change.Net:
			require.Equal(t, target.Instance.NetNS, c.Net.Namespace.Inode)
			require.Equal(t, now+s.Duration, c.Net.Deadline)
			require.LessOrEqual(t, c.Net.Jitter, c.Net.Delay)
			require.NotContains(t, c.String(), "leave packets unchanged")
			require.LessOrEqual(t, max(c.Net.LossPPM, c.Net.DuplicatePPM, c.Net.ReorderPPM, c.Net.CorruptPPM, c.Net.SentPPM,
				c.Net.SpoiltPPM), uint32(1_000_000))
		case change.IO:
			want := target.Instance.Cgroup.ID
			if c.IO.Start {
				want = target.Pod.ID
			}
			require.Equal(t, want, c.IO.CgroupID)
			require.Equal(t, now+s.Duration, c.IO.Deadline)
			require.NotContains(t, c.String(), "no operations")
			require.Positive(t, c.IO.PPM)
			require.LessOrEqual(t, c.IO.PPM, uint32(1_000_000))
		case change.Clock:
			require.Equal(t, target.Instance.MainPID, c.Clock.PID)
			require.Equal(t, now+s.Duration, c.Clock.Deadline)
			require.LessOrEqual(t, c.Clock.Offset.Abs(), maxSkew)
		case change.Freeze:
			require.Equal(t, target.Freezer, *c.File)
			require.LessOrEqual(t, s.Duration, maxFreeze)
		case change.Process:
			require.Equal(t, TitledProcess{4712, 816, "postgres: checkpointer"},
				TitledProcess{c.Process.PID, c.Process.Started, c.Process.Title})
		case change.Stall:
			require.Equal(t, target.Freezer, c.Stall.File)
			require.Positive(t, c.Stall.For)
			require.LessOrEqual(t, 2*c.Stall.For, c.Stall.Every, "it runs for half of the time at least")
		case change.File:
			require.Equal(t, target.Instance.Cgroup.ID, c.File.CgroupID)
			require.True(t, strings.HasPrefix(c.File.Path, filepath.Dir(target.Freezer.Path)+"/"))
			require.NotEmpty(t, c.File.New)
		case change.Signal:
			want := FirstProcess{target.Instance.MainPID, target.Instance.MainStarted}
			if s.Kind == "container-kill" {
				want = target.First
			}
			require.Equal(t, want, FirstProcess{c.Signal.PID, c.Signal.Started})
		case change.Table:
			require.Equal(t, target.OtherDevice, state.Device{Major: c.Table.Major, Minor: c.Table.Minor}, "the example is for the log")
			require.Positive(t, c.Table.Read+c.Table.Write)
		case change.Load:
			require.Equal(t, target.Instance.MainPID, c.Load.PID)
			require.Equal(t, now+s.Duration, c.Load.Deadline)
			requireBounded(t, target, c.Load)
		case change.Command:
			require.Equal(t, target.Instance.ID, c.Command.Instance)
			require.Equal(t, s.Params["command"], c.Command.Name)
		case change.Service:
			require.Equal(t, target.Instance.Cgroup.Path, c.Service.Group)
			require.Equal(t, "valkey.service", c.Service.Unit)
			require.Equal(t, now+s.Duration, c.Service.Deadline)
		case change.Machine:
			require.Equal(t, now+s.Duration, c.Machine.Deadline)
		default:
			t.Fatalf("no bounds are known for class %q", c.Class)
		}
	})
}

// requireBounded checks that no more is used up than is the target's.
func requireBounded(t require.TestingT, target Target, r *change.LoadRule) {
	switch r.Resource {
	case change.Processor:
		require.Equal(t, target.Processor, r.Groups)
		require.Positive(t, r.Millicores)
		require.LessOrEqual(t, r.Millicores, target.CPUMillicores)
	case change.Memory:
		require.Equal(t, []change.Group{target.Pod}, r.Groups)
		require.Positive(t, r.PPM)
		require.LessOrEqual(t, r.PPM, uint32(1_000_000))
		require.GreaterOrEqual(t, r.FreeBytes, int64(0))
	case change.Port:
		require.Equal(t, target.Address, r.Address)
		require.Equal(t, target.PodProcess, r.Life)
	case change.Connections:
		require.Equal(t, target.Address, r.Address)
		require.Positive(t, r.Count)
		require.LessOrEqual(t, r.Count, int64(maxConnections))
		require.Zero(t, r.NodeBytes, "only PostgreSQL has a process for each")
	case change.Lock:
		require.Equal(t, target.Instance.MainPID, r.Life)
		for _, name := range []string{r.Schema, r.Table} {
			require.NotEmpty(t, name)
			require.LessOrEqual(t, len(name), maxName)
		}
	case change.Statements:
		require.Equal(t, target.Instance.MainPID, r.Life)
		require.Positive(t, r.Count)
		require.LessOrEqual(t, r.Count, int64(maxSessions))
		require.Positive(t, r.Rate)
		require.LessOrEqual(t, r.Rate, int64(maxRate))
	case change.Reads:
		require.Equal(t, target.Instance.DataDevice, state.Device{Major: r.Major, Minor: r.Minor})
		require.Equal(t, target.Instance.MainPID, r.Life)
	default:
		require.Equal(t, target.OtherDevice, state.Device{Major: r.Major, Minor: r.Minor})
		require.Equal(t, target.PodProcess, r.Life)
		require.GreaterOrEqual(t, r.FreeBytes, int64(0))
	}
}

func TestValidate(t *testing.T) {
	base := example(Kinds()[0])
	for name, tt := range map[string]struct {
		edit func(*Spec)
		want string
	}{
		"no uid":      {func(s *Spec) { s.UID = "" }, "the fault has no uid"},
		"no instance": {func(s *Spec) { s.Instance = "" }, "no instance is specified"},
		"no kind":     {func(s *Spec) { s.Kind = "" }, `unknown fault "": valid faults are net-delay, net-loss, `},
		"a lone fsync": {
			func(s *Spec) { s.Kind = "fsync-error" }, `fault "fsync-error" is not supported: failing only fsync requires a kernel`,
		},
		"no duration":       {func(s *Spec) { s.Duration = 0 }, "invalid duration 0s: specify a duration above 0"},
		"negative duration": {func(s *Spec) { s.Duration = -time.Second }, "invalid duration -1s"},
		"long duration":     {func(s *Spec) { s.Duration = time.Hour + 1 }, "is too long: the maximum for net-delay is 1h0m0s"},
	} {
		t.Run(name+" is refused", func(t *testing.T) {
			s := base
			tt.edit(&s)
			require.ErrorContains(t, Validate(s), tt.want)
		})
	}

	t.Run("everything that is wrong is said at once", func(t *testing.T) {
		err := Validate(Spec{Kind: "net-delay", Params: map[string]string{"jitter": "x", "odd": ""}})
		for _, want := range []string{"no uid", "no instance", "duration 0s", `"delay"`, `"jitter"`, `"odd"`} {
			require.ErrorContains(t, err, want)
		}
	})
	t.Run("a plan for another instance than was asked for is refused", func(t *testing.T) {
		s := base
		s.Instance = "prod/db-1/postgres"
		_, err := Plan(s, fixtures()["pod"], nil, able(), now)
		require.EqualError(t, err, `the fault targets instance "prod/db-1/postgres" but was planned for "prod/db-0/postgres"`)
	})
	t.Run("a whole node is broken alone", func(t *testing.T) {
		other := []state.Fault{{UID: "u0", Kind: base.Kind, Instance: "prod/db-1/postgres", Phase: state.FaultActive}}
		s := base
		s.Kind = "node-restart"
		s.Params = nil
		_, err := Plan(s, fixtures()["pod"], other, able(), now)
		require.ErrorContains(t, err,
			`fault "u0" (net-delay on "prod/db-1/postgres") is active on this node, and a node fault cannot run with any other fault`)
		other[0].Kind = "node-isolate"
		_, err = Plan(base, fixtures()["pod"], other, able(), now)
		require.ErrorContains(t, err, `fault "u0" (node-isolate on "prod/db-1/postgres") is active on this node`)
		other[0].Phase = state.FaultEnded
		_, err = Plan(base, fixtures()["pod"], other, able(), now)
		require.NoError(t, err)
	})
	t.Run("a fault on another instance is no conflict", func(t *testing.T) {
		other := []state.Fault{{UID: "u0", Kind: base.Kind, Instance: "prod/db-1/postgres", Phase: state.FaultActive}}
		_, err := Plan(base, fixtures()["pod"], other, able(), now)
		require.NoError(t, err)
	})
}
