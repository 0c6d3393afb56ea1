package testbed

import (
	"cmp"
	"maps"
	"os"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// Spec describes a pod. The pod NAME-0 has the label app=NAME and one container, "main". Its directory /data is the
// claim with the pod's name; see Bed.Volume. The claim's object need not exist.
type Spec struct {
	// Namespace is created if necessary. The default is "default".
	Namespace string
	// Node is where the pod runs. The default is NodeName.
	Node string
	// CPU and Memory are the limits and requests. The defaults are 1 and 512Mi.
	CPU, Memory string
	Labels      map[string]string
	// Args are added to the command line, in shell syntax.
	Args string
	// TLS makes a database reject unencrypted TCP connections. Its clients and replicas then use TLS.
	TLS bool
	// Edit changes the pod before it is created.
	Edit func(*corev1.Pod)
}

// Pod refers to the current pod with a name. Methods that concern one container use the first.
type Pod struct {
	Namespace, Name string
	bed             *Bed
	template        *corev1.Pod
}

func resources(cpu, memory string) corev1.ResourceList {
	return corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(cpu), corev1.ResourceMemory: resource.MustParse(memory)}
}

// StartPod runs a shell script as a pod.
func (b *Bed) StartPod(name, script string, s Spec) *Pod {
	b.T.Helper()
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: cmp.Or(s.Namespace, "default"), Name: name,
			Labels: map[string]string{"app": strings.TrimSuffix(strings.TrimRight(name, "0123456789"), "-")},
		},
		Spec: corev1.PodSpec{
			NodeName:                      cmp.Or(s.Node, NodeName),
			TerminationGracePeriodSeconds: new(int64(2)), AutomountServiceAccountToken: new(false),
			Containers: []corev1.Container{{
				Name: "main", Image: "debian", Command: []string{"bash", "-c", script + " " + s.Args},
				Resources:    corev1.ResourceRequirements{Limits: resources(cmp.Or(s.CPU, "1"), cmp.Or(s.Memory, "512Mi"))},
				VolumeMounts: []corev1.VolumeMount{{Name: "data", MountPath: "/data"}},
			}},
			Volumes: []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{
				PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: name},
			}}},
		},
	}

	maps.Copy(pod.Labels, s.Labels)
	if s.Edit != nil {
		s.Edit(pod)
	}

	b.check(os.MkdirAll(b.Volume(name), 0o755))
	p := &Pod{Namespace: pod.Namespace, Name: name, bed: b, template: pod}
	p.Create()
	return p
}

// Pods returns the pods that have a label, except those on lost nodes.
func (b *Bed) Pods(namespace, label, value string) (pods []*Pod) {
	b.eachPod(func(p *runningPod) {
		if p.Namespace == namespace && p.Labels[label] == value {
			pods = append(pods, &Pod{Namespace: namespace, Name: p.Name, bed: b})
		}
	})
	return pods
}

func (b *Bed) eachPod(f func(*runningPod)) {
	for _, k := range b.kubelets {
		k.mu.Lock()
		if !k.lost {
			for _, p := range k.pods {
				f(p)
			}
		}
		k.mu.Unlock()
	}
}

// Create creates the pod from its original Spec, and waits until its container has been started.
func (p *Pod) Create() {
	b := p.bed
	b.T.Helper()
	for _, required := range []client.Object{
		&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: p.Namespace}},
		&corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: p.Namespace, Name: "default"}},
	} {
		b.check(client.IgnoreAlreadyExists(b.Client.Create(b.T.Context(), required)))
	}
	b.check(b.Client.Create(b.T.Context(), p.template.DeepCopy()))
	b.Until(p.Name+" has started", func() bool { return p.container().starts > 0 })
}

// Delete deletes the pod and waits until it is gone. Its volume stays.
func (p *Pod) Delete() {
	p.bed.T.Helper()
	p.bed.Until(p.Name+" is deleted", func() bool {
		return apierrors.IsNotFound(p.bed.API.Client.CoreV1().Pods(p.Namespace).Delete(p.bed.T.Context(), p.Name, metav1.DeleteOptions{}))
	})
}

// MoveTo recreates the pod on another node, with its volume. A pod on a lost node is deleted by force.
func (p *Pod) MoveTo(node string) {
	p.bed.T.Helper()
	if p.Node() == "" {
		p.bed.check(client.IgnoreNotFound(p.bed.Client.Delete(p.bed.T.Context(), p.template, client.GracePeriodSeconds(0))))
	}
	p.Delete()
	p.template.Spec.NodeName = node
	p.Create()
}

// Node returns the node that runs the pod, or "" if that node is lost.
func (p *Pod) Node() (name string) {
	p.visit(func(r *runningPod) { name = r.Spec.NodeName })
	return name
}

// Crash kills the pod's containers, and keeps them in CrashLoopBackOff until Resume.
func (p *Pod) Crash() {
	p.bed.T.Helper()
	p.visit(func(r *runningPod) { r.down = true })
	p.bed.Until(p.Name+" is down", func() bool { return p.container().process == nil })
}

// Resume ends Crash, and waits until the container is ready.
func (p *Pod) Resume() {
	p.bed.T.Helper()
	p.visit(func(r *runningPod) {
		r.down = false
		r.containers[0].nextStart = time.Time{}
	})
	p.bed.Until(p.Name+" is ready", func() bool { return p.Status().Ready })
}

func (p *Pod) visit(f func(*runningPod)) {
	p.bed.eachPod(func(r *runningPod) {
		if r.Namespace == p.Namespace && r.Name == p.Name {
			f(r)
		}
	})
}

func (p *Pod) container() (c container) {
	p.visit(func(r *runningPod) { c = *r.containers[0] })
	return c
}

// IP returns the pod's address.
func (p *Pod) IP() (ip string) {
	p.visit(func(r *runningPod) { ip = r.network.ip })
	return ip
}

// Status returns the container's status.
func (p *Pod) Status() corev1.ContainerStatus { return p.container().status }

// Millicores reads the CPU limit from the kernel: the lower of the container's and the pod's. It is 0 without one.
func (p *Pod) Millicores() (limit int64) {
	p.visit(func(r *runningPod) {
		own := r.containers[0].cgroup.millicores()
		parent := r.cgroup.millicores()
		limit = min(cmp.Or(own, parent), cmp.Or(parent, own))
	})
	return limit
}

// MemoryMiB reads the container's memory limit from the kernel. It is 0 while the container is down.
func (p *Pod) MemoryMiB() int64 { return p.container().cgroup.memoryLimit() >> 20 }

// CPUTime returns the CPU time of the running container.
func (p *Pod) CPUTime() time.Duration { return p.container().cgroup.cpuTime() }

// ThrottledPeriods counts the periods in which the running container or its pod has used up its CPU quota.
func (p *Pod) ThrottledPeriods() (n int64) {
	p.visit(func(r *runningPod) {
		n = r.containers[0].cgroup.number("cpu.stat", "nr_throttled") + r.cgroup.number("cpu.stat", "nr_throttled")
	})
	return n
}

// OOMKills counts the container's OOM kills since the pod was created.
func (p *Pod) OOMKills() int64 {
	c := p.container()
	return c.oomKills + c.cgroup.oomKills()
}

// CgroupFile returns the path of a control file of the container, given its names on cgroup v1 and v2.
func (p *Pod) CgroupFile(v1, v2 string) string { return p.container().cgroup.file(byVersion(v1, v2)) }

// Exec starts a shell script in the container.
func (p *Pod) Exec(script string) *rig.Process {
	c := p.container()
	return p.bed.start(runc("exec", c.id(), "bash", "-c", script))
}

// Log returns the output of all pods that have had this name.
func (p *Pod) Log() string {
	text, err := os.ReadFile(p.bed.logFile(p.Name))
	assert.NoError(p.bed.T, err)
	return string(text)
}

// ShareOneCPU confines running containers to CPU 0, so that they compete on a machine of any size.
func (b *Bed) ShareOneCPU(pods ...*Pod) {
	for _, p := range pods {
		b.check(p.container().cgroup.write("cpuset.cpus", 0))
	}
}
