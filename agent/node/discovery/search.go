package discovery

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// search contains the criteria for finding a server in one pod's cgroups.
type search struct {
	declared state.Declared
	engine   engine
	// uid is the UID in the pod's cgroup path.
	uid string
	// container, if set, restricts the search to the container with that name.
	container string
	// fallbackName is the name to assume if only one container matches and its name is unknown. It may be
	// empty.
	fallbackName string
	last         Seen
}

// searchFor prepares a search for a declared pod's server.
func (k *Kubernetes) searchFor(d state.Declared, uid string) (search, error) {
	e, ok := engineNamed(d.Engine)
	if !ok {
		return search{}, fmt.Errorf("engine %q must be one of %s", d.Engine, engineNames())
	}
	if !isPathElement(uid) {
		return search{}, fmt.Errorf("pod uid %q cannot be part of a cgroup path", uid)
	}

	e.declaredPort = d.Gateway.Port
	if d.Gateway.Executable != "" {
		e.Executables = []string{d.Gateway.Executable}
	}

	s := search{declared: d, engine: e, uid: uid, container: d.Container, last: k.Seen()[d.PodUID]}
	if d.Container == "" {
		// The previous container was also chosen because it was the only match.
		s.fallbackName = s.last.Container
	}
	return s, nil
}

// search finds the server of a declared pod by the uid in its cgroup path alone.
func (k *Kubernetes) search(v *view, s search) (placedServer, error) {
	var dirs []string
	for _, root := range append([]string{"/"}, k.roots...) {
		for _, level := range qosLevels("") {
			dirs = append(dirs, podDirs(root, level, s.uid)...)
		}
	}

	containers := make(map[string][]placedServer)
	for _, srv := range v.servers {
		at := Requested(srv.cgroup.Path)
		i := slices.IndexFunc(dirs, func(dir string) bool { return at != dir && isAtOrBelow(at, dir) })
		if i < 0 || !s.engine.matches(srv) {
			continue
		}
		leaf, _, _ := strings.Cut(strings.TrimPrefix(at, dirs[i]+"/"), "/")
		p := placedServer{server: srv, path: path.Join(dirs[i], leaf), id: idOfLeaf(leaf)}
		containers[p.path] = append(containers[p.path], p)
	}

	var chosen []placedServer
	for _, servers := range containers {
		servers = v.withoutNewcomers(servers)
		p := s.identify(v, servers[0], k.specOf(servers[0].id), len(containers) == 1)
		if s.container != "" && p.container != "" && p.container != s.container {
			continue
		}
		if p.container == "" {
			return placedServer{}, fmt.Errorf("a %s server listens in container id %q, but the container's name is unknown until the API server reports it", s.engine.name, p.id)
		}
		if len(servers) > 1 {
			return placedServer{}, tooMany(len(servers), s.engine, p.container)
		}
		chosen = append(chosen, p)
	}
	return s.only(chosen)
}

// identify sets the name and full ID of a server's container. The cgroup path does not contain the name,
// so it comes from the kubelet's mounts or from the last known container.
func (s search) identify(v *view, p placedServer, spec Spec, alone bool) placedServer {
	lastRuntime, lastID := splitID(s.last.ContainerID)
	runtime, id := splitID(p.id)
	if runtime == "" {
		// Assume that the runtime has not changed.
		p.id = lastRuntime + id
	}

	p.container = containerInSources(spec.MountSources, s.uid)
	if p.container == "" {
		p.container = v.containerName(p.pid, s.uid)
	}

	switch {
	case p.container != "":
	case id == lastID && id != "":
		p.container = s.last.Container
	case alone:
		p.container = s.fallbackName
	}
	return p
}

// splitID cuts "containerd://4f…" into "containerd://" and the id itself; the
// first is empty where the runtime is not known.
func splitID(s string) (runtime, id string) {
	if i := strings.LastIndex(s, "://"); i >= 0 {
		return s[:i+len("://")], s[i+len("://"):]
	}
	return "", s
}

// only returns the single chosen server. It fails if there are none or several.
func (s search) only(chosen []placedServer) (placedServer, error) {
	switch len(chosen) {
	case 1:
		return chosen[0], nil
	case 0:
		return placedServer{}, noServer{
			fmt.Sprintf("no %s server is listening in the cgroups of the pod with UID %q", s.engine.name, s.uid),
		}
	}

	var names []string
	for _, p := range chosen {
		names = append(names, p.container)
	}

	slices.Sort(names)
	return placedServer{}, severalContainers(names, s.engine)
}
