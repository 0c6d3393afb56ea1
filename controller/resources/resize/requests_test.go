package resize

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

func TestOnlyTheDeferredResizeIsWithdrawn(t *testing.T) {
	var pod corev1.Pod
	require.NoError(t, yaml.Unmarshal([]byte(`{conditions: [{type: PodResizePending, status: "True", reason: Deferred}],
containerStatuses: [{name: db, restartCount: 1, resources: {limits: {cpu: 1, memory: 2Gi}}}]}`), &pod.Status))
	r := &Reconciler{kube: &kube.Client{Client: fake.NewClientBuilder().Build()}, now: time.Now}
	x := &v1alpha1.ResizeTargetStatus{Container: "db", StartedAt: kube.MicroTime(time.Now().Add(-time.Minute))}
	var granted, deferred v1alpha1.InstanceResize
	granted.Spec.Resources.Memory = new(resource.MustParse("2Gi"))
	deferred.Spec.Resources.CPU = new(resource.MustParse("2"))
	require.False(t, r.deferredTooLong(t.Context(), &granted, x, &pod))
	require.True(t, r.deferredTooLong(t.Context(), &deferred, x, &pod))
}
