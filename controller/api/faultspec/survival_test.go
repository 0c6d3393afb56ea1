package faultspec

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestWhichVolumesSurvive(t *testing.T) {
	var pod corev1.Pod
	require.NoError(t, yaml.UnmarshalStrict([]byte(`spec:
  containers:
  - volumeMounts:
    - {name: scratch, mountPath: /data/scratch/}
    - {name: claim, mountPath: /data}
    - {name: memory, mountPath: /memory}
    - {name: host, mountPath: /host}
    - {name: ephemeral, mountPath: /ephemeral}
  volumes:
  - {name: claim, persistentVolumeClaim: {claimName: a}}
  - {name: scratch, emptyDir: {}}
  - {name: memory, emptyDir: {medium: Memory}}
  - {name: host, hostPath: {path: /a}}
  - {name: ephemeral, ephemeral: {}}`), &pod))

	for dir, want := range map[string][3]bool{
		"/data":            {true, true, true},
		"/data/db":         {true, true, true},
		"/data/scratch/db": {true, true, false},
		"/ephemeral":       {true, true, false},
		"/host":            {true, true, false},
		"/memory":          {true, false, false},
		"/database":        {},
		"":                 {},
	} {
		for i, ends := range []chaos.End{chaos.EndsServer, chaos.EndsNode, chaos.EndsPod} {
			why, _ := VolumeDoubt(&pod, &pod.Spec.Containers[0], dir, ends)
			require.Equal(t, want[i], why == "", "%q, end %d: %s", dir, ends, why)
		}
	}
}

func TestWhichFreezesFailALivenessProbe(t *testing.T) {
	fails := func(length time.Duration, probe *corev1.Probe) bool {
		x := &v1alpha1.ChaosExperimentSpec{Fault: v1alpha1.Fault{Freeze: &v1alpha1.Freeze{}}, Duration: metav1.Duration{Duration: length}}
		return FailsLiveness(x, &corev1.Container{LivenessProbe: probe})
	}
	exec := &corev1.Probe{ProbeHandler: corev1.ProbeHandler{Exec: &corev1.ExecAction{}}}
	require.True(t, fails(21*time.Second, exec))
	require.False(t, fails(20*time.Second, exec))
	require.False(t, fails(time.Hour, nil))
	require.False(t, fails(time.Hour, &corev1.Probe{ProbeHandler: corev1.ProbeHandler{TCPSocket: &corev1.TCPSocketAction{}}}))
}
