package discovery

import (
	"fmt"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// assignGatewayIDs gives each gateway the ID cgroup:engine:port, which no database can have. Processes that share a
// port, as with PgBouncer's so_reuseport, also get their PID.
func (v *view) assignGatewayIDs() {
	taken := map[string]bool{}
	for _, srv := range v.servers {
		if !srv.engine.Gateway() {
			continue
		}

		id := srv.cgroup.Path + ":" + string(srv.engine)
		if ports := (&state.Instance{Engine: srv.engine, Ports: srv.ports}).ClientPorts(); len(ports) > 0 {
			id += fmt.Sprint(":", ports[0])
		}
		if taken[id] {
			id += fmt.Sprint(":", srv.pid)
		}

		v.ids[srv.pid] = id
		taken[id] = true
	}
}

// nameSuffix keeps the name of a pod or unit from selecting its gateway in place of its database.
func nameSuffix(e state.Engine) string {
	if e.Gateway() {
		return "/" + string(e)
	}
	return ""
}

// isSupervised reports whether the process parent can be an engine's supervisor, whose child is the server.
func (v *view) isSupervised(e state.Engine, parent int, engineOf map[int]state.Engine) bool {
	if !e.Gateway() || !e.Traits().Supervised {
		return false
	}
	st, err := v.stat(parent)
	return err == nil && engineOf[st.parent] != e && !slices.ContainsFunc(v.servers, func(s server) bool { return s.pid == parent })
}

// dropGatewayWorkers removes the children of a gateway that looked like a supervisor until it was inspected.
func (v *view) dropGatewayWorkers() {
	engineOf := map[int]state.Engine{}
	for _, srv := range v.servers {
		engineOf[srv.pid] = srv.engine
	}
	v.servers = slices.DeleteFunc(v.servers, func(srv server) bool {
		st, _ := v.stat(srv.pid) // findServers has read it
		return engineOf[st.parent] == srv.engine
	})
}
