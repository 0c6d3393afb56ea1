package discovery

import (
	"fmt"
	"path"
	"regexp"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// containerCgroups returns all possible cgroup paths of a container, for both cgroup drivers and each
// root. The formats follow the kubelet's cgroup manager and the runtimes' cgroupsPath. It does not check
// that the paths exist.
func containerCgroups(pod *corev1.Pod, containerID string, roots []string) ([]string, error) {
	runtime, id, ok := strings.Cut(containerID, "://")
	if !ok || !isPathElement(id) {
		return nil, fmt.Errorf("container id %q is not runtime://id", containerID)
	}

	uid := podCgroupUID(pod)
	if !isPathElement(uid) {
		return nil, fmt.Errorf("pod uid %q cannot be part of a cgroup path", uid)
	}

	var out []string
	for _, root := range append([]string{"/"}, roots...) {
		for _, level := range qosLevels(pod.Status.QOSClass) {
			for _, dir := range podDirs(root, level, uid) {
				for _, leaf := range containerLeaves(runtime, id) {
					out = append(out, path.Join(dir, leaf))
				}
			}
		}
	}
	return out, nil
}

// podCgroupUID returns the UID in a pod's cgroup path. For a static pod, it differs from the UID of the
// Pod object.
func podCgroupUID(pod *corev1.Pod) string {
	if uid, ok := staticUID(pod); ok {
		return uid
	}
	return string(pod.UID)
}

// staticUID returns a static pod's UID on its node. It trusts the mirror annotation, because the API
// server rejects updates that add or change it.
func staticUID(pod *corev1.Pod) (string, bool) {
	if _, mirror := pod.Annotations[mirrorAnnotation]; !mirror {
		return "", false
	}
	hash, ok := pod.Annotations[hashAnnotation]
	return hash, ok
}

// driverMismatchPath matches a container's cgroup when the kubelet uses the systemd driver but containerd does not
// (SystemdCgroup is off by default). containerd then creates a plain directory named "slice:prefix:id",
// below or next to its own cgroup.
var driverMismatchPath = regexp.MustCompile(`^(?:/system\.slice(?:/[^/]+\.service)?)?/([^/:]+)\.slice:([^/:]+):([^/:]+)(/.*)?$`)

// Requested returns the path that the kubelet requested for a cgroup, which is usually the actual path.
// If they differ, the actual parent is not a pod cgroup and also contains other pods' containers.
func Requested(cgroup string) string {
	if !strings.Contains(cgroup, ":") { // a scan calls this for each pair of pod and server
		return cgroup
	}
	m := driverMismatchPath.FindStringSubmatch(cgroup)
	if m == nil {
		return cgroup
	}
	return slicePath("/", strings.Split(m[1], "-")) + "/" + m[2] + "-" + m[3] + ".scope" + m[4]
}

// InPod reports whether a cgroup is in the kubelet's kubepods hierarchy, regardless of which source
// found it.
func InPod(cgroup string) bool {
	for elem := range strings.SplitSeq(Requested(cgroup), "/") {
		if elem == "kubepods" || strings.HasSuffix(elem, "kubepods.slice") {
			return true
		}
	}
	return false
}

// isPathElement reports whether an untrusted name is exactly one path element.
func isPathElement(name string) bool {
	return name != "" && name != "." && name != ".." && !strings.ContainsAny(name, "/\x00")
}

// qosLevels returns the cgroup levels of a quality-of-service class. Guaranteed
// pods have none. A pod whose class is not set yet may be at any of them.
func qosLevels(class corev1.PodQOSClass) []string {
	switch class {
	case corev1.PodQOSGuaranteed:
		return []string{""}
	case corev1.PodQOSBurstable:
		return []string{"burstable"}
	case corev1.PodQOSBestEffort:
		return []string{"besteffort"}
	}
	return []string{"", "burstable", "besteffort"}
}

// podDirs returns the possible paths of a pod's cgroup below a root.
func podDirs(root, level, uid string) []string {
	root = path.Clean("/" + root)
	// cgroupfs driver: /kubepods/burstable/pod<uid>.
	dirs := []string{path.Join(root, "kubepods", level, "pod"+uid)}
	// systemd driver: a slice's name includes its parents' names, separated by dashes. Dashes in the UID
	// therefore become underscores.
	names := []string{"kubepods"}
	if level != "" {
		names = append(names, level)
	}

	names = append(names, "pod"+strings.ReplaceAll(uid, "-", "_"))
	dirs = append(dirs, slicePath(root, names))
	if root != "/" {
		// A custom cgroup root also becomes a slice: /kubelet.slice/kubelet-kubepods.slice.
		parent, base := path.Split(root)
		names = append([]string{strings.TrimSuffix(base, ".slice")}, names...)
		dirs = append(dirs, slicePath(parent, names))
	}
	return dirs
}

// slicePath returns the directories systemd makes for nested slices.
func slicePath(dir string, names []string) string {
	for i := range names {
		dir = path.Join(dir, strings.Join(names[:i+1], "-")+".slice")
	}
	return dir
}

// containerLeaves returns the possible directory names of a container's cgroup. With the cgroupfs
// driver, runtimes use the plain ID, but some CRI-O releases add a prefix.
func containerLeaves(runtime, id string) []string {
	leaves := []string{id}
	for _, r := range runtimePrefixes() {
		if r.runtime == runtime {
			leaves = append(leaves, r.prefix+id+".scope")
		}
	}
	if runtime == "cri-o" {
		leaves = append(leaves, "crio-"+id)
	}
	return leaves
}

// runtimePrefix is the prefix of a runtime's systemd scope names.
type runtimePrefix struct{ runtime, prefix string }

func runtimePrefixes() []runtimePrefix {
	return []runtimePrefix{{"containerd", "cri-containerd-"}, {"cri-o", "crio-"}, {"docker", "docker-"}}
}

// idOfLeaf is the inverse of containerLeaves. It returns runtime://id, or only the ID if the name does
// not identify the runtime.
func idOfLeaf(leaf string) string {
	name := strings.TrimSuffix(leaf, ".scope")
	for _, r := range runtimePrefixes() {
		if id, ok := strings.CutPrefix(name, r.prefix); ok {
			return r.runtime + "://" + id
		}
	}
	return name
}
