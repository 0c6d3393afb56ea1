package daemon

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/resources/admission"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// live lets an instance use two CPUs and 3 GiB for so many hours before now.
func live(a *Agent, in state.InstanceStatus, hours int) {
	now := time.Now()
	for m := hours * 60; m >= 0; m-- {
		in.Resources.CPUUsage += 2 * time.Minute
		in.Resources.MemoryInUseBytes = 3 << 30
		in.Usage = &state.Usage{Group: &state.GroupUsage{WorkingSetBytes: 3 << 30}}
		a.profiles.Book().Add(&state.Snapshot{Time: now.Add(-time.Duration(m) * time.Minute), Instances: []state.InstanceStatus{in}})
	}
}

func TestProfilesSurviveARestartAndAreAskedFor(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	a := f.agent(t)
	s := NewServer(a, a.log)
	_, err := s.Profile(t.Context(), &agentpb.ProfileRequest{Instance: "orders"})
	require.Equal(t, codes.FailedPrecondition, status.Code(err))
	require.ErrorContains(t, err, "no profile yet")
	_, err = s.Profile(t.Context(), &agentpb.ProfileRequest{Instance: "nobody"})
	require.Equal(t, codes.InvalidArgument, status.Code(err))

	live(a, a.Snapshot().Instances[0], 30)
	ended, end := context.WithCancel(t.Context())
	end()
	a.profiles.Run(ended, a.log)
	a.Close()

	a = f.agent(t)
	require.Empty(t, a.Snapshot().Unresolved)
	s = NewServer(a, a.log)
	r, err := s.Profile(t.Context(), &agentpb.ProfileRequest{Instance: "orders"})
	require.NoError(t, err)
	require.EqualValues(t, 500, r.GetCpuMillicores())
	cpu := r.GetResources()[0]
	require.Equal(t, "cpu", cpu.GetName())
	require.Len(t, cpu.GetHours(), 168)
	require.InDelta(t, 30, cpu.GetKnownHours(), 1)

	silent, err := s.Advise(t.Context(), &agentpb.AdviseRequest{})
	require.NoError(t, err)
	require.Empty(t, silent.GetAdvice(), "a day is no week")
	require.Equal(t, cpu.GetKnownHours(), silent.GetYoung()[0].GetKnownHours())
	early, err := s.Advise(t.Context(), &agentpb.AdviseRequest{Instance: "orders", Early: true})
	require.NoError(t, err)
	require.Len(t, early.GetAdvice(), 2, "CPU and memory are too small")
	for _, x := range early.GetAdvice() {
		require.Equal(t, "raise", x.GetKind())
		require.Greater(t, x.GetProposed(), x.GetLimit())
	}
	_, err = s.Advise(t.Context(), &agentpb.AdviseRequest{Instance: "nobody"})
	require.Equal(t, codes.InvalidArgument, status.Code(err))
}

func TestASnapshotHasTheAdviceOfAWholeWeek(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.AddInstance(t, "/db/orders", "orders")
		a := f.agent(t)
		require.Nil(t, a.Snapshot().Instances[0].Advice)
		live(a, a.Snapshot().Instances[0], 170)
		a.tick(t.Context())
		require.Nil(t, a.Snapshot().Instances[0].Advice, "it was given just now")
		time.Sleep(10 * time.Minute)
		a.tick(t.Context())
		advice := a.Snapshot().Instances[0].Advice
		require.NotNil(t, advice)
		require.InDelta(t, 2500, advice.CPUMillicores, 300, "two CPUs and a quarter more")
		require.Greater(t, advice.MemoryBytes, int64(3<<30))
	})
}

func TestTicksFillAProfileFromTheKernelsFiles(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	synctest.Test(t, func(t *testing.T) {
		a := f.agent(t)
		for minute := range 75 {
			fakenode.Write(t, filepath.Join(f.Root, "cgroup/db/orders/cpu.stat"),
				fmt.Sprintf("usage_usec %d\nthrottled_usec 0\n", minute*30_000_000))
			time.Sleep(time.Minute)
			a.tick(t.Context())
		}

		r, err := NewServer(a, a.log).Profile(t.Context(), &agentpb.ProfileRequest{Instance: "orders"})
		require.NoError(t, err)
		known := 0
		for i, want := range []float64{500, 400 << 20} {
			for _, h := range r.GetResources()[i].GetHours() {
				if h.GetKnown() {
					known++
					require.InEpsilon(t, want, h.GetP95(), 0.05, r.GetResources()[i].GetName())
				}
			}
		}

		require.GreaterOrEqual(t, known, 2)
		a.Close()
	})
}

func TestDamagedProfilesAreSetAsideAndReported(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	path := filepath.Join(f.Root, "state", admission.ProfilesFile)
	fakenode.Write(t, path, "not a profile")
	a := f.agent(t)
	require.Len(t, a.Snapshot().Unresolved, 1)
	require.Contains(t, a.Snapshot().Unresolved[0], "were reset")
	require.Contains(t, a.Snapshot().Unresolved[0], admission.ProfilesFile+".damaged-")
	kept, err := filepath.Glob(path + ".damaged-*")
	require.NoError(t, err)
	require.Len(t, kept, 1)
	data, err := os.ReadFile(kept[0])
	require.NoError(t, err)
	require.Equal(t, "not a profile", string(data))
	require.NoError(t, a.profiles.Save())
	a.Close()
	require.Empty(t, f.agent(t).Snapshot().Unresolved, "the next one has a good file")
}
