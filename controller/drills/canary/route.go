package canary

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// dialTimeout lets TCP retransmit its first packet twice.
const dialTimeout = 4 * time.Second

// A route holds what is needed to connect to one database cluster: to its primary through a Service, and
// to each instance directly.
type route struct {
	engine engine
	login  *login
	policy *v1alpha1.DatabasePolicy
	// service is the Service's ClusterIP and port, or for a headless Service its DNS name and the pods' port.
	service  string
	headless bool
	// listed means that the Secret's annotation allows the Service. Otherwise only instances get the password.
	listed bool
	// selectsInstances means that the Service selects instances and no other pods.
	selectsInstances bool
	sentinelMaster   string
	// instancePort is the port of the instances, unless a Sentinel has announced one.
	instancePort  intstr.IntOrString
	announcedPort atomic.Int32
	// members returns the current pods of the database cluster.
	members func() []inventory.Member
	lookup  func(ctx context.Context, host string) ([]string, error)
	// indirectShard is the shard under test if the Service may lead elsewhere, as a gateway can.
	indirectShard string
	// wholeCluster means that this shard is a cluster of the policy, and nothing says that it is part of more.
	wholeCluster bool
	// reportedPorts has the ports that agents have found, by pod. It applies if the Service selects no instance.
	reportedPorts map[string]int32
	// findsPrimary means that the Service selects several shards of Redis, whose clients choose the server.
	findsPrimary bool
	// replicaLogins counts the logins through the Service that reached a replica.
	replicaLogins atomic.Int64

	// offersTLS has a bool for each address where a login has worked; see withPreferredTLS.
	offersTLS sync.Map
}

// connect opens a session with the primary. It is a connectFunc.
func (r *route) connect(ctx context.Context, notify func(loginEvent)) (session, error) {
	s, err := r.open(ctx, notify)
	if err != nil {
		return nil, err
	}
	if err := s.checkPrimary(ctx); err != nil {
		s.close()
		if errors.Is(err, errReplica) {
			r.replicaLogins.Add(1)
		}
		return nil, err
	}
	return s, nil
}

// open opens a session as an application does.
func (r *route) open(ctx context.Context, notify func(loginEvent)) (session, error) {
	address := r.service
	var err error
	switch {
	case r.findsPrimary:
		return r.openPrimary(ctx, notify)
	case r.sentinelMaster != "":
		address, err = r.findMaster(ctx)
	case r.headless:
		address, err = r.resolve(ctx, address, true)
	}
	if err != nil {
		return nil, err
	}
	s, err := r.logIn(ctx, address, notify)
	other, ok := s.(redirector)
	if !ok || other.redirect() == "" {
		return s, err
	}
	s.close()
	notify(redirected)

	address, err = r.resolve(ctx, other.redirect(), true)
	if err != nil {
		return nil, err
	}

	return r.logIn(ctx, address, notify)
}

// resolve resolves HOST:PORT to one IP address and port. If forLogin is true, the IP address must belong
// to a database instance, unless the Secret's annotation lists the Service.
func (r *route) resolve(ctx context.Context, address string, forLogin bool) (string, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return "", err
	}

	ips := []string{host}
	if net.ParseIP(host) == nil {
		ips, err = r.lookup(ctx, host)
		if err != nil {
			return "", err
		}
	}
	if forLogin && !r.listed {
		var known []string
		for _, m := range r.members() {
			known = append(known, kube.PodIPs(m.Pod)...)
		}
		ips = slices.DeleteFunc(ips, func(ip string) bool { return !slices.Contains(known, ip) })
	}

	if len(ips) == 0 {
		return "", fmt.Errorf("%q is not a pod of the database cluster; to allow it, list the Service in the "+
			"Secret's annotation %s", host, servicesAnnotation)
	}
	return net.JoinHostPort(ips[rand.IntN(len(ips))], port), nil
}

// directAddress returns the address of the server in a pod, or "" if the pod runs no server.
func (r *route) directAddress(pod *corev1.Pod) string {
	port := cmp.Or(r.announcedPort.Load(), r.reportedPorts[pod.Name])
	if port == 0 {
		port = containerPort(pod, r.instancePort)
	}
	if pod.Status.Phase != corev1.PodRunning || pod.Status.PodIP == "" || port == 0 {
		return ""
	}
	return hostPort(pod.Status.PodIP, port)
}

func (r *route) connectDirectly(ctx context.Context, address string) (session, error) {
	return r.logIn(ctx, address, ignoreLoginEvents)
}

func (r *route) logIn(ctx context.Context, address string, notify func(loginEvent)) (session, error) {
	return withPreferredTLS(ctx, r, address, dialer(address, notify), r.engine.open)
}

// use calls f with a new session through the Service.
func (r *route) use(ctx context.Context, f func(session) error) error {
	s, err := r.connect(ctx, ignoreLoginEvents)
	if err != nil {
		return fmt.Errorf("log in: %w", err)
	}
	defer s.close()
	return f(s)
}

// containerPort resolves a Service's targetPort. It returns zero if the pod has no port of that name.
func containerPort(pod *corev1.Pod, port intstr.IntOrString) int32 {
	if port.Type == intstr.Int {
		return port.IntVal
	}
	for _, c := range pod.Spec.Containers {
		for _, p := range c.Ports {
			if p.Name == port.StrVal {
				return p.ContainerPort
			}
		}
	}
	return 0
}

func dialer(address string, notify func(loginEvent)) dialFunc {
	return func(ctx context.Context) (net.Conn, error) {
		conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", address)
		if err != nil {
			return nil, err
		}
		notify(serverAccepted)
		return &notifyingConn{conn, notify}, nil
	}
}

type notifyingConn struct {
	net.Conn
	notify func(loginEvent)
}

func (c *notifyingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.notify(serverSentData)
	}
	return n, err
}
