package discovery

import (
	"errors"
	"maps"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Seen is the last known container of a declared pod's server. Save it and pass it to Remember after a
// restart, so that the instance keeps its ID while the API server is unavailable.
type Seen struct {
	// Container is the container's name. ContainerID has the form runtime://id.
	Container   string `json:"container"`
	ContainerID string `json:"containerId"`
	// CgroupUID is the UID in the pod's cgroup path. For a static pod, it is the hash of the manifest.
	CgroupUID string `json:"cgroupUid"`
}

// Declare replaces the declarations for the node's pods, starting with the next call to Instances. A
// declaration takes precedence over a pod's annotations and labels. Its UID, namespace and name must all
// match the pod.
func (k *Kubernetes) Declare(declared []state.Declared) {
	now := make(map[string]state.Declared, len(declared))
	for _, d := range declared {
		now[d.PodUID] = d
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.declared = now
	k.keepDeclared()
}

// Remember restores the result of Seen from a previous agent on this node. Call it before Declare.
func (k *Kubernetes) Remember(seen map[string]Seen) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.seen = maps.Clone(seen)
}

// Seen returns the last known containers of the declared pods, by pod UID. The caller must not modify
// the map.
func (k *Kubernetes) Seen() map[string]Seen {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.seen
}

func (k *Kubernetes) declarations() map[string]state.Declared {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.declared
}

// declares reports whether a process belongs to a declared pod, given the contents of its
// /proc/PID/cgroup.
func (k *Kubernetes) declares(cgroup string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	for uid := range k.declared {
		if s, ok := k.seen[uid]; ok {
			uid = s.CgroupUID
		}
		if inPod(cgroup, uid) {
			return true
		}
	}
	return false
}

// inPod looks for the two formats that podDirs produces in the contents of /proc/PID/cgroup.
func inPod(cgroup, uid string) bool {
	return strings.Contains(cgroup, "pod"+uid) || strings.Contains(cgroup, "pod"+strings.ReplaceAll(uid, "-", "_"))
}

// cgroupUIDOf returns the UID in a declared pod's cgroup path, which differs for a static pod.
func (k *Kubernetes) cgroupUIDOf(d state.Declared) string {
	cached, _, _ := k.informer.GetStore().GetByKey(d.Namespace + "/" + d.Pod) // the store never fails
	if pod, ok := cached.(*corev1.Pod); ok && string(pod.UID) == d.PodUID {
		return podCgroupUID(pod)
	}
	if last, ok := k.Seen()[d.PodUID]; ok {
		return last.CgroupUID
	}
	return d.PodUID
}

// keepDeclared removes undeclared pods from k.seen. The caller must hold mu.
func (k *Kubernetes) keepDeclared() {
	seen := make(map[string]Seen, len(k.seen))
	for uid, s := range k.seen {
		if _, ok := k.declared[uid]; ok {
			seen[uid] = s
		}
	}
	k.seen = seen
}

// remember records the containers in which declared servers were found.
func (k *Kubernetes) remember(found map[string]Seen) {
	k.mu.Lock()
	defer k.mu.Unlock()
	seen := make(map[string]Seen, len(k.seen)+len(found))
	maps.Copy(seen, k.seen)
	maps.Copy(seen, found)
	k.seen = seen
	k.keepDeclared()
}

// declarationOf returns a pod's declaration. A static pod matches by either its mirror pod's UID or its
// UID on the node.
func declarationOf(pod *corev1.Pod, declared map[string]state.Declared) (state.Declared, bool) {
	d, ok := declared[string(pod.UID)]
	if uid, static := staticUID(pod); !ok && static {
		d, ok = declared[uid]
	}
	return d, ok
}

// resolveDeclared returns the instance of a declared pod. If no container in the pod's status runs a
// server, it searches the pod's cgroups, because the status may be stale after a restart. If that also
// finds no server, it records the pod as missing.
func (k *Kubernetes) resolveDeclared(l *podScan, pod *corev1.Pod, d state.Declared) (*state.Instance, error) {
	s, err := k.searchFor(d, podCgroupUID(pod))
	if err != nil {
		return nil, err
	}

	statuses, err := eligible(pod, d.Container)
	if err != nil {
		return nil, err
	}

	srv, err := k.choose(l.view, pod, statuses, s.engine)
	if errors.Is(err, errNoServer) {
		if len(statuses) == 1 && len(pod.Status.ContainerStatuses) > 1 {
			s.container = statuses[0].Name
			s.fallbackName = ""
		} else if len(statuses) == 1 {
			s.fallbackName = statuses[0].Name
		}

		found, searchErr := k.search(l.view, s)
		switch {
		case searchErr == nil:
			srv = found
			err = nil
		case errors.Is(searchErr, errNoServer) && pod.DeletionTimestamp == nil:
			d.Container = s.last.Container
			if len(statuses) == 1 {
				d.Container = statuses[0].Name
			}
			l.missing = append(l.missing, d)
		}
	}

	if err != nil {
		return nil, err
	}
	return l.declaredInstance(s, srv)
}

// withoutPods resolves declared pods before the pod informer has synced.
func (k *Kubernetes) withoutPods(l *podScan) []state.Instance {
	var out []state.Instance
	for _, d := range l.declared {
		in, err := k.resolveByUID(l, d)
		if err != nil && !vanished(err) {
			l.problemf("pod %s/%s: declared by policy %q: %v", d.Namespace, d.Pod, d.Policy, err)
		}
		if err == nil {
			out = append(out, *in)
		}
	}
	return out
}

// resolveByUID returns the instance of a declared pod without using the Pod object.
func (k *Kubernetes) resolveByUID(l *podScan, d state.Declared) (*state.Instance, error) {
	s, err := k.searchFor(d, k.cgroupUIDOf(d))
	if err != nil {
		return nil, err
	}
	srv, err := k.search(l.view, s)
	if err != nil {
		return nil, err
	}
	return l.declaredInstance(s, srv)
}

// declaredInstance builds the instance for a declared pod's server and records its container.
func (l *podScan) declaredInstance(s search, srv placedServer) (*state.Instance, error) {
	d := s.declared
	in, err := describe(l.view, d.Namespace, d.Pod, d.PodUID, s.engine, srv)
	if err != nil {
		return nil, err
	}
	in.Declared = &d
	l.seen[d.PodUID] = Seen{Container: srv.container, ContainerID: srv.id, CgroupUID: s.uid}
	return in, nil
}
