package policy

import (
	"encoding/json"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/pool"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

func TestCompatPolicyFiles(t *testing.T) {
	contract.Fixture(t, "policy.json", func(t *testing.T, dir string) {
		p := contract.Filled[document]()
		p.Digest = "f65b95e0"
		p.LeftOut = nil
		p.Lines.Class = pool.Classes()[0].Name
		p.Lines.CPU = []float64{0.5, 0.6, 0.7}
		p.Lines.Memory = []float64{0.6, 0.7, 0.8}
		d := &p.Declared[0]
		d.Namespace = "db"
		d.Pod = "orders-0"
		d.Container = "postgres"
		d.Policy = "db/orders"
		d.Engine = "postgresql"
		d.Role = "primary"
		d.NUMA = "single-node"
		d.Cores = coresValues[len(coresValues)-1]
		d.Probe.Secret = "orders-probe"
		d.Probe.SocketUser = ""
		d.Probe.Read = time.Minute
		d.Probe.WritePeriod = time.Hour
		d.Probe.Write = state.WriteReplicated
		d.Probe.TLS = state.TLSVerifyCA
		d.Statements.Audit = state.AuditAll
		d.Statements.Tags = state.TagPolicy{Keys: "route", LeadingComment: "{system}|{code}"}
		d.Statements.AuditRules = state.NewAuditRules(state.AuditRule{
			Name:   "cards",
			Tables: []string{"billing.cards"},
			Access: state.AuditRead,
		})
		d.Inspection = `{"expected_version":"16"}`
		d.Limits = state.IOLimits{ReadIOPS: 100, WriteIOPS: 200, ReadBandwidth: 3e6, WriteBandwidth: 4e6, Egress: 5e6}
		p.Isolation.Protect = []string{state.ProtectCPU, state.ProtectMemory, state.ProtectDisk}
		p.Isolation.DiskIOPS = 3000
		p.Isolation.DiskBandwidth = 125e6
		p.Isolation.Grades = map[string]state.Grade{d.PodUID: state.GradeCore}
		gateway := *d
		gateway.Pod = "router-0"
		gateway.PodUID = "uid-2"
		gateway.Engine = state.MySQLGateway
		gateway.Probe = state.ProbeSpec{}
		d.Gateway = state.GatewayProcess{}
		local := *d
		local.Pod = "orders-1"
		local.PodUID = "uid-1"
		local.Probe.Secret = ""
		local.Probe.SocketUser = "postgres"
		local.Probe.TLS = state.TLSDisable
		p.Declared = append(p.Declared, local, gateway, state.Declared{Pod: "invalid"})
		p.dropInvalid()
		data, err := p.encode()
		require.NoError(t, err)
		require.NoError(t, host.WriteState(filepath.Join(dir, policyFile), data))
	}, func(t *testing.T, dir string) {
		p := compatPolicy(t, dir)
		want := 2
		if len(p.Gateways) > 0 { // the first fixture has none
			want++
		}
		require.Len(t, p.Declared, want)
		require.Len(t, p.LeftOut, 1)
		require.Equal(t, time.Hour, p.Declared[0].Probe.WritePeriod)
		require.Equal(t, "postgres", p.Declared[1].Probe.SocketUser)
		require.Equal(t, []float64{0.5, 0.6, 0.7}, p.Lines.CPU)
	})

	contract.Fixture(t, "seen.json", func(t *testing.T, dir string) {
		seen := contract.Filled[discovery.Seen]()
		seen.Container = "postgres"
		require.NoError(t, new(locationsFile).save((&Store{host: host.New(host.Config{StateDir: dir})}).seenPath(),
			map[string]discovery.Seen{"uid-0": *seen}))
	}, func(t *testing.T, dir string) {
		require.Equal(t, "postgres", compatSeen(t, dir)["uid-0"].Container)
	})
}

func compatPolicy(t *testing.T, dir string) *document {
	var stored struct{ Policy json.RawMessage }
	require.NoError(t, json.Unmarshal(contract.Read(t, dir, "policy.json"), &stored))
	p, err := readPolicy((&Store{host: host.New(host.Config{StateDir: dir})}).policyPath())
	require.NoError(t, err)
	contract.Whole(t, stored.Policy, p)
	return p
}

func compatSeen(t *testing.T, dir string) map[string]discovery.Seen {
	seen, err := new(locationsFile).read((&Store{host: host.New(host.Config{StateDir: dir})}).seenPath())
	require.NoError(t, err)
	contract.Whole(t, contract.Read(t, dir, "seen.json"), savedLocations{Version: 1, Seen: seen})
	return seen
}

func TestCompatPolicyOfARealNode(t *testing.T) {
	const podUID = "158a5e7e-2078-486b-8061-4eb26363b0d3"
	dir := contract.Copy(t, "../../daemon/testdata/release-v0.3.0/cluster")
	declared := compatPolicy(t, dir).Declared[0]
	require.Equal(t, podUID, declared.PodUID)
	require.Equal(t, 100*time.Millisecond, declared.Statements.Slow)
	require.Equal(t, "postgres", compatSeen(t, dir)[podUID].Container)

	dir = contract.Copy(t, "../../daemon/testdata/release-v0.8.0/cluster")
	p := compatPolicy(t, dir)
	require.Len(t, p.Declared, 3)
	require.Empty(t, p.LeftOut)
	require.Equal(t, "cards", p.Declared[0].Statements.AuditRules.List()[0].Name)
	require.Len(t, compatSeen(t, dir), 3)

	dir = contract.Copy(t, "../../daemon/testdata/release-v0.9.0/cluster")
	p = compatPolicy(t, dir)
	require.Len(t, p.Declared, 2)
	require.Empty(t, p.LeftOut)
	require.True(t, p.Declared[0].Probe.Inspect)
}
