package collect

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/statedisk"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakedisk"
)

type fixedIdentities []discovery.Identity

func (*fixedIdentities) Instances(context.Context) (discovery.Result, error) {
	return discovery.Result{}, nil
}
func (f *fixedIdentities) Identities() []discovery.Identity  { return *f }
func (f *fixedIdentities) Remember(all []discovery.Identity) { *f = all }

func TestCompatIdentities(t *testing.T) {
	want := fixedIdentities{{ID: "/db", Cgroup: "/db", PID: 7, Started: 9, Engine: "redis", PortID: "/db:6379"}}
	write := func(t *testing.T, dir string) {
		disk := statedisk.New(dir)
		_, err := KeepIdentities(&want, disk).Instances(t.Context())
		require.NoError(t, err)
		disk.Flush()
	}
	load := func(t *testing.T, dir string) {
		var got fixedIdentities
		KeepIdentities(&got, statedisk.New(dir))
		require.Equal(t, want, got)
	}
	contract.Fixture(t, IdentitiesFile, write, load)

	dir := t.TempDir()
	contract.Write(t, dir, IdentitiesFile, []byte("{"))
	write(t, dir)
	load(t, dir)
}

func TestCompatIdentitiesOfARealNode(t *testing.T) {
	dir := contract.Copy(t, "../../daemon/testdata/release-v0.8.0/cluster")
	var got fixedIdentities
	KeepIdentities(&got, statedisk.New(dir))
	require.Len(t, got, 3)
	contract.Whole(t, contract.Read(t, dir, IdentitiesFile), got)
}

func TestAScanDoesNotWaitForTheStateDisk(t *testing.T) {
	dir := t.TempDir()
	disk := statedisk.New(dir)
	device := fakedisk.Under(t, disk)
	device.Fail(statedisk.ErrStalled)

	want := fixedIdentities{{ID: "/db", Cgroup: "/db", PID: 7}}
	_, err := KeepIdentities(&want, disk).Instances(t.Context())
	require.NoError(t, err)

	device.Repair()
	disk.Flush()

	var got fixedIdentities
	KeepIdentities(&got, statedisk.New(dir))
	require.Equal(t, want, got)
}
