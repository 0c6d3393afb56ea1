package exporter

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestHealth(t *testing.T) {
	src := new(holder)
	e := New(src, bounds(), WithHealth(&loopHealth{}))
	check(t, e, "/readyz", e.Ready(), "agent is starting: no snapshot yet")
	check(t, e, "/healthz", e.Live(), "agent is starting: no snapshot yet")

	src.Store(snapshot())
	check(t, e, "/readyz", e.Ready(), "")
	check(t, e, "/healthz", e.Live(), "")
}

func check(t *testing.T, e *Exporter, path string, err error, want string) {
	t.Helper()
	rec := get(t, e.Handler(), path, "")
	require.Equal(t, "no-store", rec.Header().Get("Cache-Control"))
	if want == "" {
		require.NoError(t, err)
		require.Equal(t, http.StatusOK, rec.Code)
		require.Equal(t, "ok\n", rec.Body.String())
		return
	}

	require.ErrorContains(t, err, want)
	require.Equal(t, http.StatusServiceUnavailable, rec.Code)
	require.Contains(t, rec.Body.String(), want)
}

func TestErrorsBeforeTheFirstTickAreErrNoSnapshot(t *testing.T) {
	e := New(new(holder), bounds())
	require.ErrorIs(t, e.Ready(), ErrNoSnapshot)
	require.ErrorIs(t, e.Live(), ErrNoSnapshot)
}

func TestReadinessFollowsTheAPIServerAndLivenessDoesNot(t *testing.T) {
	for name, c := range map[string]struct{ server, pods, want string }{
		"both are there":           {"", "", ""},
		"the API server is away":   {"ask the API server: connection refused", "", "api-server: ask the API server: connection refused"},
		"the pods have not come":   {"", "pods of this node not received yet", "pods: pods of this node not received yet"},
		"neither is there at once": {"connection refused", "not received yet", "api-server: connection refused"},
	} {
		t.Run(name, func(t *testing.T) {
			snap := snapshot()
			snap.Collectors = []state.Collector{{Name: state.CollectorAPIServer, Err: c.server}, {Name: state.CollectorPods, Err: c.pods}}
			e := New(hold(snap), bounds(), WithClock(clock))
			check(t, e, "/readyz", e.Ready(), c.want)
			check(t, e, "/healthz", e.Live(), "")
			if c.want != "" {
				require.ErrorIs(t, e.Ready(), ErrNotReady)
			}
			got := text(t, gather(t, e))
			require.Contains(t, got,
				map[bool]string{true: "mooring_api_server_reachable 1\n", false: "mooring_api_server_reachable 0\n"}[c.server == ""])
		})
	}
}

func TestWithoutKubernetesTheAPIServerIsNotSpokenOf(t *testing.T) {
	snap := snapshot()
	snap.Collectors = nil
	snap.LimitsWriter = ""
	snap.PolicyDigest = ""
	e := New(hold(snap), bounds(), WithClock(clock))
	require.NoError(t, e.Ready())
	got := text(t, gather(t, e))
	for _, name := range []string{"mooring_api_server_reachable", "mooring_limits_writer_info", "mooring_policy_info"} {
		require.NotContains(t, got, name)
	}
}

func TestPlacementErrorNeedsAPlacementPolicy(t *testing.T) {
	snap := snapshot()
	snap.Instances[0].Declared.NUMA = state.NUMANone
	all := gather(t, New(hold(snap), bounds(), WithClock(clock)))
	require.NotContains(t, of(all, snap.Instances[0].ID), "mooring_instance_placement_error")
	require.InDelta(t, 1, of(all, snap.Instances[1].ID)["mooring_instance_placement_error"], 0)
	require.NotContains(t, of(all, snap.Instances[2].ID), "mooring_instance_placement_error")
	snap.Instances[2].PlacementErr = "it was pinned by hand, and is not any more"
	all = gather(t, New(hold(snap), bounds(), WithClock(clock)))
	require.InDelta(t, 1, of(all, snap.Instances[2].ID)["mooring_instance_placement_error"], 0)
}

func TestAnInstanceOnSeveralNodesNamesThemAll(t *testing.T) {
	snap := snapshot()
	in := &snap.Instances[0]
	in.Placement = &state.Placement{Policy: state.NUMAMinimalNodes, Node: 0, Others: []int{1}}
	in.Resources.MemoryNodes = "0-1"
	all := gather(t, New(hold(snap), bounds(), WithClock(clock)))
	require.Contains(t, text(t, all), `numa_node="0-1",pod="pg-0",policy="minimal-nodes"`)
	require.InDelta(t, 1, of(all, in.ID)["mooring_instance_numa_local_ratio"], 0, "all of them are local")
}

func TestACapabilitysReasonFitsALabel(t *testing.T) {
	for name, c := range map[string]struct{ text, want string }{
		"as it is":           {"by tc", "by tc"},
		"lines become one":   {"load:\n\tno BTF\r\n", "load: no BTF"},
		"bytes that are not": {"a\xffb", "a\uFFFDb"},
		"no rune is cut":     {strings.Repeat("x", 199) + "é", strings.Repeat("x", 199) + "..."},
	} {
		t.Run(name, func(t *testing.T) { require.Equal(t, c.want, labelText(c.text, maxDetailBytes)) })
	}
}

type loopHealth struct{ stale, stuck error }

func (h *loopHealth) Stale() error { return h.stale }
func (h *loopHealth) Stuck() error { return h.stuck }

func TestSlowAgentIsLiveAndOmitsMeasurements(t *testing.T) {
	h := &loopHealth{}
	e := New(hold(snapshot()), bounds(), WithHealth(h))
	require.Contains(t, text(t, gather(t, e)), "\ndb_up{")
	h.stale = errors.New("stale")
	check(t, e, "/healthz", e.Live(), "")
	got := text(t, gather(t, e))
	require.NotRegexp(t, `\n(db_up|db_server_operation|mooring_instance_finding)`, got)
	for _, kept := range []string{"snapshot_stale 1", "snapshot_age_seconds", "instance_info", "fault_active", "capability"} {
		require.Contains(t, got, "\nmooring_"+kept)
	}

	require.Empty(t, get(t, e.Handler(), "/metrics/active", "").Body.String())
	h.stuck = errors.New("stuck")
	check(t, e, "/healthz", e.Live(), "stuck")
}
