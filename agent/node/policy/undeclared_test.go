package policy

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestAPodsPolicyIsKnownOnlyFromTheController(t *testing.T) {
	h := host.New(host.Config{StateDir: t.TempDir()})
	open := func() *Store { return Open(h, nil, nil, slog.New(slog.DiscardHandler)) }
	inCgroup := func(path string) *state.Instance { return &state.Instance{Cgroup: state.Cgroup{Path: path}} }
	hidden := state.StatementsPolicy{Set: true, NoText: true}

	_, known := open().PoliciesOf(&state.Instance{PodUID: "plain"})
	require.False(t, known)

	require.NoError(t, open().Set(t.Context(), Declarations{
		Digest: "d", Unmatched: []string{"plain", "bank/static", "11111111-2222-3333-4444-555555555555"},
		Conflicts: []state.PodPolicies{{PodUID: "twice", Statements: []state.StatementsPolicy{hidden}}},
		Pods: []state.Declared{
			fakenode.Ledger(func(d *state.Declared) { d.Statements = hidden }),
			{Namespace: "bank", Pod: "invalid", PodUID: "invalid"},
		},
	}, false))

	restarted := open()
	for name, c := range map[string]struct {
		in            *state.Instance
		known, hidden bool
	}{
		"outside Kubernetes": {inCgroup("/system.slice/redis.service"), true, false},
		"no policy":          {&state.Instance{PodUID: "plain"}, true, false},
		"a static pod":       {&state.Instance{Namespace: "bank", Pod: "static"}, true, false},
		"found by its process": {
			inCgroup("/kubepods.slice/kubepods-pod11111111_2222_3333_4444_555555555555.slice/cri-1.scope"), true, false,
		},
		"a conflict":             {&state.Instance{PodUID: "twice"}, true, true},
		"a second server":        {inCgroup("/kubepods/pod" + fakenode.PodUID + "/abc"), true, true},
		"a new pod":              {inCgroup("/kubepods/pod99999999-2222-3333-4444-555555555555/abc"), false, false},
		"an invalid declaration": {&state.Instance{PodUID: "invalid"}, false, false},
	} {
		policies, known := restarted.PoliciesOf(c.in)
		assert.Equal(t, c.known, known, name)
		assert.Equal(t, c.hidden, len(policies.Statements) == 1 && policies.Statements[0].NoText, name)
	}
}
