package testbed

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"
	"k8s.io/utils/ptr"
)

// Service creates a Service in the namespace "default", and returns its cluster IP once a pod is behind it.
// Clients, nodes and pods can connect to that address over TCP.
func (b *Bed) Service(name string, port int32, selector map[string]string) string {
	b.T.Helper()
	b.check(b.proxy.start())
	service := &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name},
		Spec:       corev1.ServiceSpec{Selector: selector, Ports: []corev1.ServicePort{{Port: port}}},
	}
	b.check(b.Client.Create(b.T.Context(), service))
	b.Until("Service "+name+" has an endpoint", func() bool { return b.proxy.forwards(service.Spec.ClusterIP) })
	return service.Spec.ClusterIP
}

// endpoints maps the addresses of Services to those of their ready pods.
type endpoints map[netip.AddrPort][]netip.AddrPort

// proxy stands in for kube-proxy.
type proxy struct {
	// start is called on demand, so that other scenarios do not measure connection tracking.
	start func() error

	mu       sync.Mutex
	networks []*network
	current  endpoints
}

func (b *Bed) newProxy() *proxy {
	p := &proxy{}
	p.start = sync.OnceValue(func() error {
		services := b.watch(b.API.Client.CoreV1().RESTClient(), "services", &corev1.Service{})
		endpointSlices := b.watch(b.API.Client.DiscoveryV1().RESTClient(), "endpointslices", &discoveryv1.EndpointSlice{})
		b.repeat(syncInterval, func(context.Context) {
			if err := p.update(readyEndpoints(services, endpointSlices)); err != nil {
				b.T.Errorf("update Service addresses: %v", err)
			}
		})
		return p.add(sandboxNetwork)
	})
	return p
}

func (p *proxy) add(n *network) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.networks = append(p.networks, n)
	return errors.Join(n.enableForwarding(), n.translate(p.current))
}

func (p *proxy) remove(n *network) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.networks = slices.DeleteFunc(p.networks, func(other *network) bool { return other == n })
}

func (p *proxy) update(wanted endpoints) (err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if maps.EqualFunc(p.current, wanted, slices.Equal) {
		return nil
	}
	p.current = wanted
	for _, n := range p.networks {
		err = errors.Join(err, n.translate(wanted))
	}
	return err
}

func (p *proxy) forwards(clusterIP string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for service := range p.current {
		if service.Addr().String() == clusterIP {
			return true
		}
	}
	return false
}

func readyEndpoints(services, endpointSlices cache.Store) endpoints {
	all := endpoints{}
	for _, object := range endpointSlices.List() {
		slice := object.(*discoveryv1.EndpointSlice)
		if service, found, _ := services.GetByKey(slice.Namespace + "/" + slice.Labels[discoveryv1.LabelServiceName]); found {
			all.add(service.(*corev1.Service), slice)
		}
	}
	return all
}

func (e endpoints) add(service *corev1.Service, slice *discoveryv1.EndpointSlice) {
	clusterIP, err := netip.ParseAddr(service.Spec.ClusterIP)
	if err != nil {
		return // the Service is headless
	}

	for _, port := range service.Spec.Ports {
		i := slices.IndexFunc(slice.Ports, func(p discoveryv1.EndpointPort) bool { return *p.Name == port.Name })
		if i < 0 {
			continue
		}

		address := netip.AddrPortFrom(clusterIP, uint16(port.Port))
		for _, endpoint := range slice.Endpoints {
			if ptr.Deref(endpoint.Conditions.Ready, true) {
				pod := netip.AddrPortFrom(netip.MustParseAddr(endpoint.Addresses[0]), uint16(*slice.Ports[i].Port))
				e[address] = append(e[address], pod)
			}
		}
		slices.SortFunc(e[address], netip.AddrPort.Compare)
	}
}
