package discovery

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
)

// Pod annotations. Users set the first two, and the kubelet sets the others on mirror pods.
const (
	engineAnnotation    = "mooring.dev/engine"
	containerAnnotation = "mooring.dev/container"
	// hashAnnotation contains a static pod's UID on its node. Its mirror pod has a different UID. Any
	// user can set this annotation, so staticUID trusts it only together with mirrorAnnotation.
	hashAnnotation   = "kubernetes.io/config.hash"
	mirrorAnnotation = "kubernetes.io/config.mirror"
)

// declaredEngine returns the engine from a pod's annotation or, without one, from its labels. It returns
// false if the pod is not a database, and an error if an annotation is invalid.
func declaredEngine(pod *corev1.Pod) (engine, bool, error) {
	if value, ok := pod.Annotations[engineAnnotation]; ok {
		e, known := engineNamed(state.Engine(value))
		if !known {
			return engine{}, false, fmt.Errorf("annotation %s is %q: it must be one of %s", engineAnnotation, value, engineNames())
		}
		return e, true, nil
	}
	if _, name := operators.ByLabels(pod.Labels); name != "" {
		e, known := engineNamed(name)
		return e, known, nil
	}

	if name, ok := pod.Annotations[containerAnnotation]; ok {
		return engine{}, false, fmt.Errorf("annotation %s is %q but the engine is unknown: set annotation %s to one of %s",
			containerAnnotation, name, engineAnnotation, engineNames())
	}
	return engine{}, false, nil
}
