//go:build kube

package install

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/system/sleep"
)

var nodeNames = []string{"node1", "node2"}

// fakeNodes stands in for the kubelets and kube-controller-manager: it creates pods and reports their status.
type fakeNodes struct {
	client client.Client

	mu sync.Mutex
	// unpullable is an image that new pods cannot pull. Like a kubelet in back-off, a pod does not try again.
	unpullable string
	// down is a node on which no pod starts or stops.
	down string
	// cleanups are the pod specs with which the nodes were cleaned up.
	cleanups []corev1.PodSpec
	// overlaps counts the moments at which agent pods and cleanup pods both existed.
	overlaps int
}

func startFakeNodes(t *testing.T, c client.Client) *fakeNodes {
	for _, name := range nodeNames {
		require.NoError(t, c.Create(t.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}}))
	}

	n := &fakeNodes{client: c}
	var running sync.WaitGroup
	running.Go(func() {
		for sleep.For(t.Context(), 100*time.Millisecond) {
			if err := n.sync(t.Context()); err != nil && testing.Verbose() {
				t.Log("simulated nodes will retry:", err)
			}
		}
	})
	t.Cleanup(func() {
		running.Wait()
		require.Zero(t, n.overlaps, "an agent and a cleanup pod ran at the same time")
	})
	return n
}

func (n *fakeNodes) setUnpullable(image string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.unpullable = image
}

// setDown makes a node fail or recover.
func (n *fakeNodes) setDown(t *testing.T, name string, down bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	ready := corev1.NodeCondition{Type: corev1.NodeReady, Status: corev1.ConditionTrue}
	n.down = ""
	if down {
		n.down = name
		ready.Status = corev1.ConditionUnknown
	}
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}}
	node.Status.Conditions = []corev1.NodeCondition{ready}
	require.NoError(t, n.client.Status().Update(context.Background(), node))
}

func (n *fakeNodes) takeCleanups() []corev1.PodSpec {
	n.mu.Lock()
	defer n.mu.Unlock()
	cleanups := n.cleanups
	n.cleanups = nil
	return cleanups
}

func (n *fakeNodes) sync(ctx context.Context) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	var (
		daemonSets  appsv1.DaemonSetList
		deployments appsv1.DeploymentList
		pods        corev1.PodList
		namespaces  corev1.NamespaceList
	)
	for _, list := range []client.ObjectList{&daemonSets, &deployments, &pods, &namespaces} {
		if err := n.client.List(ctx, list); err != nil {
			return err
		}
	}

	pods.Items = slices.DeleteFunc(pods.Items, func(p corev1.Pod) bool { return p.Spec.NodeName == n.down || p.Namespace == "shop" })
	has := func(name, node string) bool {
		return slices.ContainsFunc(pods.Items, func(p corev1.Pod) bool {
			return p.Labels[nameLabel] == name && p.Spec.NodeName == node
		})
	}
	var errs []error
	wanted := map[string]bool{}
	// run returns the number of pods that a workload wants and that are ready.
	run := func(workload metav1.Object, template corev1.PodTemplateSpec, nodes []string) (want, ready int32) {
		if template.Spec.NodeSelector[stoppedLabel] != "" {
			return 0, 0
		}

		rival := map[string]string{agentName: cleanupName, cleanupName: agentName}[workload.GetName()]
		for _, node := range nodes {
			if node == n.down {
				continue
			}
			if rival != "" && has(rival, node) {
				n.overlaps++
			}

			name := fmt.Sprintf("%s-%.5s-%d-%s", workload.GetName(), workload.GetUID(), workload.GetGeneration(), node)
			wanted[name] = true
			i := slices.IndexFunc(pods.Items, func(p corev1.Pod) bool { return p.Name == name })
			if i < 0 {
				errs = append(errs, n.startPod(ctx, workload.GetNamespace(), name, node, template))
			} else if pods.Items[i].Status.Phase == corev1.PodRunning {
				ready++
			}
		}
		return int32(len(nodes)), ready
	}
	for _, d := range daemonSets.Items {
		want, ready := run(&d, d.Spec.Template, nodeNames)
		status := appsv1.DaemonSetStatus{
			ObservedGeneration: d.Generation, DesiredNumberScheduled: want, CurrentNumberScheduled: want,
			UpdatedNumberScheduled: want, NumberReady: ready, NumberAvailable: ready,
		}
		if status.String() != d.Status.String() {
			d.Status = status
			errs = append(errs, n.client.Status().Update(ctx, &d))
		}
	}

	for _, d := range deployments.Items {
		want, ready := run(&d, d.Spec.Template, nodeNames[:min(len(nodeNames), int(*d.Spec.Replicas))])
		status := appsv1.DeploymentStatus{
			ObservedGeneration: d.Generation, Replicas: want, UpdatedReplicas: want,
			ReadyReplicas: ready, AvailableReplicas: ready,
		}
		if status.String() != d.Status.String() {
			d.Status = status
			errs = append(errs, n.client.Status().Update(ctx, &d))
		}
	}

	for _, pod := range pods.Items {
		if !wanted[pod.Name] || pod.DeletionTimestamp != nil {
			errs = append(errs, n.client.Delete(ctx, &pod, client.GracePeriodSeconds(0)))
		}
	}

	for _, namespace := range namespaces.Items {
		if namespace.DeletionTimestamp != nil {
			namespace.Spec.Finalizers = nil
			errs = append(errs, n.client.SubResource("finalize").Update(ctx, &namespace))
		}
	}
	return errors.Join(errs...)
}

func (n *fakeNodes) startPod(ctx context.Context, namespace, name, node string, template corev1.PodTemplateSpec) error {
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name, Labels: template.Labels, Annotations: template.Annotations},
		Spec:       *template.Spec.DeepCopy(),
	}
	pod.Spec.NodeName = node
	if err := n.client.Create(ctx, pod); err != nil {
		return err
	}

	container := pod.Spec.Containers[0]
	if container.Image == n.unpullable {
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{{
			Name: container.Name, Image: container.Image,
			State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ErrImagePull", Message: "not found"}},
		}}
	} else {
		pod.Status.Phase = corev1.PodRunning
		if pod.Labels[nameLabel] == cleanupName {
			n.cleanups = append(n.cleanups, pod.Spec)
		}
	}
	return n.client.Status().Update(ctx, pod)
}
