package faultspec

import (
	"cmp"
	"fmt"
	slashpath "path"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// MayFailLiveness reports whether a fault can make the kubelet restart a server with data, and the user has not accepted
// that. Network faults spare the kubelet's probes.
func MayFailLiveness(x *v1alpha1.ChaosExperimentSpec, engine state.Engine) bool {
	blocksProbes := x.Fault.Freeze != nil || x.Fault.StartDenied != nil
	return blocksProbes && !engine.Traits().Stateless && !Accepts(x, v1alpha1.RiskLivenessRestart)
}

// FailsLiveness reports whether such a fault lasts until the liveness probe of a container, which may be nil, can reach
// its threshold.
func FailsLiveness(x *v1alpha1.ChaosExperimentSpec, container *corev1.Container) bool {
	const (
		defaultPeriodSeconds = 10
		defaultThreshold     = 3
	)
	if container == nil || container.LivenessProbe == nil {
		return false
	}

	probe := container.LivenessProbe
	// The kernel accepts connections for a frozen server.
	if probe.TCPSocket != nil || x.Fault.StartDenied != nil && probe.Exec == nil {
		return false
	}

	period := time.Duration(cmp.Or(probe.PeriodSeconds, defaultPeriodSeconds)) * time.Second
	return x.Duration.Duration > time.Duration(cmp.Or(probe.FailureThreshold, defaultThreshold)-1)*period
}

// VolumeDoubt explains why a data directory may not survive a restart and whatever else a fault ends, or returns "".
// lost is true if it is certain not to survive. container is nil if it is unknown.
func VolumeDoubt(pod *corev1.Pod, container *corev1.Container, dataDir string, ends chaos.End) (why string, lost bool) {
	if container == nil || dataDir == "" {
		return "its data directory is unknown", false
	}
	volume := volumeOf(pod, container, dataDir)
	if volume == nil {
		return fmt.Sprintf("its data directory %q is not on a volume", dataDir), false
	}
	return doubtAbout(volume, ends)
}

func doubtAbout(volume *corev1.Volume, ends chaos.End) (why string, lost bool) {
	switch {
	case volume.ConfigMap != nil || volume.Secret != nil || volume.Projected != nil || volume.DownwardAPI != nil:
		return fmt.Sprintf("volume %q stores no data", volume.Name), false
	case ends == chaos.EndsPod && (volume.EmptyDir != nil || volume.Ephemeral != nil || volume.CSI != nil):
		return fmt.Sprintf("volume %q is deleted with the pod", volume.Name), true
	case ends == chaos.EndsPod && volume.HostPath != nil:
		return fmt.Sprintf("volume %q is a hostPath, and the next pod can run on another node", volume.Name), false
	case ends == chaos.EndsNode && volume.EmptyDir != nil && volume.EmptyDir.Medium != corev1.StorageMediumDefault:
		return fmt.Sprintf("volume %q is in memory", volume.Name), true
	}
	return "", false
}

// volumeOf returns the volume that contains a directory of a container, or nil.
func volumeOf(pod *corev1.Pod, container *corev1.Container, dir string) *corev1.Volume {
	var name, deepest string
	for _, mount := range container.VolumeMounts {
		at := slashpath.Join("/", mount.MountPath)
		if strings.HasPrefix(slashpath.Clean(dir)+"/", at+"/") && len(at) > len(deepest) {
			name = mount.Name
			deepest = at
		}
	}

	for i := range pod.Spec.Volumes {
		if pod.Spec.Volumes[i].Name == name {
			return &pod.Spec.Volumes[i]
		}
	}
	return nil
}

// DeletionRisk returns the risk that the owner of a deleted pod does not recreate it with its volumes.
func DeletionRisk(pod *corev1.Pod) chaos.Risk {
	switch effect, op, owner := operators.OnDelete(pod); effect {
	case operators.DeleteLosesData:
		exceptions := strings.ToLower(op.DeleteExceptions[:1]) + strings.TrimSuffix(op.DeleteExceptions[1:], ".")
		return chaos.Risk{Known: true, Reason: fmt.Sprintf(
			"%s would replace the server in pod %q with an empty one, and delete its volumes (%s)", op.Name, pod.Name, exceptions)}
	case operators.DeleteUnverified:
		return chaos.Risk{Reason: fmt.Sprintf("it is not verified that %s %q recreates pod %q with its data",
			owner.Kind, owner.Name, pod.Name)}
	}
	return chaos.Risk{}
}

// UnacceptedDamage is like UnmetNeeds for lasting damage, and returns one reason or "". pods are those of the policy.
// It cannot see a server's settings or its data directory, which only the agents know.
func UnacceptedDamage(x *v1alpha1.ChaosExperimentSpec, engine state.Engine, pods []corev1.Pod, requireVerified bool) string {
	name, params := Of(&x.Fault)
	if err := chaos.RiskOf(name, params, engine).Check(requireVerified); err != nil {
		return err.Error()
	}

	kind, _ := chaos.Find(name) // an unknown kind ends nothing
	for i := range pods {
		pod := &pods[i]
		if len(x.Target.Pods) > 0 && !slices.Contains(x.Target.Pods, pod.Name) {
			continue
		}
		risk := predictLoss(kind, engine, pod)
		restarted := func(c corev1.Container) bool { return FailsLiveness(x, &c) }
		switch err := risk.Check(requireVerified); {
		case err == nil:
		case chaos.NeedsSurvival(name, params, engine):
			return err.Error()
		case MayFailLiveness(x, engine) && slices.ContainsFunc(pod.Spec.Containers, restarted):
			return fmt.Sprintf("a liveness probe would restart the server, and %s: %s",
				risk.Reason, HowToAccept(v1alpha1.RiskLivenessRestart))
		}
	}
	return ""
}

// predictLoss returns the risk that the data of a pod does not survive the end of its server.
func predictLoss(kind chaos.Kind, engine state.Engine, pod *corev1.Pod) chaos.Risk {
	server := fmt.Sprintf("pod %q", pod.Name)
	survives := func(v corev1.Volume) bool {
		why, _ := doubtAbout(&v, kind.Ends)
		return why == ""
	}
	switch deletion := DeletionRisk(pod); {
	case kind.Ends == chaos.EndsPod && deletion.Reason != "":
		return deletion
	case !slices.ContainsFunc(pod.Spec.Volumes, survives):
		return chaos.SurvivalRisk(kind.Name, engine, server, "none of its volumes would survive")
	case engine.Wire() == state.WireRedis:
		return chaos.SurvivalRisk(kind.Name, engine, server, "that needs appendonly, which only its agent can confirm")
	}
	return chaos.Risk{}
}
