package testbed

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/version"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/tools/cache"
)

// NodeName is the name of the only node.
const NodeName = "node"

const syncInterval = 200 * time.Millisecond

// kubelet stands in for the scheduler and the kubelet.
type kubelet struct {
	bed         *Bed
	allocatable corev1.ResourceList
	resizes     bool

	mu       sync.Mutex
	pods     map[types.UID]*runningPod
	networks int
	reported map[string]bool
}

// runningPod is a pod that the kubelet has admitted.
type runningPod struct {
	*corev1.Pod
	cgroup     cgroup
	netns, ip  string
	containers []*container
	mounted    []string
	// resizing means that the allocated resources are not applied yet.
	resizing bool
	// down keeps the containers from running.
	down        bool
	terminating bool
}

func (p *runningPod) allocated() (specs []corev1.Container) {
	for _, c := range p.containers {
		specs = append(specs, c.spec)
	}
	return specs
}

func (b *Bed) startKubelet() {
	server, err := b.API.Client.Discovery().ServerVersion()
	b.check(err)
	release := cmp.Or(b.options.Kubelet, server.GitVersion)
	k := &kubelet{
		bed: b, pods: map[types.UID]*runningPod{}, reported: map[string]bool{},
		resizes:     version.MustParseGeneric(release).AtLeast(version.MajorMinor(1, 33)),
		allocatable: resources(cmp.Or(b.options.CPU, "64"), cmp.Or(b.options.Memory, "256Gi")),
	}
	k.allocatable[corev1.ResourcePods] = resource.MustParse("250")
	b.kubelet = k
	for _, class := range []cgroup{"/kubepods", "/kubepods/burstable", "/kubepods/besteffort"} {
		b.check(class.create())
	}
	b.check(cgroup("/kubepods/besteffort").setWeight(0))
	b.check(b.Client.Create(b.T.Context(), &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: NodeName, Labels: map[string]string{corev1.LabelOSStable: "linux"}},
		Status: corev1.NodeStatus{
			Capacity: k.allocatable, Allocatable: k.allocatable, NodeInfo: corev1.NodeSystemInfo{KubeletVersion: release},
			Addresses:  []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: NodeIP}},
			Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}},
		},
	}))
	pods := cache.NewSharedInformer(
		cache.NewListWatchFromClient(b.API.Client.CoreV1().RESTClient(), "pods", "", fields.Everything()), &corev1.Pod{}, 0)
	go pods.RunWithContext(b.T.Context())
	var loop sync.WaitGroup
	loop.Go(func() {
		wait.UntilWithContext(b.T.Context(), func(ctx context.Context) { k.sync(ctx, pods.GetStore().List()) }, syncInterval)
	})
	b.T.Cleanup(loop.Wait)
}

func (k *kubelet) sync(ctx context.Context, objects []any) {
	k.mu.Lock()
	defer k.mu.Unlock()
	gone := maps.Clone(k.pods)
	for _, object := range objects {
		pod := object.(*corev1.Pod)
		delete(gone, pod.UID)
		k.report(pod, k.syncPod(ctx, pod))
	}
	for _, p := range gone {
		k.report(p.Pod, k.terminate(p))
	}
}

// report logs an error once. The next round retries.
func (k *kubelet) report(pod *corev1.Pod, err error) {
	if err != nil && !apierrors.IsConflict(err) && !k.reported[err.Error()] {
		k.reported[err.Error()] = true
		k.bed.T.Logf("kubelet: pod %s: %v", pod.Name, err)
	}
}

func (k *kubelet) syncPod(ctx context.Context, pod *corev1.Pod) error {
	api, p := k.bed.API.Client.CoreV1().Pods(pod.Namespace), k.pods[pod.UID]
	switch {
	case pod.Spec.NodeName == "":
		binding := &corev1.Binding{ObjectMeta: pod.ObjectMeta, Target: corev1.ObjectReference{Name: NodeName}}
		return api.Bind(ctx, binding, metav1.CreateOptions{})
	case pod.Spec.NodeName != NodeName:
		return nil
	case p == nil && pod.DeletionTimestamp != nil:
		return api.Delete(ctx, pod.Name, metav1.DeleteOptions{
			GracePeriodSeconds: new(int64), Preconditions: &metav1.Preconditions{UID: &pod.UID},
		})
	case p == nil:
		return k.admit(pod)
	}
	if p.Pod = pod; pod.DeletionTimestamp != nil {
		return k.terminate(p)
	}
	var conditions []corev1.PodCondition
	if k.resizes {
		conditions = k.resize(p)
	}
	var err error
	for _, c := range p.containers {
		switch err = errors.Join(err, c.reap()); {
		case p.down:
			c.signal(unix.SIGKILL)
		case c.process != nil:
			c.status.Ready = c.status.Ready || probe(ctx, p.ip, c.spec)
		case time.Now().After(c.nextStart):
			err = errors.Join(err, k.startContainer(p, c))
		}
	}
	return cmp.Or(err, k.updateStatus(ctx, p, conditions))
}

func (k *kubelet) admit(pod *corev1.Pod) (err error) {
	class := strings.TrimSuffix("/kubepods/"+strings.ToLower(string(pod.Status.QOSClass)), "/guaranteed")
	p := &runningPod{Pod: pod, ip: NodeIP, cgroup: cgroup(class + "/pod" + string(pod.UID))}
	if !pod.Spec.HostNetwork {
		k.networks++
		p.netns, p.ip, err = createPodNetwork(k.networks)
	}
	for _, spec := range pod.Spec.Containers {
		p.containers = append(p.containers, &container{spec: spec, status: corev1.ContainerStatus{Name: spec.Name, Image: spec.Image}})
	}
	k.pods[pod.UID] = p
	return cmp.Or(err, p.cgroup.create(), p.cgroup.setResources(total(p.allocated())))
}

// terminate stops a pod's containers, and forgets the pod once they have exited.
func (k *kubelet) terminate(p *runningPod) (err error) {
	for _, c := range p.containers {
		if err = errors.Join(err, c.reap()); p.DeletionTimestamp == nil || time.Now().After(p.DeletionTimestamp.Time) {
			c.signal(unix.SIGKILL)
		} else if !p.terminating {
			c.signal(unix.SIGTERM)
		}
	}
	p.terminating = true
	if slices.ContainsFunc(p.containers, func(c *container) bool { return c.process != nil }) {
		return err
	}
	delete(k.pods, p.UID)
	if p.netns != "" {
		p.mounted = append(p.mounted, p.netns)
	}
	for _, mount := range p.mounted {
		err = errors.Join(err, unix.Unmount(mount, unix.MNT_DETACH))
	}
	return errors.Join(err, p.cgroup.remove())
}
