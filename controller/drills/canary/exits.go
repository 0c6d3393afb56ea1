package canary

import (
	"context"
	"errors"
	"net"
	"sync"
	"syscall"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

const (
	// exitWindow is for how long after a login an exit counts against the canary. It includes the kubelet's delay.
	exitWindow = 10 * time.Second
	// maxLaterExits allows for a late report of the fault itself, and for an operator that restarts the server.
	maxLaterExits = 3
)

// stage is the part of an experiment in which a server exits.
type stage int

const (
	beforeFault stage = iota
	duringFault
	afterFault
)

// An exitGuard ends all logins of a run once they are followed by a server's exit, so that the canary cannot cause a
// crash loop. It sees an exit in the pod's status or, under a supervisor, as a port that no longer accepts connections.
type exitGuard struct {
	members func() []inventory.Member
	policy  *v1alpha1.DatabasePolicy
	stage   func() stage
	// stop receives the reason, once.
	stop func(error)

	mu sync.Mutex
	// logins has the time of the latest connection to each IP address since its last exit.
	logins map[string]time.Time
	// accepting has the addresses that have accepted a connection. Another port of the same pod may never do so.
	accepting map[string]bool
	// served has the pods that have been ready, so that the Service may have led to them.
	served map[types.UID]bool
	// reported has the exits in each pod's status, and suspicious those that followed a login, by IP address.
	reported   map[types.UID]int32
	suspicious map[string]int
	err        error
}

// useRoute guards the logins of a route. It calls stop when they must end.
func (r *run) useRoute(route *route, stop func(error)) {
	g := newExitGuard(route, r.stage, stop)
	open := route.engine.open
	route.engine.open = func(ctx context.Context, l *login, dial dialFunc) (session, error) {
		if err := g.check(); err != nil {
			return nil, err
		}
		return open(ctx, l, g.watch(dial))
	}
	r.route = route
}

func (r *run) stage() stage {
	e := r.latest(client.ObjectKeyFromObject(r.experiment), r.experiment.UID)
	switch {
	case !r.announced.Load() && !isWriting(r.experiment):
		return beforeFault
	case e != nil && e.Status.StartedAt != nil && !lifecycle.Finished(e.Status.Phase):
		return duringFault
	}
	return afterFault
}

func newExitGuard(r *route, stage func() stage, stop func(error)) *exitGuard {
	return &exitGuard{
		members: r.members, policy: r.policy, stage: stage, stop: stop,
		accepting: map[string]bool{}, served: map[types.UID]bool{},
		logins: map[string]time.Time{}, reported: map[types.UID]int32{}, suspicious: map[string]int{},
	}
}

// check returns an error if the canary must not log in.
func (g *exitGuard) check() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, m := range g.members() {
		container := inventory.ServerContainer(g.policy, m.Pod)
		if container == nil {
			continue
		}

		status := kube.ContainerStatus(m.Pod, container.Name)
		if status == nil {
			continue
		}

		exits := status.RestartCount
		if kube.Stopped(status) && kube.LastExit(status) != nil {
			exits++
		}
		if before, known := g.reported[m.Pod.UID]; known && exits > before {
			// The first logins go through the Service, which can lead to any ready pod.
			g.exited(m.Pod.Status.PodIP, g.stage() == beforeFault && len(g.logins) > 0 && g.served[m.Pod.UID])
		}

		g.reported[m.Pod.UID] = exits
		g.served[m.Pod.UID] = g.served[m.Pod.UID] || kube.PodReady(m.Pod)
	}
	return g.err
}

// watch records the outcome of each connection attempt.
func (g *exitGuard) watch(dial dialFunc) dialFunc {
	return func(ctx context.Context) (net.Conn, error) {
		conn, err := dial(ctx)
		g.mu.Lock()
		defer g.mu.Unlock()
		if err == nil {
			g.logins[hostOf(conn.RemoteAddr())] = time.Now()
			g.accepting[conn.RemoteAddr().String()] = true
		}

		op, ok := errors.AsType[*net.OpError](err)
		if ok && errors.Is(err, syscall.ECONNREFUSED) && g.accepting[op.Addr.String()] {
			g.exited(hostOf(op.Addr), false)
		}
		return conn, err
	}
}

// exited counts an exit if it follows a login. The caller holds the lock.
func (g *exitGuard) exited(ip string, indirectLogin bool) {
	followsLogin := indirectLogin || time.Since(g.logins[ip]) < exitWindow
	delete(g.logins, ip)
	stage := g.stage()
	pod := g.podAt(ip)
	// After a fault, a Service also refuses connections while its endpoints change.
	if !followsLogin || stage == duringFault || stage == afterFault && pod == "" || g.err != nil {
		return
	}

	g.suspicious[ip]++
	if stage == afterFault && g.suspicious[ip] < maxLaterExits {
		return
	}

	server := "the server behind the Service"
	if pod != "" {
		server = "the server in pod " + pod
	}

	g.err = deniedf("%s exited right after the canary's login, so the canary has stopped and left its data in place: "+
		"find the cause in the server's log before you run another experiment", server)
	g.stop(g.err)
}

func (g *exitGuard) podAt(ip string) string {
	for _, m := range g.members() {
		if m.Pod.Status.PodIP == ip {
			return m.Pod.Name
		}
	}
	return ""
}

func hostOf(address net.Addr) string {
	host, _, _ := net.SplitHostPort(address.String()) // a TCP address always has a port
	return host
}
