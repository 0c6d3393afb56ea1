package integration

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

var claim = corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}

// storeDataOn puts the data directory of a member on a volume.
func (w *world) storeDataOn(i int, source corev1.VolumeSource) {
	pod := w.pod(i)
	pod.Spec.Volumes = []corev1.Volume{{Name: "data", VolumeSource: source}}
	pod.Spec.Containers[0].VolumeMounts = []corev1.VolumeMount{{Name: "data", MountPath: "/data"}}
	w.update(pod)
	for _, in := range w.agents.nodes[pod.Spec.NodeName].reply.Instances {
		in.DataDir = "/data/db"
	}
}

// reportPersistence sets the answer of all agents. It is nil if they have lost the server.
func (w *world) reportPersistence(p *agentpb.Persistence) {
	w.agents.persistence = func(string) *agentpb.Persistence { return p }
}

func TestPodKillNeedsAVolumeThatSurvives(t *testing.T) {
	w := newWorld(t)
	w.fresh(newInstallation)
	w.setOwner(1, "apps/v1", "StatefulSet")
	kill := v1alpha1.Fault{PodKill: &v1alpha1.PodKill{}}
	w.requirePlan(w.planFault(kill), "Unverified", "its data directory is unknown", "accept=damage")
	w.storeDataOn(1, claim)
	w.requirePlan(w.planFault(kill), "DryRun")
	w.storeDataOn(1, corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}})
	w.requirePlan(w.planFault(kill), "LastingDamage", `volume "data" is deleted with the pod`)
	w.requirePlan(w.planFault(v1alpha1.Fault{PodKill: &v1alpha1.PodKill{Accept: v1alpha1.Damage}}), "DryRun")
}

func TestPodKillNeedsAServerWithPersistence(t *testing.T) {
	w := operated(t, "redis", "", "a=b", "", "", "")
	w.fresh(newInstallation)
	w.setOwner(1, "apps/v1", "StatefulSet")
	w.storeDataOn(1, claim)
	kill := v1alpha1.Fault{PodKill: &v1alpha1.PodKill{}}
	w.reportPersistence(&agentpb.Persistence{Doubt: "it writes no append-only file"})
	w.requirePlan(w.planFault(kill), "Unverified", "it writes no append-only file", "accept=damage")
	w.reportPersistence(nil)
	w.requirePlan(w.planFault(kill), "Unverified", "has lost the server")
	w.reportPersistence(&agentpb.Persistence{})
	w.requirePlan(w.planFault(kill), "DryRun")
}

func TestANodeRestartNeedsTheDataOfEveryDatabaseToSurvive(t *testing.T) {
	w := nodeWorld(t)
	w.fresh(newInstallation)
	w.storeDataOn(1, corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{Medium: corev1.StorageMediumMemory}})
	w.requirePlan(w.planFault(v1alpha1.Fault{NodeRestart: &v1alpha1.NodeFault{}}), "LastingDamage", "is in memory")
	w.requirePlan(w.planFault(v1alpha1.Fault{NodeRestart: &v1alpha1.NodeFault{Accept: v1alpha1.Damage}}), "DryRun")
	w.storeDataOn(1, claim)
	w.requirePlan(w.planFault(v1alpha1.Fault{NodeRestart: &v1alpha1.NodeFault{}}), "Unverified", `pod "shop/pg-1"`)
}

func TestAFreezeThatFailsALivenessProbeNeedsDataThatSurvives(t *testing.T) {
	w := newWorld(t)
	w.fresh(newInstallation)
	freeze := v1alpha1.Fault{Freeze: &v1alpha1.Freeze{}}
	w.requirePlan(w.planFault(freeze), "DryRun")
	pod := w.pod(1)
	pod.Spec.Containers[0].LivenessProbe = &corev1.Probe{FailureThreshold: 1}
	w.update(pod)
	w.requirePlan(w.planFault(freeze), "Unverified", "liveness probe", "--accept-risk liveness-restart")
	w.storeDataOn(1, claim)
	w.requirePlan(w.planFault(freeze), "DryRun")
}

func TestAKillNeedsToKnowWhatACrashLoses(t *testing.T) {
	w := newWorld(t)
	w.fresh(newInstallation)
	w.setOwner(1, "apps/v1", "StatefulSet")
	w.storeDataOn(1, claim)
	w.changePolicy(func(p *v1alpha1.DatabasePolicySpec) {
		p.Inspection = &v1alpha1.InspectionSpec{Exemptions: []v1alpha1.Exemption{{Check: "durability", Reason: "a test system"}}}
	})
	kill := v1alpha1.Fault{PodKill: &v1alpha1.PodKill{}}

	w.agents.crashLoss = nil
	w.requirePlan(w.planFault(kill), "Unverified", "has lost the server")
	w.agents.crashLoss = &agentpb.CrashLoss{Doubt: "its agent cannot log in"}
	w.requirePlan(w.planFault(kill), "Unverified", "cannot log in")
	w.agents.crashLoss = &agentpb.CrashLoss{Loss: "staging is unlogged"}
	w.requirePlan(w.planFault(kill), "LastingDamage", "staging is unlogged", "accept=damage")
	w.requirePlan(w.planFault(v1alpha1.Fault{PodKill: &v1alpha1.PodKill{Accept: v1alpha1.Damage}}), "DryRun")
	require.Equal(t, "durability", w.agents.crashRequest.GetExemptions()[0].GetCheck())

	pod := w.pod(1)
	pod.Spec.Containers[0].LivenessProbe = &corev1.Probe{FailureThreshold: 1}
	w.update(pod)
	w.requirePlan(w.planFault(v1alpha1.Fault{Freeze: &v1alpha1.Freeze{}}), "Unverified", "staging is unlogged", "liveness-restart")
}
