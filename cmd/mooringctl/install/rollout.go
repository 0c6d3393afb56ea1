package install

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// WaitReady waits until the controller and all agents run the installed version and are ready. It returns early if a
// pod cannot pull its image or keeps crashing.
func (c *Cluster) WaitReady(ctx context.Context, namespace string, timeout time.Duration) error {
	watcher := c.newPodWatcher(namespace, "check --registry and --tag, push the image, or specify --image-pull-secret")
	err := c.waitFor(ctx, time.Now().Add(timeout), func() (string, error) {
		controller, err := watcher.deployment(ctx, controllerName)
		if err != nil {
			return "", err
		}

		agents, err := watcher.daemonSet(ctx, agentName)
		if controller != "" && agents != "" {
			return controller + " and " + agents, err
		}
		if controller+agents != "" || err != nil {
			return controller + agents, err
		}
		if canary, err := watcher.deployment(ctx, canaryName); canary != "" || err != nil {
			return canary, err
		}
		return c.pendingWebhook(ctx)
	})
	return withNextStep(err, "the rollout continues; check `kubectl -n "+namespace+" get pods -o wide`, "+
		"then run the command again")
}

// podWatcher follows the pods of workloads over several polls.
type podWatcher struct {
	*Cluster
	namespace  string
	pullAdvice string
	// pullFailing is when a pod was first seen unable to pull an image.
	pullFailing map[types.UID]time.Time
	// restarts is the restart count with which a container was first seen.
	restarts map[string]int32
}

func (c *Cluster) newPodWatcher(namespace, pullAdvice string) *podWatcher {
	return &podWatcher{c, namespace, pullAdvice, map[types.UID]time.Time{}, map[string]int32{}}
}

// deployment returns what is pending in the rollout, or "" if it is complete or there is no such Deployment.
func (w *podWatcher) deployment(ctx context.Context, name string) (string, error) {
	d, err := getTyped[appsv1.Deployment](ctx, w.Cluster, w.namespace, name)
	if d == nil {
		return "", err
	}

	want := *d.Spec.Replicas
	status := d.Status
	if want == 0 && name == controllerName {
		return "", fmt.Errorf("the controller is scaled to 0 replicas; run `kubectl -n %s scale deployment %s "+
			"--replicas 2`, then run the command again", w.namespace, name)
	}
	if status.ObservedGeneration >= d.Generation && status.UpdatedReplicas == want && status.Replicas == want &&
		status.AvailableReplicas == want {
		return "", nil
	}

	ready := min(status.UpdatedReplicas, status.AvailableReplicas)
	if status.ObservedGeneration < d.Generation {
		ready = 0
	}

	cause, err := w.diagnose(ctx, name, d.Spec.Template.Spec)
	for _, condition := range status.Conditions {
		if condition.Type == appsv1.DeploymentReplicaFailure && condition.Status == corev1.ConditionTrue {
			cause = "; " + condition.Message
		}
	}
	return fmt.Sprintf("%s (%d of %d pods ready%s)", name, ready, want, cause), err
}

// daemonSet returns what is pending in the rollout, or "" if it is complete.
func (w *podWatcher) daemonSet(ctx context.Context, name string) (string, error) {
	d, err := getTyped[appsv1.DaemonSet](ctx, w.Cluster, w.namespace, name)
	if err != nil {
		return "", err
	}
	if d == nil {
		return "", fmt.Errorf("DaemonSet/%s was deleted during the rollout; run the command again", name)
	}

	want := d.Status.DesiredNumberScheduled
	status := d.Status
	switch {
	case status.ObservedGeneration < d.Generation:
		return name + " (rollout not started)", nil
	case want == 0 && name == agentName:
		return name + " (no node matches its node selector and tolerations)", nil
	case status.UpdatedNumberScheduled == want && status.NumberAvailable == want:
		return "", nil
	}

	cause, err := w.diagnose(ctx, name, d.Spec.Template.Spec)
	if cause == "" && status.CurrentNumberScheduled < want {
		cause = w.lastFailure(ctx, d.UID)
	}
	if cause == "" {
		if down := w.unreadyNodes(ctx); len(down) > 0 {
			cause = "; nodes that are not ready: " + abbreviate(down)
		}
	}

	ready := min(status.UpdatedNumberScheduled, status.NumberAvailable)
	return fmt.Sprintf("%s (%d of %d nodes ready%s)", name, ready, want, cause), err
}

// diagnose returns why a pod is not starting, with a leading separator, or an error if waiting cannot help.
func (w *podWatcher) diagnose(ctx context.Context, workload string, template corev1.PodSpec) (string, error) {
	pods, err := w.pods(ctx, w.namespace, workload)
	if err != nil {
		return "", err
	}

	cause := ""
	for _, pod := range pods {
		// The rollout replaces pods of an earlier version, whatever their state is.
		if pod.DeletionTimestamp == nil && pod.Spec.Containers[0].Image == template.Containers[0].Image {
			if err := w.checkPod(pod); err != nil {
				return "", err
			}
		}
		if cause == "" {
			cause = w.podProblem(ctx, pod)
		}
	}
	return cause, nil
}

func (w *podWatcher) checkPod(pod corev1.Pod) error {
	if status := pullFailure(pod); status != nil {
		if w.pullFailing[pod.UID].IsZero() {
			w.pullFailing[pod.UID] = time.Now()
		}
		if time.Since(w.pullFailing[pod.UID]) >= w.pullGrace {
			return fmt.Errorf("node %s cannot pull the image %s (%s); %s, then run the command again",
				pod.Spec.NodeName, status.Image, waitingReason(*status), w.pullAdvice)
		}
	}

	for _, status := range containerStatuses(pod) {
		key := string(pod.UID) + "/" + status.Name
		if _, seen := w.restarts[key]; !seen {
			w.restarts[key] = status.RestartCount
		}
		if status.RestartCount >= w.restarts[key]+3 {
			return fmt.Errorf("pod %s on node %s keeps crashing; find the cause with `kubectl -n %s logs %[1]s -c %[4]s "+
				"--previous`, then run the command again", pod.Name, pod.Spec.NodeName, w.namespace, status.Name)
		}
	}
	return nil
}

func (w *podWatcher) podProblem(ctx context.Context, pod corev1.Pod) string {
	for _, condition := range pod.Status.Conditions {
		if condition.Type == corev1.PodScheduled && condition.Status == corev1.ConditionFalse {
			return fmt.Sprintf("; pod %s cannot be scheduled: %s", pod.Name, condition.Message)
		}
	}

	for _, status := range containerStatuses(pod) {
		switch waiting := status.State.Waiting; {
		case waiting == nil:
		case waiting.Reason == "ContainerCreating" || waiting.Reason == "PodInitializing":
			// A volume that cannot be mounted appears only in events.
			return w.lastFailure(ctx, pod.UID)
		default:
			return fmt.Sprintf("; node %s: %s", pod.Spec.NodeName, waitingReason(status))
		}
	}
	return ""
}

// lastFailure returns an object's latest failure event with a leading separator. Events only add detail to a
// message, so an error is the same as no event.
func (w *podWatcher) lastFailure(ctx context.Context, uid types.UID) string {
	var events corev1.EventList
	selector := client.MatchingFields{"involvedObject.uid": string(uid), "type": corev1.EventTypeWarning}
	err := w.client.List(ctx, &events, client.InNamespace(w.namespace), selector)
	// Other warnings, such as MissingClusterDNS, do not keep a pod from starting.
	failures := slices.DeleteFunc(events.Items, func(e corev1.Event) bool { return !strings.HasPrefix(e.Reason, "Failed") })
	if err != nil || len(failures) == 0 {
		return ""
	}
	last := slices.MaxFunc(failures, func(a, b corev1.Event) int { return a.LastTimestamp.Compare(b.LastTimestamp.Time) })
	return "; " + last.Message
}

func containerStatuses(pod corev1.Pod) []corev1.ContainerStatus {
	return slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses)
}

func waitingReason(status corev1.ContainerStatus) string {
	return strings.TrimSuffix(status.State.Waiting.Reason+": "+status.State.Waiting.Message, ": ")
}

// pullFailure returns the status of a container whose image cannot be pulled, or nil.
func pullFailure(pod corev1.Pod) *corev1.ContainerStatus {
	reasons := []string{"ErrImagePull", "ImagePullBackOff", "InvalidImageName", "ErrImageNeverPull", "RegistryUnavailable"}
	for _, status := range containerStatuses(pod) {
		if status.State.Waiting != nil && slices.Contains(reasons, status.State.Waiting.Reason) {
			return &status
		}
	}
	return nil
}

// retryImagePulls deletes pods that cannot pull their image. Otherwise the kubelet would wait for up to five minutes
// before it notices that the user has fixed the cause.
func (c *Cluster) retryImagePulls(ctx context.Context, namespace string, workloads ...string) error {
	for _, workload := range workloads {
		pods, err := c.pods(ctx, namespace, workload)
		if err != nil {
			return err
		}

		for _, pod := range pods {
			// A running pod can have a sidecar that cannot be pulled.
			running := func(s corev1.ContainerStatus) bool { return s.State.Running != nil }
			if pullFailure(pod) == nil || pod.DeletionTimestamp != nil || slices.ContainsFunc(containerStatuses(pod), running) {
				continue
			}
			if err := client.IgnoreNotFound(c.client.Delete(ctx, &pod)); err != nil {
				return c.apiError("delete Pod/"+pod.Name, err)
			}
			c.printf("Pod/%s deleted to retry its image pull", pod.Name)
		}
	}
	return nil
}

// unreadyNodes returns the nodes that are down or unhealthy. If the nodes cannot be listed, all count as ready.
func (c *Cluster) unreadyNodes(ctx context.Context) []string {
	var nodes corev1.NodeList
	if c.client.List(ctx, &nodes, &client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: "0"}}) != nil {
		return nil
	}

	var names []string
	for _, node := range nodes.Items {
		for _, condition := range node.Status.Conditions {
			if condition.Type == corev1.NodeReady && condition.Status != corev1.ConditionTrue {
				names = append(names, node.Name)
			}
		}
	}
	return names
}

// waitForNoPods waits until a workload has no pods, other than on the ignored nodes.
func (c *Cluster) waitForNoPods(
	ctx context.Context, namespace, workload string, deadline time.Time, ignoredNodes ...string,
) error {
	return c.waitFor(ctx, deadline, func() (string, error) {
		pods, err := c.pods(ctx, namespace, workload)
		pods = slices.DeleteFunc(pods, func(p corev1.Pod) bool { return slices.Contains(ignoredNodes, p.Spec.NodeName) })
		if len(pods) == 0 {
			return "", err
		}

		var nodes []string
		for _, pod := range pods {
			if pod.Spec.NodeName != "" && !slices.Contains(nodes, pod.Spec.NodeName) {
				nodes = append(nodes, pod.Spec.NodeName)
			}
		}
		return fmt.Sprintf("the %s pods to stop (nodes: %s)", workload, abbreviate(nodes)), nil
	})
}

// removeWorkload deletes a workload if it exists, and waits until its pods are gone.
func (c *Cluster) removeWorkload(ctx context.Context, workload *object, deadline time.Time) error {
	live, err := c.get(ctx, workload)
	if live != nil {
		err = c.remove(ctx, live)
	}
	if err != nil {
		return err
	}
	return c.waitForNoPods(ctx, workload.GetNamespace(), workload.GetName(), deadline, c.unreadyNodes(ctx)...)
}
