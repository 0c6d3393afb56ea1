package kube

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
)

func TestOnlyUrgentRequestsSkipTheRateLimit(t *testing.T) {
	pod := &corev1.Pod{}
	pod.Name = "known-to-the-unlimited-client"

	limited := fake.NewClientBuilder().Build()
	c := &Client{Client: limited, Live: limited}
	c.SetUnlimited(fake.NewClientBuilder().WithObjects(pod).Build())

	name := client.ObjectKeyFromObject(pod)
	require.True(t, apierrors.IsNotFound(c.Live.Get(t.Context(), name, pod.DeepCopy())))
	require.True(t, apierrors.IsNotFound(c.Annotate(t.Context(), pod.DeepCopy(), "key", "value")))

	urgent := Urgent(t.Context())
	require.NoError(t, c.Live.Get(urgent, name, pod))
	require.NoError(t, c.Annotate(urgent, pod, "key", "value"))

	running := pod.DeepCopy()
	running.Status.Phase = corev1.PodRunning
	require.NoError(t, c.WriteStatus(urgent, pod, running))
}
