package daemon

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/faults/injector"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/policy"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/placement"
	"github.com/mooring-dev/mooring/agent/resources/resize"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestOneTenantsDeclarationDoesNotKeepAnothersFromTheNode(t *testing.T) {
	f := newFixture(t)
	pod := new(fakenode.Pods)
	f.Pods = pod
	a := f.agent(t)
	declare := func(digest, engine string, dry bool) error {
		_, err := NewServer(a, slog.New(slog.DiscardHandler)).Execute(t.Context(),
			&agentpb.ApplyRequest{DryRun: dry, Desired: &agentpb.ApplyRequest_Policy{Policy: &agentpb.Policy{
				Digest: digest, Instances: []*agentpb.Declared{
					{Namespace: "a", Pod: "pg-0", PodUid: "u1", Engine: engine, Policy: "a/pg", Numa: "none"},
					{Namespace: "b", Pod: "my-0", PodUid: "u2", Engine: "mysql", Policy: "b/my", Numa: "none"},
				},
			}}})
		return err
	}
	require.ErrorContains(t, declare("d1", "oracle", true), `engine "oracle" is unknown`)
	require.Empty(t, pod.Declared)
	require.NoError(t, declare("d1", "oracle", false))
	require.Len(t, pod.Declared, 1)
	require.Equal(t, "my-0", pod.Declared[0].Pod)
	a.tick(t.Context())
	require.Equal(t, "d1+partial", a.Snapshot().PolicyDigest)
	require.Len(t, a.Snapshot().Unresolved, 1)
	require.Contains(t, a.Snapshot().Unresolved[0], `pod "a/pg-0", declared by policy "a/pg", is ignored: engine "oracle" is unknown`)

	before, err := os.Stat(a.policyPath())
	require.NoError(t, err)
	require.NoError(t, declare("d1", "oracle", false))
	after, err := os.Stat(a.policyPath())
	require.NoError(t, err)
	require.True(t, os.SameFile(before, after), "the same again is not written")

	require.NoError(t, declare("d2", "postgresql", false))
	require.Len(t, pod.Declared, 2)
	require.Equal(t, "d2", a.policy.Digest())
}

func TestAPolicyIsKeptAndFollowed(t *testing.T) {
	f := newFixture(t)
	pod := new(fakenode.Pods)
	f.Pods = pod
	a := f.agent(t)
	declared := []state.Declared{fakenode.Ledger(func(d *state.Declared) {
		d.Pod = "ledger-1"
		d.PodUID = "u2"
	}), fakenode.Ledger()}

	require.NoError(t, a.SetPolicy(t.Context(), policy.Declarations{Digest: "d1", Pods: declared}, true))
	require.Empty(t, pod.Declared, "a dry run changes nothing")
	require.NoFileExists(t, a.policyPath())

	require.NoError(t, a.SetPolicy(t.Context(), policy.Declarations{Digest: "d1", Pods: declared}, false))
	require.ElementsMatch(t, declared, pod.Declared)
	require.Equal(t, "ledger-1", declared[0].Pod, "the caller's slice is its own")
	a.tick(t.Context())
	require.Equal(t, "d1", a.Snapshot().PolicyDigest)

	before, err := os.Stat(a.policyPath())
	require.NoError(t, err)
	pod.Declared = nil
	require.NoError(t, a.SetPolicy(t.Context(), policy.Declarations{Digest: "d1", Pods: []state.Declared{declared[1], declared[0]}}, false))
	after, err := os.Stat(a.policyPath())
	require.NoError(t, err)
	require.True(t, os.SameFile(before, after), "the same again is not written")
	require.Nil(t, pod.Declared)

	require.NoError(t, a.SetPolicy(t.Context(), policy.Declarations{Digest: "d2"}, false))
	require.Empty(t, pod.Declared)
}

func TestADamagedPolicyIsSetAsideAndNothingIsFollowed(t *testing.T) {
	whole := func(t *testing.T) []byte {
		f := newFixture(t)
		a := f.agent(t)
		require.NoError(t, a.SetPolicy(t.Context(), policy.Declarations{Digest: "d1", Pods: []state.Declared{fakenode.Ledger()}}, false))
		data, err := os.ReadFile(a.policyPath())
		require.NoError(t, err)
		return data
	}(t)
	for name, data := range map[string][]byte{
		"empty":          {},
		"half":           whole[:len(whole)/2],
		"another letter": []byte(strings.Replace(string(whole), "ledger-0", "ledger-1", 1)),
		"another form":   []byte(strings.Replace(string(whole), `"version":1`, `"version":2`, 1)),
		"no JSON":        []byte("\x00\x00\x00"),
		"nothing in it":  []byte("{}"),
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			fakenode.Write(t, filepath.Join(f.Root, "state/policy.json"), string(data))
			f.Pods = new(fakenode.Pods)
			a := f.agent(t)
			require.Empty(t, a.policy.Digest())
			require.Len(t, a.Snapshot().Unresolved, 1)
			require.Contains(t, a.Snapshot().Unresolved[0],
				"no policy is active until the controller sends it again: the saved policy is corrupted")
			kept, err := filepath.Glob(filepath.Join(f.Root, "state/policy.json.damaged-*"))
			require.NoError(t, err)
			require.Len(t, kept, 1)
			require.NoFileExists(t, a.policyPath())

			require.NoError(t,
				a.SetPolicy(t.Context(), policy.Declarations{Digest: "d2", Pods: []state.Declared{fakenode.Ledger()}}, false))
			a.tick(t.Context())
			require.Empty(t, a.Snapshot().Unresolved)
		})
	}
}

func TestAnAgentThatLooksAtNoPodsSaysSo(t *testing.T) {
	f := newFixture(t)
	a := f.agent(t)
	require.NoError(t, a.SetPolicy(t.Context(), policy.Declarations{Digest: "d1", Pods: []state.Declared{fakenode.Ledger()}}, false))
	a.tick(t.Context())
	require.Equal(t, []string{"1 pods are declared, but Kubernetes discovery is disabled: start the agent with --kubernetes"},
		a.Snapshot().Unresolved)
}

func TestTheAPIServersStateIsInTheSnapshot(t *testing.T) {
	f := newFixture(t)
	a := f.agent(t)
	collector := func(name string) state.Collector {
		a.tick(t.Context())
		for _, c := range a.Snapshot().Collectors {
			if c.Name == name {
				return c
			}
		}
		return state.Collector{Name: "none"}
	}
	require.Equal(t, "none", collector(state.CollectorAPIServer).Name)
	a = f.inCluster(t, a, fakenode.APIServer{Err: os.ErrDeadlineExceeded})
	f.Pods.SyncErr = discovery.ErrNotSynced
	require.Contains(t, collector(state.CollectorAPIServer).Err, "timeout")
	require.NotEmpty(t, collector(state.CollectorPods).Err)
	require.Empty(t, a.Snapshot().LimitsWriter)
	a = f.inCluster(t, a, fakenode.APIServer{ServesResize: new(false)})
	require.Empty(t, collector(state.CollectorAPIServer).Err)
	require.Empty(t, collector(state.CollectorPods).Err)
	require.Equal(t, "agent", a.Snapshot().LimitsWriter)
}

func TestKubeletOwnsPodLimits(t *testing.T) {
	f := newFixture(t)
	in := f.AddInstance(t, "/db/orders", "orders")
	in.Source = "kubernetes"
	in.Namespace = "bank"
	in.Pod = "orders-0"
	f.AddInstance(t, "/db/alone", "alone")
	f.AddInstance(t, "/kubepods.slice/kubepods-pod1.slice/cri-containerd-1.scope", "unknown")
	a := f.agent(t)
	a = f.inCluster(t, a, fakenode.APIServer{})
	want := cgroup.Size{CPUMillicores: new(int64(1000))}
	for _, c := range []struct {
		name   string
		serves *bool
		o      resize.Options
		says   string
	}{
		{
			"kubelet writes", new(true), resize.Options{DryRun: true},
			`the kubelet manages the limits of pod "bank/orders-0": use ` + "`kubectl mooring resize`, or --raw",
		},
		{"kubelet writes, forced", new(true), resize.Options{DryRun: true, Force: true}, "the kubelet manages the limits"},
		{"kubelet writes, raw", new(true), resize.Options{DryRun: true, Raw: true}, ""},
		{"not known who", nil, resize.Options{DryRun: true}, "the API server has not responded yet"},
		{"not known who, raw", nil, resize.Options{DryRun: true, Raw: true}, ""},
		{"the agent writes", new(false), resize.Options{DryRun: true}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			*f.API = fakenode.APIServer{ServesResize: c.serves}
			_, err := a.Resize(t.Context(), "orders", want, c.o)
			if c.says == "" {
				require.NoError(t, err)
			} else {
				require.ErrorIs(t, err, reject.ErrRefused)
				require.ErrorContains(t, err, c.says)
			}

			_, err = a.Resize(t.Context(), "unknown", want, c.o)
			require.Equal(t, c.says != "", err != nil, "a server in a pod that nothing declares: %v", err)
			_, err = a.Resize(t.Context(), "alone", want, c.o)
			require.NoError(t, err, "a server outside Kubernetes has no kubelet")
		})
	}
}

func TestRecreatedPodIsNotTheTarget(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders").PodUID = "u1"
	a := f.agent(t)
	want := cgroup.Size{CPUMillicores: new(int64(1000))}
	_, err := a.Resize(t.Context(), "orders", want, resize.Options{DryRun: true, PodUID: "u1"})
	require.NoError(t, err)
	_, err = a.Resize(t.Context(), "orders", want, resize.Options{PodUID: "u2"})
	require.ErrorIs(t, err, reject.ErrRefused)
	require.ErrorContains(t, err, "the pod was recreated")
	_, err = a.Place(t.Context(), "orders", "", nil, placement.Options{PodUID: "u2"})
	require.ErrorContains(t, err, "the pod was recreated")
	_, _, err = a.StartFault(t.Context(), chaos.Spec{UID: "f", Kind: "freeze", Instance: "orders", Duration: time.Second},
		injector.Options{PodUID: "u2"})
	require.ErrorContains(t, err, "the pod was recreated")
}

func TestARequestThatIsGivenUpBeforeItsTurnChangesNothing(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	a := f.agent(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := a.Resize(ctx, "orders", cgroup.Size{CPUMillicores: new(int64(1000))}, resize.Options{})
	require.ErrorIs(t, err, context.Canceled)
	_, err = a.Place(ctx, "orders", "", nil, placement.Options{})
	require.ErrorIs(t, err, context.Canceled)
	spec := chaos.Spec{UID: "late", Kind: "freeze", Instance: "orders", Duration: time.Second}
	_, _, err = a.StartFault(ctx, spec, injector.Options{})
	require.ErrorIs(t, err, context.Canceled)
	// Withdrawn while its request was on its way.
	_, err = a.StopFault("late")
	require.ErrorIs(t, err, reject.ErrInvalid)
	_, _, err = a.StartFault(t.Context(), spec, injector.Options{})
	require.ErrorIs(t, err, reject.ErrRefused)
	require.ErrorContains(t, err, "canceled before it started")
}
