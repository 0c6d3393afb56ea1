package diagnosis

import (
	"net/netip"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// clients has the pods of one namespace by address. The value is nil if several pods claim the address.
type clients map[netip.Addr]*corev1.Pod

func indexClients(pods []corev1.Pod) clients {
	c := clients{}
	for i := range pods {
		pod := &pods[i]
		// A node's address also stands for its other processes and for translated connections. The address of a
		// terminated pod may have been reused.
		if pod.Spec.HostNetwork || kube.PodTerminated(pod) {
			continue
		}

		for _, ip := range append(kube.AllPodIPs(pod), pod.Status.PodIP) {
			address, err := netip.ParseAddr(ip)
			if other, taken := c[address]; taken && other != pod {
				c[address] = nil
			} else if err == nil {
				c[address] = pod
			}
		}
	}
	return c
}

// resolve sets the workloads in a reply, which may be nil.
func (c clients) resolve(r *agentpb.SessionsReply) {
	now := r.GetTime().AsTime()
	resolve := func(s *agentpb.Session) {
		if s != nil {
			s.Workload = c.workload(s.GetClient(), now.Add(-max(s.GetAge().AsDuration(), s.GetTransactionAge().AsDuration())))
		}
	}
	for _, s := range r.GetSessions() {
		resolve(s)
	}

	for _, link := range r.GetBlocking().GetChain() {
		resolve(link.GetSession())
	}

	for _, l := range r.GetLoad() {
		if l.GetDimension() == "client" {
			l.Workload = c.workload(l.GetName(), now)
		}
	}
	c.resolveEnded(r.GetEnded(), now)
}

// resolveEnded sets the workloads of the connections that ended up to a time. A pod that fails to connect is often new,
// so it need not be older than the period.
func (c clients) resolveEnded(e *agentpb.EndedConnections, until time.Time) {
	for _, o := range e.GetClients() {
		o.Workload = c.workload(o.GetClient(), until)
	}
}

// resolvePeriod sets the workloads in counters or a detailed diagnosis. A pod that is newer than the first step gets no load,
// because its address may have been another's.
func (c clients) resolvePeriod(r *agentpb.DiagnoseReply) {
	for _, in := range r.GetCounters().GetInstances() {
		c.resolveEnded(in.GetEnded(), r.GetCounters().GetTime().AsTime())
	}
	if !r.GetDetail() || len(r.GetSteps()) == 0 {
		return
	}
	c.resolve(&agentpb.SessionsReply{Time: r.GetSteps()[0].GetStart(), Load: r.GetLoad(), Ended: r.GetEnded()})
	for _, f := range r.GetExplain().GetFindings() {
		c.resolve(&agentpb.SessionsReply{Time: f.GetBlocking().GetTime(), Blocking: f.GetBlocking()})
	}
}

// workload returns the owner of the pod that had an address at the given time, such as "deployment/checkout", or "".
func (c clients) workload(client string, at time.Time) string {
	address, _ := netip.ParseAddr(client)
	if withPort, err := netip.ParseAddrPort(client); err == nil {
		address = withPort.Addr()
	}

	pod := c[address.Unmap()]
	// The session of a deleted pod can stay open after another pod got its address.
	if pod == nil || pod.CreationTimestamp.After(at) {
		return ""
	}

	owner := metav1.GetControllerOf(pod)
	if owner == nil {
		return "pod/" + pod.Name
	}
	if name, ok := strings.CutSuffix(owner.Name, "-"+pod.Labels["pod-template-hash"]); ok && owner.Kind == "ReplicaSet" {
		return "deployment/" + name
	}
	return strings.ToLower(owner.Kind) + "/" + owner.Name
}
