package policy

import (
	"fmt"
	"log/slog"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/pool"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakedisk"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestAPolicyThatIsWrongIsRefusedAsAWhole(t *testing.T) {
	a := newStore(t)
	many := make([]state.Declared, maxDeclared+1)
	for i := range many {
		many[i] = fakenode.Ledger(func(d *state.Declared) {
			d.Pod = fmt.Sprintf("p-%d", i)
			d.PodUID = fmt.Sprintf("u-%d", i)
		})
	}

	for name, c := range map[string]struct {
		digest   string
		declared []state.Declared
		unread   []string
		says     string
	}{
		"no digest":                  {"", nil, nil, "digest"},
		"a digest with a path":       {"../x", nil, nil, "digest"},
		"a digest of a part":         {"d1+partial", nil, nil, `must not end in "+partial"`},
		"too many":                   {"d1", many, nil, "4097 instances"},
		"too many with the unread":   {"d1", many[:maxDeclared], []string{"x"}, "4097 instances"},
		"a digest that is very long": {strings.Repeat("d", 129), nil, nil, "digest"},
	} {
		t.Run(name, func(t *testing.T) {
			for _, dry := range []bool{true, false} {
				err := a.Set(t.Context(), Declarations{Digest: c.digest, Pods: c.declared, Unread: c.unread}, dry)
				require.ErrorIs(t, err, reject.ErrInvalid)
				require.ErrorContains(t, err, c.says)
			}
			require.NoFileExists(t, a.policyPath())
			require.Empty(t, a.Digest())
		})
	}
}

// probed is a change that lets the agent log in, in a way that is right until
// changes spoil it.
func probed(changes ...func(*state.ProbeSpec)) func(*state.Declared) {
	return func(d *state.Declared) {
		d.Probe = state.ProbeSpec{Secret: "login", Read: time.Second, Write: state.WriteOff, TLS: state.TLSDisable}
		for _, f := range changes {
			f(&d.Probe)
		}
	}
}

func TestADeclarationThatIsWrongIsLeftOutAlone(t *testing.T) {
	good := fakenode.Ledger(probed(), func(d *state.Declared) {
		d.Pod = "ledger-9"
		d.PodUID = "u9"
	})
	with := func(change func(*state.Declared)) []state.Declared { return []state.Declared{fakenode.Ledger(change)} }
	for name, c := range map[string]struct {
		bad  []state.Declared
		says string
	}{
		"an unknown engine": {
			with(func(d *state.Declared) { d.Engine = "oracle" }),
			`engine "oracle" must be one of ["postgresql" "opengauss" "kingbase" "tdsql-pg" "mysql"`,
		},
		"an unknown placement":       {with(func(d *state.Declared) { d.NUMA = "everywhere" }), `numa "everywhere"`},
		"no placement":               {with(func(d *state.Declared) { d.NUMA = "" }), `numa ""`},
		"an unknown role":            {with(func(d *state.Declared) { d.Role = "boss" }), `role "boss"`},
		"no uid":                     {with(func(d *state.Declared) { d.PodUID = "" }), `pod uid ""`},
		"a uid that is a path":       {with(func(d *state.Declared) { d.PodUID = "../../x" }), "cannot be part of a path"},
		"a uid of dots":              {with(func(d *state.Declared) { d.PodUID = ".." }), "cannot be part of a path"},
		"a namespace that is a path": {with(func(d *state.Declared) { d.Namespace = "a/b" }), `namespace "a/b"`},
		"a pod in capitals":          {with(func(d *state.Declared) { d.Pod = "Ledger" }), `pod name "Ledger"`},
		"a pod name that ends in -":  {with(func(d *state.Declared) { d.Pod = "ledger-" }), `pod name "ledger-"`},
		"a container with a slash":   {with(func(d *state.Declared) { d.Container = "a/../b" }), "container name"},
		"a policy without namespace": {with(func(d *state.Declared) { d.Policy = "postgres" }), "not namespace/name"},
		"a cluster with a newline":   {with(func(d *state.Declared) { d.Cluster = "a\nb" }), "cluster"},
		"a secret in capitals": {
			with(probed(func(p *state.ProbeSpec) { p.Secret = "My_Secret" })), `secret name "My_Secret" is not a DNS name`,
		},
		"a probe too often":      {with(probed(func(p *state.ProbeSpec) { p.Read = time.Millisecond })), "probe: read period"},
		"a database of 64 bytes": {with(probed(func(p *state.ProbeSpec) { p.Database = strings.Repeat("é", 32) })), "63 bytes"},
		"a top of too many": {
			with(func(d *state.Declared) { d.Statements = state.StatementsPolicy{Set: true, Top: 501} }), "statements: top 501",
		},
		"an unknown audit class": {with(func(d *state.Declared) { d.Statements.Audit = 1 << 7 }), "statements: audit classes"},
		"one uid twice": {
			[]state.Declared{fakenode.Ledger(), fakenode.Ledger(func(d *state.Declared) { d.Pod = "ledger-1" })},
			`2 declared pods have the same uid "` + fakenode.PodUID,
		},
		"one pod twice": {
			[]state.Declared{fakenode.Ledger(), fakenode.Ledger(func(d *state.Declared) { d.PodUID = "u2" })}, "declared more than once",
		},
	} {
		t.Run(name, func(t *testing.T) {
			a := newStore(t)
			pod := a.pods.(*fakenode.Pods)
			all := append([]state.Declared{good}, c.bad...)
			err := a.Set(t.Context(), Declarations{Digest: "d1", Pods: all}, true)
			require.ErrorIs(t, err, reject.ErrInvalid)
			require.ErrorContains(t, err, c.says)
			require.NoFileExists(t, a.policyPath(), "a dry run changes nothing")

			require.NoError(t, a.Set(t.Context(), Declarations{Digest: "d1", Pods: all}, false))
			require.Equal(t, []state.Declared{good}, pod.Declared)
			require.Equal(t, "d1+partial", a.Digest())
			require.Len(t, a.Notes(), len(c.bad))
			require.Contains(t, a.Notes()[0], c.says)
			require.Contains(t, a.Notes()[0], "is ignored")

			kept, err := readPolicy(a.policyPath())
			require.NoError(t, err)
			require.True(t, a.active.Load().equal(kept), "the next agent says the same")

			require.NoError(t, a.Set(t.Context(), Declarations{Digest: "d1", Pods: []state.Declared{good}}, false))
			require.Equal(t, "d1", a.Digest())
			require.Empty(t, a.Notes())
		})
	}
}

func TestSkippedDeclarationsAreBounded(t *testing.T) {
	a := newStore(t)
	many := make([]state.Declared, maxIgnoredNotes+3)
	for i := range many {
		many[i] = fakenode.Ledger(func(d *state.Declared) {
			d.Pod = fmt.Sprintf("p-%d", i)
			d.PodUID = fmt.Sprintf("u-%d", i)
			d.Container = strings.Repeat("X", 1<<16)
		})
	}

	require.NoError(t, a.Set(t.Context(), Declarations{Digest: "d1", Pods: many}, false))
	notes := a.Notes()
	require.Len(t, notes, maxIgnoredNotes+1)
	require.Equal(t, "3 more declarations are ignored", notes[maxIgnoredNotes])
	require.Len(t, notes[0], maxIgnoredText)
}

func TestAPolicyIsHeldInMemoryUntilItCanBeSaved(t *testing.T) {
	a := newStore(t)
	disk := a.host.Disk()
	device := fakedisk.Under(t, disk)
	require.NoError(t, a.Set(t.Context(), Declarations{Digest: "d1"}, false))
	disk.Flush()

	savedDigest := func() string {
		p, err := readPolicy(a.policyPath())
		require.NoError(t, err)
		return p.Digest
	}

	device.Fail(syscall.EROFS)
	require.NoError(t, a.Set(t.Context(), Declarations{Digest: "d2", Pods: []state.Declared{fakenode.Ledger()}}, false))
	disk.Flush()
	require.Len(t, a.pods.(*fakenode.Pods).Declared, 1)
	require.Equal(t, "d2", a.Digest())
	require.Equal(t, "d1", savedDigest())

	device.Repair()
	disk.Check(t.Context())
	disk.Flush()
	require.Equal(t, "d2", savedDigest())
}

func FuzzParsePolicy(f *testing.F) {
	whole := &document{Digest: "d1", Declared: []state.Declared{fakenode.Ledger()}}
	data, err := whole.encode()
	require.NoError(f, err)
	f.Add(data)
	f.Add([]byte(`{"version":1,"sum":"","policy":null}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		p, err := parsePolicy(data)
		if err != nil {
			return
		}
		if p.check() != nil {
			t.Fatalf("%q was taken", data)
		}

		for _, d := range p.Declared {
			if checkDeclared(d) != nil {
				t.Fatalf("%q was taken with %+v", data, d)
			}
		}
	})
}

func newStore(t *testing.T) *Store {
	return Open(host.New(host.Config{StateDir: t.TempDir()}), &fakenode.Pods{}, &pool.Rules{}, slog.New(slog.DiscardHandler))
}
