package collect

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/pods"
	"github.com/mooring-dev/mooring/cmd/test/compat"
)

type fixedIdentities []pods.Identity

func (*fixedIdentities) Instances(context.Context) (pods.Result, error) { return pods.Result{}, nil }
func (f *fixedIdentities) Identities() []pods.Identity                  { return *f }
func (f *fixedIdentities) Remember(all []pods.Identity)                 { *f = all }

func TestCompatIdentities(t *testing.T) {
	want := fixedIdentities{{ID: "/db", Cgroup: "/db", PID: 7, Started: 9, Engine: "redis", PortID: "/db:6379"}}
	write := func(t *testing.T, dir string) {
		_, err := KeepIdentities(&want, dir).Instances(t.Context())
		require.NoError(t, err)
	}
	load := func(t *testing.T, dir string) {
		var got fixedIdentities
		KeepIdentities(&got, dir)
		require.Equal(t, want, got)
	}
	compat.Fixture(t, IdentitiesFile, write, load)

	dir := t.TempDir()
	compat.Write(t, dir, IdentitiesFile, []byte("{"))
	write(t, dir)
	load(t, dir)
}

func TestCompatIdentitiesOfARealNode(t *testing.T) {
	dir := compat.Copy(t, "../../testdata/release-v0.8.0/cluster")
	var got fixedIdentities
	KeepIdentities(&got, dir)
	require.Len(t, got, 3)
	compat.Whole(t, compat.Read(t, dir, IdentitiesFile), got)
}
