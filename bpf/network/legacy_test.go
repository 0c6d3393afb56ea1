package network

import (
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/cilium/ebpf"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
	"github.com/mooring-dev/mooring/cmd/test/kit/verifier419"
)

// useLegacyBuilds makes faults load the programs for Linux 4.19 until a test ends.
func useLegacyBuilds(t *testing.T) {
	before := usesLegacyClassifiers
	t.Cleanup(func() { usesLegacyClassifiers = before })

	usesLegacyClassifiers = func() bool { return true }
}

func TestObjectsSuitLinux419(t *testing.T) {
	spec, err := ebpf.LoadCollectionSpec("netfault_legacy_bpfel.o")
	require.NoError(t, err)

	kernel.UseMonotonicClock(spec)
	verifier419.Check(t, spec)
}

func TestFaultObjects(t *testing.T) {
	spec, err := loadNetfault()
	require.NoError(t, err)

	// The kernel keeps only the part of a classifier that one kind of fault needs.
	kerneltest.CheckFaultObject(t, spec, 1200)
}

func TestLegacyClassifiersRejectWhatTheyLeaveOut(t *testing.T) {
	useLegacyBuilds(t)
	for name, r := range map[string]change.NetRule{
		"statement":            {Statement: "select ?", Protocol: "mysql", SpoiltPPM: 1},
		"DNS address":          {DNSAddress: netip.MustParseAddr("192.0.2.1")},
		"corruption and delay": {CorruptPPM: 1, Delay: time.Second},
	} {
		require.ErrorIs(t, NewNamespaceFaults("/proc").Check(r), errLegacyClassifiers, name)
	}
	require.NoError(t, checkClassifiers(&change.NetRule{DNSCode: 3, Sockets: &change.NetSockets{Version: 1}}))
	require.Equal(t, kernel.Feature{Name: "net-payload", Detail: errLegacyClassifiers.Error()}, ProbeNetPayload(t.Context()))
}

func TestClassIDIsRejectedOnHybridCgroups(t *testing.T) {
	for membership, safe := range map[string]bool{
		"4:net_cls,net_prio:/\n1:name=systemd:/init.scope\n":                 true,
		"4:net_cls,net_prio:/\n1:name=systemd:/init.scope\n0::/\n":           true,
		"4:net_cls,net_prio:/\n1:name=systemd:/init.scope\n0::/init.scope\n": false,
	} {
		root := t.TempDir()
		require.NoError(t, os.Mkdir(filepath.Join(root, "1"), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(root, "1/cgroup"), []byte(membership), 0o644))
		require.Equal(t, safe, checkClassIDIsSafe(root) == nil, membership)
	}
}
