package testbed

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/version"

	"github.com/mooring-dev/mooring/cmd/test/kit/fakekubelet"
)

const syncInterval = 200 * time.Millisecond

// podNetworks counts the pod networks of all nodes.
var podNetworks atomic.Int32

// kubelet stands in for the kubelet, and for the scheduler of a one-node cluster.
type kubelet struct {
	*machine
	bed         *Bed
	allocatable corev1.ResourceList
	resizes     bool
	// memoryQoS is on by default from Kubernetes 1.37, and needs cgroup v2.
	memoryQoS bool
	stopped   atomic.Bool

	mu       sync.Mutex
	pods     map[types.UID]*runningPod
	lost     bool
	reported map[string]bool
}

// runningPod is a pod that the kubelet has admitted.
type runningPod struct {
	*corev1.Pod
	cgroup     cgroup
	network    *network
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

func (b *Bed) startKubelet(m *machine) {
	server, err := b.API.Client.Discovery().ServerVersion()
	b.check(err)
	release := cmp.Or(b.options.Kubelet, server.GitVersion)
	k := &kubelet{
		machine: m, bed: b, pods: map[types.UID]*runningPod{}, reported: map[string]bool{},
		resizes:     version.MustParseGeneric(release).AtLeast(version.MajorMinor(1, 33)),
		memoryQoS:   byVersion(false, version.MustParseGeneric(release).AtLeast(version.MajorMinor(1, 37))),
		allocatable: resources(cmp.Or(b.options.CPU, "64"), cmp.Or(b.options.Memory, "256Gi")),
	}
	k.allocatable[corev1.ResourcePods] = resource.MustParse("250")
	b.kubelets = append(b.kubelets, k)
	b.check(k.createClassCgroups())
	podResources, err := fakekubelet.Serve(m.hostPath("/var/lib/kubelet"), fakekubelet.Unassigned{})
	b.check(err)
	b.T.Cleanup(podResources.Stop)
	labels := map[string]string{corev1.LabelOSStable: "linux", corev1.LabelHostname: m.name}
	b.check(b.Client.Create(b.T.Context(), &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: m.name, Labels: labels},
		Spec:       corev1.NodeSpec{Unschedulable: m.name != NodeName},
		Status: corev1.NodeStatus{
			Capacity: k.allocatable, Allocatable: k.allocatable, NodeInfo: corev1.NodeSystemInfo{KubeletVersion: release},
			Addresses:  []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: m.network.ip}},
			Conditions: readyConditions(),
		},
	}))
	pods := b.watch(b.API.Client.CoreV1().RESTClient(), "pods", &corev1.Pod{})
	b.repeat(syncInterval, func(ctx context.Context) { k.sync(ctx, pods.List()) })
	if b.severalNodes() {
		b.repeat(heartbeatInterval, k.heartbeat)
	}
}

func (k *kubelet) createClassCgroups() (err error) {
	for _, class := range []cgroup{"/kubepods", "/kubepods/burstable", "/kubepods/besteffort"} {
		err = errors.Join(err, (k.root + class).create())
	}
	return errors.Join(err, (k.root + "/kubepods/besteffort").setWeight(0))
}

func (k *kubelet) sync(ctx context.Context, objects []any) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.stopped.Load() {
		return
	}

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
	api := k.bed.API.Client.CoreV1().Pods(pod.Namespace)
	p := k.pods[pod.UID]
	switch {
	case pod.Spec.NodeName == "" && !k.bed.severalNodes():
		binding := &corev1.Binding{ObjectMeta: pod.ObjectMeta, Target: corev1.ObjectReference{Name: NodeName}}
		return api.Bind(ctx, binding, metav1.CreateOptions{})
	case pod.Spec.NodeName != k.name:
		return nil
	case p == nil && pod.DeletionTimestamp != nil:
		return api.Delete(ctx, pod.Name, metav1.DeleteOptions{
			GracePeriodSeconds: new(int64), Preconditions: &metav1.Preconditions{UID: &pod.UID},
		})
	case p == nil:
		return k.admit(pod)
	}

	p.Pod = pod
	if pod.DeletionTimestamp != nil {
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
			c.status.Ready = c.status.Ready || probe(ctx, p.network.ip, c.spec)
		case time.Now().After(c.nextStart):
			err = errors.Join(err, k.startContainer(p, c))
		}
	}
	return cmp.Or(err, k.updateStatus(ctx, p, conditions))
}

func (k *kubelet) admit(pod *corev1.Pod) error {
	class := strings.TrimSuffix("/kubepods/"+strings.ToLower(string(pod.Status.QOSClass)), "/guaranteed")
	p := &runningPod{Pod: pod, network: k.network, cgroup: k.root + cgroup(class+"/pod"+string(pod.UID))}
	if !pod.Spec.HostNetwork {
		p.network = podNetwork(k.network, int(podNetworks.Add(1)))
	}
	for _, spec := range pod.Spec.Containers {
		p.containers = append(p.containers, &container{spec: spec, status: corev1.ContainerStatus{Name: spec.Name, Image: spec.Image}})
	}
	k.pods[pod.UID] = p
	return p.createSandbox()
}

func (p *runningPod) createSandbox() (err error) {
	if !p.Spec.HostNetwork {
		err = p.network.createForPod()
	}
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
	if !p.Spec.HostNetwork {
		err = errors.Join(err, p.network.remove())
	}

	for _, mount := range p.mounted {
		err = errors.Join(err, unix.Unmount(mount, unix.MNT_DETACH))
	}
	return errors.Join(err, p.cgroup.remove())
}
