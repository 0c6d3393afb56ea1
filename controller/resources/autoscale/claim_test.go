package autoscale

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

func TestClaimOfAStoppedServerMustHoldItsData(t *testing.T) {
	c := newCluster()
	claim := &corev1.PersistentVolumeClaim{}
	m := c.members[0]
	claim.Name = "only"
	m.missing = kube.Reject("Unresolved", "no server")
	require.NoError(t, yaml.Unmarshal([]byte(`{volumes: [{name: a, persistentVolumeClaim: {claimName: only}}],
containers: [{name: db, volumeMounts: [{name: a, mountPath: /claim}]}]}`), &m.Pod.Spec))
	live := fake.NewClientBuilder().WithObjects(m.Pod, claim).Build()
	p := &pass{Reconciler: &Reconciler{kube: &kube.Client{Live: live}}, policy: c.policy}
	for dir, found := range map[string]bool{"": true, "/claim/data": true, "/local/data": false} {
		c.size.Container = "db"
		c.size.DataDirectory = dir
		got, no := p.claimOf(t.Context(), c, m, dataDirectory)
		require.Equal(t, found, got != nil, "%q: %v", dir, no)
	}
}

func TestClaimOfALogMustBeItsOwn(t *testing.T) {
	c := newCluster()
	m := c.members[0]
	c.size.Container = "db"
	c.size.DataDirectory = "/data"
	require.NoError(t, yaml.Unmarshal([]byte(`{
volumes: [{name: a, persistentVolumeClaim: {claimName: data}}, {name: b, persistentVolumeClaim: {claimName: wal}}],
containers: [{name: db, volumeMounts: [{name: a, mountPath: /data}, {name: b, mountPath: /wal}]}]}`), &m.Pod.Spec))

	claim := &corev1.PersistentVolumeClaim{}
	claim.Name = "wal"
	live := fake.NewClientBuilder().WithObjects(m.Pod, claim).Build()
	p := &pass{Reconciler: &Reconciler{kube: &kube.Client{Live: live}}, policy: c.policy}

	c.size.LogDirectory = "/wal/pg_wal"
	got, no := p.claimOf(t.Context(), c, m, logDirectory)
	require.Nil(t, no)
	require.Equal(t, "wal", got.Name)

	for _, dir := range []string{"/data/pg_wal", "/local/pg_wal"} {
		c.size.LogDirectory = dir
		_, no = p.claimOf(t.Context(), c, m, logDirectory)
		require.Equal(t, "NoClaim", no.Reason, dir)
	}
}
