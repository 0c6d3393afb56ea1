package wiring

import (
	"maps"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	policyv1 "k8s.io/api/policy/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/resources/fit/podspec"
)

// NewScheme returns a scheme with the types that the controller reads and writes.
func NewScheme() *runtime.Scheme {
	s := runtime.NewScheme()
	utilruntime.Must(corev1.AddToScheme(s))
	utilruntime.Must(policyv1.AddToScheme(s))
	utilruntime.Must(storagev1.AddToScheme(s))
	utilruntime.Must(v1alpha1.AddToScheme(s))
	// The webhook needs these types.
	utilruntime.Must(admissionregistrationv1.AddToScheme(s))
	utilruntime.Must(authorizationv1.AddToScheme(s))
	utilruntime.Must(coordinationv1.AddToScheme(s))
	utilruntime.Must(discoveryv1.AddToScheme(s))
	return s
}

// CacheOptions makes the cache store only the pod fields that the controller reads. Whole pods would use
// too much memory in a large cluster.
func CacheOptions() cache.Options {
	// The controller never modifies a cached pod, so the cache need not copy pods.
	noCopy := true
	return cache.Options{
		DefaultTransform: Strip,
		ByObject:         map[client.Object]cache.ByObject{&corev1.Pod{}: {Transform: Strip, UnsafeDisableDeepCopy: &noCopy}},
	}
}

// Strip reduces an object before it is cached. It may modify the object, and does nothing the second time.
func Strip(o any) (any, error) {
	switch o := o.(type) {
	case *corev1.Pod:
		return stripPod(o)
	case *corev1.Service:
		return stripService(o), nil
	}
	return cache.TransformStripManagedFields()(o)
}

// stripService keeps where a Service leads, and how clients reach it.
func stripService(s *corev1.Service) *corev1.Service {
	s.ObjectMeta = metav1.ObjectMeta{Namespace: sharedText(s.Namespace), Name: s.Name, UID: s.UID, ResourceVersion: s.ResourceVersion}
	s.Status = corev1.ServiceStatus{}
	s.Spec = corev1.ServiceSpec{
		Type:                     sharedText(s.Spec.Type),
		Selector:                 sharedLabels(s.Spec.Selector),
		ClusterIP:                s.Spec.ClusterIP,
		Ports:                    s.Spec.Ports,
		PublishNotReadyAddresses: s.Spec.PublishNotReadyAddresses,
	}
	return s
}

// stripPod reduces a pod to its identity, location and readiness. A resize reads the
// containers from the API server instead. An unready pod keeps its containers' resources, because its
// agent may not have found it yet. Autoscaling needs pending resizes and OOM kills, and diagnose the last exit.
// What decides where the pod fits is kept in a packed form.
func stripPod(pod *corev1.Pod) (*corev1.Pod, error) {
	if _, stripped := pod.Annotations[podspec.Annotation]; stripped {
		return pod, nil
	}

	out := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace:         sharedText(pod.Namespace),
			Name:              pod.Name,
			UID:               pod.UID,
			ResourceVersion:   pod.ResourceVersion,
			Generation:        pod.Generation,
			Labels:            sharedLabels(pod.Labels),
			CreationTimestamp: pod.CreationTimestamp,
			DeletionTimestamp: pod.DeletionTimestamp,
			OwnerReferences:   sharedOwners(pod.OwnerReferences),
		},
		Spec: corev1.PodSpec{NodeName: pod.Spec.NodeName, HostNetwork: pod.Spec.HostNetwork},
		Status: corev1.PodStatus{
			Phase: sharedText(pod.Status.Phase), PodIP: pod.Status.PodIP, PodIPs: pod.Status.PodIPs, StartTime: pod.Status.StartTime,
			NominatedNodeName: pod.Status.NominatedNodeName, QOSClass: sharedText(pod.Status.QOSClass),
		},
	}
	packed, err := podspec.Pack(pod)
	if err != nil {
		return nil, err
	}
	out.Annotations = packed
	if networks, ok := pod.Annotations[kube.NetworkStatusAnnotation]; ok {
		out.Annotations = maps.Clone(packed)
		out.Annotations[kube.NetworkStatusAnnotation] = networks
	}
	if revision := operators.PodRevision(pod); revision != "" {
		annotations := map[string]string{operators.RevisionAnnotation: revision}
		maps.Copy(annotations, out.Annotations)
		out.Annotations = annotations
	}
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodReady {
			out.Status.Conditions = []corev1.PodCondition{
				{Type: corev1.PodReady, Status: sharedText(c.Status), LastTransitionTime: c.LastTransitionTime},
			}
		}
	}
	if len(out.Status.Conditions) == 0 || out.Status.Conditions[0].Status != corev1.ConditionTrue {
		for _, c := range pod.Spec.Containers {
			out.Spec.Containers = append(out.Spec.Containers, corev1.Container{Name: c.Name, Resources: c.Resources})
		}
	}
	if c := kube.PendingResize(pod); c != nil {
		out.Status.Conditions = append(out.Status.Conditions, corev1.PodCondition{Type: c.Type, Status: c.Status})
	}
	for _, s := range pod.Status.ContainerStatuses {
		if s.LastTerminationState.Terminated != nil || s.State.Terminated != nil && pod.Status.Phase != corev1.PodSucceeded {
			out.Status.ContainerStatuses = append(out.Status.ContainerStatuses, corev1.ContainerStatus{
				Name: s.Name, RestartCount: s.RestartCount, State: s.State, LastTerminationState: s.LastTerminationState,
			})
		}
	}
	return out, nil
}

// NodeOf computes the index kube.PodsByNode.
func NodeOf(o client.Object) []string {
	pod, ok := o.(*corev1.Pod)
	if !ok || pod.Spec.NodeName == "" {
		return nil
	}
	return []string{pod.Spec.NodeName}
}
