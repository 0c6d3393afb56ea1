package discovery

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCrunSubgroupBelongsToItsContainer(t *testing.T) {
	scope := "/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod" + strings.ReplaceAll(podUID, "-", "_") +
		".slice/cri-containerd-" + cid(0) + ".scope"
	for subgroup, own := range map[string]bool{"/container": true, "/other": false, "/container/db": false} {
		node := newFakeNode(t, "v2").add(postgres(100, 1, scope+subgroup, 5432))
		in := only(t, scanPods(t, node, podWith(named("postgresql"), nil, "db")))
		require.Equal(t, scope+subgroup, in.Cgroup.Path)
		require.Equal(t, own, in.Cgroup.Shared == "", "%s: %s", subgroup, in.Cgroup.Shared)
	}
}

func TestSpecLocatesContainerBelowUnknownCgroupRoot(t *testing.T) {
	path := "/custom" + groupOf(0)
	k, _ := start(t, newFakeNode(t, "v2").add(postgres(100, 1, path, 5432)).options(), podWith(named("postgresql"), nil, "db"))
	found, err := k.Instances(t.Context())
	require.NoError(t, err)
	require.Empty(t, found.Instances)

	k.UseSpecs(func(id string) Spec { return map[string]Spec{cid(0): {CgroupPath: path}}[id] })
	found, err = k.Instances(t.Context())
	require.NoError(t, err)
	in := only(t, found)
	require.Equal(t, "bank/ledger-0/db", in.ID)
	require.Empty(t, in.Cgroup.Shared)
}

func TestSpecMountsNameTheContainer(t *testing.T) {
	spec := Spec{MountSources: []string{"/data/kubelet/pods/u1/etc-hosts", "/data/kubelet/pods/u1/containers/db/5f1c"}}
	require.Equal(t, "db", search{uid: "u1"}.identify(nil, placedServer{id: cid(0)}, spec, false).container)
}
