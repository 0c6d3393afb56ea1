package daemon

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/faults/injector"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/placement"
	"github.com/mooring-dev/mooring/agent/resources/resize"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/chaos"
)

func TestBadRequestsChangeNothingAndSayWhy(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	f.AddInstance(t, "/a/twin", "twin")
	f.AddInstance(t, "/b/twin", "twin")
	f.AddInstance(t, "/mixed", "mixed").Cgroup.Shared = "its cgroup /mixed also holds pid 77 (sshd)"
	a := f.agent(t)
	ctx := t.Context()
	fault := func(s chaos.Spec) error {
		if s.UID == "" {
			s.UID = "f1"
		}
		_, _, err := a.StartFault(ctx, s, injector.Options{})
		return err
	}
	setSize := func(ref string, cpu, mem *int64) error {
		_, err := a.Resize(ctx, ref, cgroup.Size{CPUMillicores: cpu, MemoryBytes: mem}, resize.Options{})
		return err
	}
	pin := func(ref, policy string, node *int) error {
		_, err := a.Place(ctx, ref, policy, node, placement.Options{})
		return err
	}
	before := f.Content(t)
	for _, c := range []struct {
		name string
		err  error
		kind error
		says []string
	}{
		{"pin to a node that does not exist", pin("orders", "single-node", new(7)), reject.ErrRefused, []string{"7", "0-1"}},
		{"pin with a policy that does not exist", pin("orders", "feng-shui", nil), reject.ErrRefused, []string{"feng-shui", "single-node"}},
		{"pin an unknown instance", pin("nobody", "single-node", nil), reject.ErrInvalid, []string{`"nobody"`, "/db/orders"}},
		{"pin one of two instances of one name", pin("twin", "single-node", nil), reject.ErrInvalid, []string{"/a/twin", "/b/twin"}},
		{"pin an instance whose cgroup is not its own", pin("mixed", "single-node", nil), reject.ErrRefused, []string{"sshd"}},
		{"resize an unknown instance", setSize("nobody", new(int64(1000)), nil), reject.ErrInvalid, []string{`"nobody"`}},
		{"resize beyond the machine's CPUs", setSize("orders", new(int64(5000)), nil), reject.ErrRefused, []string{"5 CPUs", "4 CPUs"}},
		{"resize beyond the machine's memory", setSize("orders", nil, new(int64(64)<<30)), reject.ErrRefused, []string{"64Gi", "8Gi"}},
		{"resize below what is in use", setSize("orders", nil, new(int64(256)<<20)), reject.ErrRefused, []string{"400", "--force"}},
		{"resize nothing", setSize("orders", nil, nil), reject.ErrInvalid, []string{"specify a CPU limit, a memory limit or both"}},
		{"resize to no CPU", setSize("orders", new(int64(0)), nil), reject.ErrInvalid, []string{"10m"}},
		{"fault without duration", fault(chaos.Spec{Kind: "freeze", Instance: "orders"}), reject.ErrInvalid, []string{"duration"}},
		{
			"fault with a negative duration", fault(chaos.Spec{Kind: "freeze", Instance: "orders", Duration: -time.Second}),
			reject.ErrInvalid, []string{"duration", "-1s"},
		},
		{
			"fault of unknown kind", fault(chaos.Spec{Kind: "meteor", Instance: "orders", Duration: time.Second}), reject.ErrInvalid,
			[]string{"meteor", "net-delay"},
		},
		{
			"fault with an unknown parameter", fault(chaos.Spec{
				Kind:     "freeze",
				Instance: "orders",
				Duration: time.Second,
				Params:   map[string]string{"depth": "3"},
			}), reject.ErrInvalid, []string{"depth"},
		},
		{
			"fault on an unknown instance", fault(chaos.Spec{Kind: "freeze", Instance: "nobody", Duration: time.Second}), reject.ErrInvalid,
			[]string{`"nobody"`},
		},
		{
			"fault on one of two instances of one name", fault(chaos.Spec{Kind: "freeze", Instance: "twin", Duration: time.Second}),
			reject.ErrInvalid, []string{"/a/twin"},
		},
		{
			"network fault in an unknown namespace", fault(chaos.Spec{
				Kind:     "net-delay",
				Instance: "orders",
				Duration: time.Second,
				Params:   map[string]string{"delay": "10ms"},
			}), reject.ErrRefused, []string{"network"},
		},
		{
			"fault with a uid that is a path", fault(chaos.Spec{
				UID:      "../../etc",
				Kind:     "freeze",
				Instance: "orders",
				Duration: time.Second,
			}), reject.ErrInvalid, []string{"uid"},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			require.ErrorIs(t, c.err, c.kind)
			for _, s := range c.says {
				require.ErrorContains(t, c.err, s)
			}
			require.NotContains(t, c.err.Error(), "\n")
		})
	}

	require.Equal(t, before, f.Content(t), "something was written")
	records, err := a.journal.Records()
	require.NoError(t, err)
	require.Empty(t, records)
}

func TestAFaultThatCameTooLateIsRefused(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	a := f.agent(t)
	_, _, err := a.StartFault(t.Context(), chaos.Spec{UID: "late", Kind: "freeze", Instance: "orders", Duration: time.Second},
		injector.Options{NotAfter: time.Now().Add(-time.Minute)})
	require.ErrorIs(t, err, reject.ErrRefused)
	require.ErrorContains(t, err, "has passed")
}

func TestAMissingCapabilityIsRefusedWithItsReason(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	a := f.agent(t)
	a.capabilities = []state.Capability{{Name: "pin", Detail: "cpuset is not delegated"}}
	a.tick(t.Context())
	_, err := a.Place(t.Context(), "orders", "", nil, placement.Options{})
	require.ErrorIs(t, err, reject.ErrRefused)
	require.ErrorContains(t, err, "cpuset is not delegated")
	_, err = a.Resize(t.Context(), "orders", cgroup.Size{CPUMillicores: new(int64(1000))}, resize.Options{})
	require.ErrorContains(t, err, "not probed")
}

func TestADryRunShowsTheChangesAndMakesNone(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	a := f.agent(t)
	before := f.Content(t)
	out, err := a.Resize(t.Context(), "orders", cgroup.Size{CPUMillicores: new(int64(1000)), MemoryBytes: new(int64(2) << 30)},
		resize.Options{DryRun: true})
	require.NoError(t, err)
	require.Len(t, out.Changes, 2)
	require.Contains(t, strings.Join(out.Changes, "\n"), "50000 100000")
	require.Equal(t, []string{"400Mi in use + 64Mi headroom = 464Mi, the current minimum memory limit"}, out.Reasons)
	fits, err := a.Fit(t.Context(), "orders", resize.Fit{MemoryBytes: 512 << 20}, resize.FitOptions{DryRun: true})
	require.NoError(t, err)
	require.Equal(t, "memory usage is 476Mi including page cache; 400Mi in use + 64Mi headroom = 464Mi, the current minimum memory limit",
		fits.Step)
	out, err = a.Place(t.Context(), "orders", "", new(1), placement.Options{DryRun: true})
	require.NoError(t, err)
	require.Contains(t, strings.Join(out.Changes, "\n"), "cpuset.mems")
	_, lines, err := a.StartFault(t.Context(), chaos.Spec{UID: "dry", Kind: "freeze", Instance: "orders", Duration: time.Second},
		injector.Options{DryRun: true})
	require.NoError(t, err)
	require.Len(t, lines, 1)
	require.Empty(t, a.Snapshot().Faults)
	require.Equal(t, before, f.Content(t))
}

func TestAFailingSourceKeepsWhatWasFoundBefore(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	a := f.agent(t)
	require.Len(t, a.Snapshot().Instances, 1)
	f.Err = errors.New("proc is on fire")
	a.discovery.Invalidate()
	a.tick(t.Context())
	s := a.Snapshot()
	require.Len(t, s.Instances, 1)
	require.Contains(t, s.Collectors[0].Err, "proc is on fire")
}

func TestAnUnreadableInstanceKeepsItsPlaceWithTheReason(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	f.AddInstance(t, "/db/ledger", "ledger")
	a := f.agent(t)
	require.NoError(t, os.RemoveAll(filepath.Join(f.Root, "cgroup/db/ledger")))
	a.tick(t.Context())
	s := a.Snapshot()
	require.Len(t, s.Instances, 2)
	ledger, err := s.Find("ledger")
	require.NoError(t, err)
	require.NotEmpty(t, ledger.Err)
	orders, err := s.Find("orders")
	require.NoError(t, err)
	require.Empty(t, orders.Err)
	require.EqualValues(t, 500, orders.Resources.CPUMillicores)
}

func TestADamagedJournalIsReportedAndDoesNotStopTheStart(t *testing.T) {
	f := newFixture(t)
	a := f.agent(t)
	require.NoError(t, a.journal.Append("x", []byte("{}")))
	a.Close()
	files, err := filepath.Glob(filepath.Join(f.Root, "state", "*"))
	require.NoError(t, err)
	damaged := false
	for _, name := range files {
		if fi, err := os.Stat(name); err == nil && fi.Mode().IsRegular() && fi.Size() > 0 {
			b, err := os.ReadFile(name)
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(name, append(b[:len(b)/2:len(b)/2], bytes.Repeat([]byte{0xff}, 64)...), 0o600))
			damaged = true
		}
	}

	require.True(t, damaged, "no journal file to damage in %v", files)
	a = f.agent(t)
	require.NotEmpty(t, a.Snapshot().Journal)
	kept, err := filepath.Glob(filepath.Join(f.Root, "state", "*damaged*"))
	require.NoError(t, err)
	require.NotEmpty(t, kept)
}

func TestGroupEndsAllServicesWithTheFirstError(t *testing.T) {
	boom := errors.New("boom")
	ended := false
	err := Group(t.Context(),
		Service{Name: "steady", Run: func(ctx context.Context) error { <-ctx.Done(); ended = true; return nil }},
		Service{Name: "broken", Run: func(context.Context) error { return boom }},
	)
	require.ErrorIs(t, err, boom)
	require.ErrorContains(t, err, "broken")
	require.True(t, ended)
}

func TestConfigReportsEverythingThatIsWrong(t *testing.T) {
	c := Default()
	require.NoError(t, c.Validate())
	c.NodeName = ""
	c.Socket = "relative.sock"
	c.RuntimeSocket = "unix:///run/x.sock"
	c.Probe = "magic"
	c.Tick = time.Millisecond
	err := c.Validate()
	for _, s := range []string{"--node", "relative.sock", "--runtime-socket", "magic", "--tick"} {
		require.ErrorContains(t, err, s)
	}
}

func TestANodeHasOneAgent(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	a := f.agent(t)
	before := f.Content(t)
	_, err := newWith(a.cfg, a.log, f.environment())
	require.ErrorContains(t, err, fmt.Sprintf("in use by process %d", os.Getpid()))
	require.Equal(t, before, f.Content(t))
	_, err = a.Place(t.Context(), "orders", "", new(1), placement.Options{DryRun: true})
	require.NoError(t, err, "the first one is not disturbed")
}
