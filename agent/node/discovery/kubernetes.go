package discovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
)

// Kubernetes finds the servers of pods that are declared to be databases.
type Kubernetes struct {
	scanner  *scanner
	node     string
	roots    []string
	informer cache.SharedIndexInformer
	specs    SpecLookup // nil without a container runtime

	mu      sync.Mutex
	lastErr error
	// declared and seen are keyed by Declared.PodUID. The maps are replaced, never modified.
	declared map[string]state.Declared
	seen     map[string]Seen
	texts    []state.GatewayTexts
}

// NewKubernetes returns a source for the pods of one node. It needs permission to get, list and watch
// pods. It sends no requests before Run.
func NewKubernetes(client PodClient, node string, o Options) *Kubernetes {
	k := &Kubernetes{scanner: newScanner(o), node: node, roots: o.KubepodsRoots}
	ofNode := fields.OneTermEqualSelector("spec.nodeName", node).String()
	lw := &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, lo metav1.ListOptions) (runtime.Object, error) {
			lo.FieldSelector = ofNode
			return client.List(ctx, lo)
		},
		WatchFuncWithContext: func(ctx context.Context, lo metav1.ListOptions) (watch.Interface, error) {
			lo.FieldSelector = ofNode
			return client.Watch(ctx, lo)
		},
	}
	k.informer = cache.NewSharedIndexInformer(
		cache.ToListWatcherWithWatchListSemantics(lw, client), &corev1.Pod{}, 0, cache.Indexers{})
	k.scanner.hasPriority = k.declares
	k.scanner.declaredGateways = k.gatewaysByExecutable
	// Both fail only on an informer that was started.
	_ = k.informer.SetTransform(trimPod)
	_ = k.informer.SetWatchErrorHandlerWithContext(k.watchFailed)
	return k
}

// Standalone returns a source for all servers on the node. It shares its scanner with k, so each process
// is inspected only once.
func (k *Kubernetes) Standalone() *Standalone { return &Standalone{scanner: k.scanner} }

// Run watches the node's pods until ctx ends and then returns nil. Call it only once. It retries with
// backoff while the API server is unavailable.
func (k *Kubernetes) Run(ctx context.Context) error {
	k.informer.RunWithContext(ctx)
	return nil
}

func (k *Kubernetes) watchFailed(ctx context.Context, r *cache.Reflector, err error) {
	k.mu.Lock()
	k.lastErr = err
	k.mu.Unlock()
	cache.DefaultWatchErrorHandler(ctx, r, err)
}

// trimPod drops the pod fields that this package does not use, to keep the informer's cache small.
func trimPod(obj any) (any, error) {
	pod, ok := obj.(*corev1.Pod)
	if !ok {
		return obj, nil // a tombstone for a missed deletion
	}

	out := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		Name: pod.Name, Namespace: pod.Namespace, UID: pod.UID,
		ResourceVersion: pod.ResourceVersion, Labels: pod.Labels, DeletionTimestamp: pod.DeletionTimestamp,
	}}
	for _, key := range []string{engineAnnotation, containerAnnotation, hashAnnotation, mirrorAnnotation} {
		if value, ok := pod.Annotations[key]; ok {
			metav1.SetMetaDataAnnotation(&out.ObjectMeta, key, value)
		}
	}

	out.Spec.NodeName = pod.Spec.NodeName
	out.Spec.HostNetwork = pod.Spec.HostNetwork
	out.Spec.PriorityClassName = pod.Spec.PriorityClassName
	out.OwnerReferences = pod.OwnerReferences
	out.Status.Phase = pod.Status.Phase
	out.Status.QOSClass = pod.Status.QOSClass
	out.Status.HostIP = pod.Status.HostIP
	out.Status.HostIPs = pod.Status.HostIPs
	for _, c := range pod.Spec.Containers {
		limits := corev1.ResourceRequirements{Limits: c.Resources.Limits, Requests: c.Resources.Requests}
		out.Spec.Containers = append(out.Spec.Containers, corev1.Container{
			Name: c.Name, Command: c.Command, Args: c.Args, Resources: limits,
		})
	}

	for _, st := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		out.Status.ContainerStatuses = append(out.Status.ContainerStatuses, corev1.ContainerStatus{
			Name: st.Name, ContainerID: st.ContainerID,
			State: corev1.ContainerState{Running: st.State.Running},
		})
	}
	return out, nil
}

// Synced returns nil once the pod informer has synced. Until then, it returns an error that wraps
// ErrNotSynced and the cause. It does not block.
func (k *Kubernetes) Synced() error {
	if k.informer.HasSynced() {
		return nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.lastErr != nil {
		return fmt.Errorf("%w from the API server: %w", ErrNotSynced, k.lastErr)
	}
	return fmt.Errorf("%w from the API server", ErrNotSynced)
}

// Instances scans the node for the servers of the cached pods. It does not call the API server. Before
// the first sync, it finds only declared pods, by UID, and reports that in Unresolved. If no pods are
// declared, it returns the error from Synced.
func (k *Kubernetes) Instances(ctx context.Context) (Result, error) {
	unsynced := k.Synced()
	declared := k.declarations()
	if unsynced != nil && len(declared) == 0 {
		return Result{}, unsynced
	}

	k.scanner.mu.Lock()
	defer k.scanner.mu.Unlock()
	v, err := k.scanner.scan(ctx)
	if err != nil {
		return Result{}, err
	}

	out := Result{gatewayTexts: k.gatewayTexts()}
	l := &podScan{view: v, declared: maps.Clone(declared), seen: make(map[string]Seen)}
	if unsynced != nil {
		v.problemf("only declared pods are listed: %v", unsynced)
		out.Instances = k.withoutPods(l)
	} else {
		out.Instances = k.withPods(l)
		out.containers = k.containersOf(v.servers)
	}

	k.remember(l.seen)
	sortInstances(out.Instances)
	slices.Sort(v.problems)
	out.Unresolved = v.problems
	slices.SortFunc(l.missing, func(a, b state.Declared) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Pod, b.Pod))
	})
	out.Missing = l.missing
	return out, nil
}

// podScan is the state of one call to Instances.
type podScan struct {
	*view
	// declared contains the declarations that have not matched a pod yet, by pod UID.
	declared map[string]state.Declared
	// seen is where the servers of declared pods were found.
	seen map[string]Seen
	// missing is Result.Missing.
	missing []state.Declared
}

// withPods resolves each of the node's pods by its declaration or, without one, by its annotations and
// labels.
func (k *Kubernetes) withPods(l *podScan) []state.Instance {
	var out []state.Instance
	uids := make(map[string]string)
	for _, obj := range k.informer.GetStore().List() {
		pod, ok := obj.(*corev1.Pod)
		if !ok || pod.Spec.NodeName != k.node {
			continue
		}

		uids[pod.Namespace+"/"+pod.Name] = string(pod.UID)
		in, err := k.resolvePod(l, pod)
		if err != nil && !vanished(err) {
			l.problemf("pod %s/%s: %v", pod.Namespace, pod.Name, err)
		}
		if err == nil && in != nil {
			out = append(out, *in)
		}
	}

	for _, d := range l.declared {
		if uid, ok := uids[d.Namespace+"/"+d.Pod]; ok {
			l.problemf("pod %s/%s: policy %q declares UID %q, but the pod on this node has UID %q: the pod was recreated", d.Namespace,
				d.Pod, d.Policy, d.PodUID, uid)
		} else {
			l.problemf("pod %s/%s: policy %q declares UID %q, but no such pod is on this node", d.Namespace, d.Pod, d.Policy, d.PodUID)
		}
	}
	return out
}

// resolvePod resolves a pod and removes its declaration from l.declared.
func (k *Kubernetes) resolvePod(l *podScan, pod *corev1.Pod) (*state.Instance, error) {
	d, ok := declarationOf(pod, l.declared)
	if !ok {
		if pod.Status.Phase != corev1.PodRunning {
			return nil, nil
		}
		return k.resolve(l.view, pod)
	}
	if d.Namespace != pod.Namespace || d.Pod != pod.Name {
		return nil, fmt.Errorf("policy %q declares its UID %q under another name, %s/%s", d.Policy, d.PodUID, d.Namespace, d.Pod)
	}

	// Delete only after the name check, because the declaration may match a later pod.
	delete(l.declared, d.PodUID)
	if pod.Status.Phase != corev1.PodRunning {
		return nil, fmt.Errorf("policy %q declares it, but its phase is %q, not Running", d.Policy, pod.Status.Phase)
	}

	in, err := k.resolveDeclared(l, pod, d)
	if err != nil {
		return nil, fmt.Errorf("declared by policy %q: %w", d.Policy, err)
	}
	return in, nil
}

// resolve returns the instance of an undeclared pod, or nil if the pod is not a database.
func (k *Kubernetes) resolve(v *view, pod *corev1.Pod) (*state.Instance, error) {
	want, ok, err := declaredEngine(pod)
	if err != nil || !ok {
		return nil, err
	}

	statuses, err := eligible(pod, "")
	if err != nil {
		return nil, err
	}

	srv, err := k.choose(v, pod, statuses, want)
	if err != nil {
		return nil, err
	}
	return describe(v, pod.Namespace, pod.Name, string(pod.UID), want, srv)
}

// describe builds the instance for a pod's server.
func describe(v *view, namespace, pod, uid string, e engine, srv placedServer) (*state.Instance, error) {
	in, err := v.instance(srv.server, true)
	if err != nil {
		return nil, err
	}

	in.Source = "kubernetes"
	in.Engine = e.name
	in.ClientPort = cmp.Or(e.declaredPort, in.ClientPort)
	in.ID = namespace + "/" + pod + "/" + srv.container
	in.Name = pod
	in.Namespace = namespace
	in.Pod = pod
	in.Container = srv.container
	in.PodUID = uid
	in.ContainerID = srv.id
	// With the systemd driver, crun runs every container in a subgroup of its scope.
	inSubgroup := strings.HasSuffix(srv.path, ".scope") && in.Cgroup.Path == srv.path+"/container"
	if in.Cgroup.Shared == "" && Requested(in.Cgroup.Path) != srv.path && !inSubgroup {
		in.Cgroup.Shared = fmt.Sprintf("the server runs in cgroup %q below the container's cgroup, which has the limits", in.Cgroup.Path)
	}
	return &in, nil
}

// placedServer is a server with the container it was found in.
type placedServer struct {
	server
	// container is the container's name, id has the form runtime://id, and path is the cgroup that the
	// kubelet requested.
	container, id, path string
}

// errNoServer means that no container of a pod runs a server.
var errNoServer = errors.New("no container in which a server listens")

// noServer wraps errNoServer and replaces its message.
type noServer struct{ text string }

func (e noServer) Error() string { return e.text }
func (e noServer) Unwrap() error { return errNoServer }

// choose finds the engine's server in the given containers. It fails if there is none or the choice is
// ambiguous.
func (k *Kubernetes) choose(v *view, pod *corev1.Pod, statuses []corev1.ContainerStatus, want engine) (placedServer, error) {
	var names, reasons []string
	var chosen placedServer
	op, _ := operators.ByLabels(pod.Labels)
	for _, st := range statuses {
		found, reason := k.serversOf(v, pod, st, want)

		found = v.withoutNewcomers(found)
		if len(found) > 1 {
			return placedServer{}, tooMany(len(found), want, st.Name)
		}

		if len(found) == 1 {
			if slices.Contains(op.Containers, st.Name) {
				return found[0], nil // a sidecar may run a temporary server, as during a backup
			}
			names = append(names, st.Name)
			chosen = found[0]
		} else {
			reasons = append(reasons, fmt.Sprintf("container %q %s", st.Name, reason))
		}
	}
	switch len(names) {
	case 1:
		return chosen, nil
	case 0:
		if len(reasons) == 0 {
			reasons = []string{"it has no containers yet"}
		}
		return placedServer{}, noServer{
			fmt.Sprintf("no %s server is listening in any container: %s", want.name, strings.Join(reasons, "; ")),
		}
	}
	return placedServer{}, severalContainers(names, want)
}

func tooMany(n int, want engine, container string) error {
	return fmt.Errorf("%d %s servers listen in container %q: give each server its own container", n, want.name, container)
}

func severalContainers(names []string, want engine) error {
	return fmt.Errorf("%s servers listen in containers %s: name one in the policy, or with the annotation %s",
		want.name, strings.Join(names, ", "), containerAnnotation)
}

// eligible returns the containers that may run a pod's server. The declaration or, second, an annotation
// can name one container. Otherwise all are eligible.
func eligible(pod *corev1.Pod, declared string) ([]corev1.ContainerStatus, error) {
	want := declared
	who := "the policy"
	if want == "" {
		var ok bool

		want, ok = pod.Annotations[containerAnnotation]
		if !ok {
			return pod.Status.ContainerStatuses, nil
		}

		who = "annotation " + containerAnnotation
	}
	var names []string
	for _, st := range pod.Status.ContainerStatuses {
		if st.Name == want {
			return []corev1.ContainerStatus{st}, nil
		}
		names = append(names, st.Name)
	}
	return nil, fmt.Errorf("%s names container %q: the pod has %s", who, want, strings.Join(names, ", "))
}

// serversOf returns the servers of an engine that listen in a container, or why
// there are none.
func (k *Kubernetes) serversOf(v *view, pod *corev1.Pod, st corev1.ContainerStatus, want engine) ([]placedServer, string) {
	if st.State.Running == nil || st.ContainerID == "" {
		return nil, "is not running"
	}

	paths, err := containerCgroups(pod, st.ContainerID, k.roots)
	if err != nil {
		return nil, "cannot be found: " + err.Error()
	}
	if configured := k.specOf(st.ContainerID).CgroupPath; ContainerID(configured) != "" {
		paths = append([]string{configured}, paths...)
	}

	var found []placedServer
	var others []string
	for _, srv := range v.servers {
		at := Requested(srv.cgroup.Path)
		i := slices.IndexFunc(paths, func(p string) bool { return isAtOrBelow(at, p) })
		switch {
		case i < 0:
		case want.matches(srv):
			found = append(found, placedServer{server: srv, container: st.Name, id: st.ContainerID, path: paths[i]})
		case want.runs(srv.executable):
			others = append(others, fmt.Sprintf("%s on ports %v, not on gateway.port %d", srv.executable, srv.ports, want.declaredPort))
		default:
			others = append(others, srv.executable)
		}
	}

	if len(others) > 0 {
		return found, "runs " + strings.Join(others, ", ")
	}
	if len(found) == 0 && !slices.ContainsFunc(paths, v.groups.exists) {
		return nil, "has no cgroup at any known path (if the kubelet sets cgroupRoot, pass the same value to the agent as --kubelet-cgroup-root)"
	}
	if want.Generic {
		return found, fmt.Sprintf("has no listening process whose /proc/PID/exe matches gateway.executable %q",
			strings.Join(want.Executables, ""))
	}
	return found, "has no supported server that is listening"
}
