package chaos

import (
	"errors"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestRisks(t *testing.T) {
	const (
		safe       = "safe"
		unverified = "unverified"
		known      = "known"
	)
	for _, c := range []struct {
		kind   string
		engine state.Engine
		params map[string]string
		want   string
	}{
		{"io-error", state.TiKV, map[string]string{"operations": "read", "path": "db"}, known},
		{"file-missing", state.TiKV, nil, known},
		{"file-denied", state.TiKV, nil, known},
		{"descriptor-exhaustion", state.TiKV, nil, known},
		{"io-error", state.TiKV, map[string]string{"accept": damage}, safe},
		{"io-error", state.TiKV, map[string]string{"directory": "log"}, unverified},
		{"disk-full", state.TiKV, nil, unverified},
		{"freeze", state.TiKV, nil, safe},
		{"io-error", state.PostgreSQL, nil, unverified},
		{"disk-full", state.PostgreSQL, map[string]string{"path": "pg_wal"}, unverified},
		{"file-denied", state.PostgreSQL, map[string]string{"path": "base/pgsql_tmp/../../pg_wal"}, unverified},
		{"disk-full", state.PostgreSQL, map[string]string{"path": "base/pgsql_tmp"}, safe},
		{"disk-fill", state.PostgreSQL, nil, safe},
		{"node-restart", state.PostgreSQL, nil, safe},
		{"node-power-off", state.TiKV, nil, unverified},
		{"node-isolate", state.TiKV, nil, safe},
		{"pod-kill", state.TiKV, nil, safe},
		{"io-error", state.OpenGauss, nil, unverified},
		{"io-error", state.MariaDB, nil, unverified},
		{"process-kill", state.MariaDB, nil, safe},
		{"process-kill", state.Valkey, nil, unverified},
		{"container-kill", state.OceanBase, nil, unverified},
		{"container-kill", state.PgBouncer, nil, safe},
		{"process-kill", "an engine without a description", nil, unverified},
	} {
		risk := RiskOf(c.kind, c.params, c.engine)
		require.Equal(t, c.want == known, risk.Check(false) != nil, "%+v with verification turned off", c)
		require.Equal(t, c.want != safe, risk.Check(true) != nil, "%+v", c)
	}
}

func TestPlanRejectsWhatDamagesTiKV(t *testing.T) {
	spec := Spec{UID: "a", Kind: "io-error", Instance: "kv", Duration: MaxDuration}
	to := Target{Instance: state.Instance{ID: "kv", Engine: state.TiKV}}
	_, err := Plan(spec, to, nil, func(string) state.Capability { return state.Capability{OK: true} }, 0)
	require.ErrorContains(t, err, "refuses to start until the store is replaced: set accept=damage")
}

// A kind is harmless only by decision, so a new one fails this test until it is listed or has the parameter accept.
func TestEveryKindIsClassified(t *testing.T) {
	harmless := []string{
		"net-delay", "net-loss", "net-duplicate", "net-reorder", "net-corrupt", "net-bandwidth", "net-impair", "net-partition",
		"net-refuse", "net-reset", "dns-error", "dns-wrong", "dns-delay", "statement-delay", "statement-error", "start-denied",
		"freeze", "scheduling-delay", "cpu-throttle", "memory-pressure", "disk-throttle", "disk-delay", "process-hang",
		"cpu-burn", "memory-load", "io-hang", "connection-flood", "port-occupied", "table-lock", "query-burst",
		// The node's administrator has allowed each of these.
		"custom-command", "node-isolate",
	}
	for _, k := range Kinds() {
		accepts := slices.ContainsFunc(k.Params, func(p Param) bool { return p.Name == "accept" })
		require.NotEqual(t, slices.Contains(harmless, k.Name), accepts, k.Name)
	}

	for _, f := range state.Engines() {
		d := f.Engine.Description()
		for _, name := range slices.AppendSeq(slices.Concat(d.RecoversFrom, d.RecoversOnTemporaryFiles), maps.Keys(d.DamagingFaults)) {
			k, err := Find(name)
			require.NoError(t, err)
			require.True(t, k.harmful(), "%s lists %s", f.Engine, name)
		}
	}
}

func TestAFaultThatEndsAServerNeedsItsPersistence(t *testing.T) {
	persistent := Target{Instance: state.Instance{Engine: state.Redis}}
	volatile := persistent
	volatile.Persistence = errors.New("it writes no file")
	for _, kind := range []string{"process-kill", "container-kill", "pod-kill", "service-stop", "node-restart", "node-power-off"} {
		require.Zero(t, RiskOn(Spec{Kind: kind}, persistent), kind)
		require.ErrorContains(t, RiskOn(Spec{Kind: kind}, volatile).Check(true), "it writes no file: set accept=damage", kind)
		require.Zero(t, RiskOn(Spec{Kind: kind, Params: map[string]string{"accept": damage}}, volatile), kind)
	}
	require.Zero(t, RiskOn(Spec{Kind: "net-delay"}, volatile))
}
