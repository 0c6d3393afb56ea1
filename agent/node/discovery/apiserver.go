package discovery

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
)

const (
	// healthInterval is the interval between health checks of the API server. healthTimeout is their timeout.
	healthInterval = 10 * time.Second
	healthTimeout  = 5 * time.Second
	// featureInterval is the interval between checks for pods/resize. The API server may be upgraded or
	// rolled back.
	featureInterval = 10 * time.Minute
	// addressInterval is the interval between address lookups. Control plane nodes may be replaced.
	addressInterval = time.Minute
)

// errNotPolled is reported until the first check completes.
var errNotPolled = errors.New("the API server has not been queried yet")

// Reachability is the last known state of the API server.
type Reachability struct {
	// Err is the error of the last check, or nil.
	Err error
	// Took is the duration of the last health check, even if it failed.
	Took time.Duration
	// ServesResize is true if the API server serves pods/resize, which is the default since Kubernetes
	// 1.33. It is nil until the first successful check.
	ServesResize *bool
	// Kubelet is the kubelet version in this node's status, such as "v1.36.1". KubeletErr is the error
	// of the last attempt to read it.
	Kubelet    string
	KubeletErr error
	// Where contains the addresses at which pods reach the API server. If a lookup fails, Where keeps
	// its value and WhereErr is set.
	Where    Whereabouts
	WhereErr error
}

// Whereabouts are the addresses of an API server.
type Whereabouts struct {
	// Service contains the cluster IPs of the kubernetes Service. Only the API server uses them.
	Service []netip.Addr
	// Machines contains the Service's endpoints. Some network plugins translate the cluster IP to an
	// endpoint before packets leave the pod. Other programs may use other ports at these addresses.
	Machines []netip.AddrPort
}

// APIServer polls the API server's health and features while Run is running. Reachability is safe for
// concurrent use and does not block.
type APIServer struct {
	client rest.Interface
	node   string

	mu              sync.Mutex
	now             Reachability
	featuresChecked time.Time // last successful check for pods/resize
	located         time.Time // last address lookup
}

// NewAPIServer returns an APIServer that uses a client for the core API group, such as Client.REST.
func NewAPIServer(client rest.Interface, node string) *APIServer {
	return &APIServer{client: client, node: node, now: Reachability{Err: errNotPolled, KubeletErr: errNotPolled, WhereErr: errNotPolled}}
}

// Reachability returns the latest results.
func (s *APIServer) Reachability() Reachability {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.now
}

// Run polls until ctx ends and then returns nil.
func (s *APIServer) Run(ctx context.Context) error {
	t := time.NewTicker(healthInterval)
	defer t.Stop()
	for {
		s.poll(ctx)
		select {
		case <-ctx.Done():
			return nil
		case <-t.C:
		}
	}
}

// poll runs one round of checks. A timeout counts as a failure.
func (s *APIServer) poll(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	start := time.Now()
	_, err := s.client.Get().AbsPath("/readyz").DoRaw(ctx)
	if apierrors.IsForbidden(err) { // early versions restrict /readyz to administrators
		_, err = s.client.Get().AbsPath("/healthz").DoRaw(ctx)
	}
	took := time.Since(start)
	if err != nil {
		err = fmt.Errorf("check API server readiness: %w", err)
	}
	s.mu.Lock()
	s.now.Err = err
	s.now.Took = took
	known := s.now.ServesResize != nil && time.Since(s.featuresChecked) < featureInterval
	located := time.Since(s.located) < addressInterval
	s.mu.Unlock()
	if err == nil && !located {
		s.locate(ctx)
	}
	if err != nil || known {
		return
	}
	serves, err := s.servesResize(ctx)
	kubelet, kubeletErr := s.kubelet(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()

	s.now.KubeletErr = kubeletErr
	if kubeletErr == nil {
		s.now.Kubelet = kubelet
	}

	if err != nil {
		s.now.Err = err
		return
	}
	s.now.ServesResize = &serves
	s.featuresChecked = time.Now()
}

// locate refreshes the API server's addresses.
func (s *APIServer) locate(ctx context.Context) {
	where, err := s.readAddresses(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()

	s.now.WhereErr = err
	s.located = time.Now()
	if err == nil {
		s.now.Where = where
	}
}

// readAddresses reads the Service default/kubernetes and its single EndpointSlice of the same name
// (pkg/controlplane/reconcilers in Kubernetes). Before Kubernetes 1.21, it reads the Endpoints instead.
// Cached results are acceptable.
func (s *APIServer) readAddresses(ctx context.Context) (w Whereabouts, err error) {
	service := new(corev1.Service)
	if err := s.client.Get().Namespace("default").Resource("services").Name("kubernetes").Param("resourceVersion",
		"0").Do(ctx).Into(service); err != nil {
		return w, fmt.Errorf("get the API server's Service: %w", err)
	}
	ask := func(path string) ([]byte, error) {
		return s.client.Get().AbsPath(path).Param("resourceVersion", "0").SetHeader("Accept", "application/json").DoRaw(ctx)
	}
	data, err := ask("/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes")
	read := parseEndpointSlice
	if apierrors.IsNotFound(err) {
		data, err = ask("/api/v1/namespaces/default/endpoints/kubernetes")
		read = parseEndpoints
	}
	if err != nil {
		return w, fmt.Errorf("get the API server's endpoints: %w", err)
	}

	w.Machines, err = read(data)
	if err != nil {
		return w, fmt.Errorf("read the API server's endpoints: %w", err)
	}

	ips := service.Spec.ClusterIPs
	if len(ips) == 0 { // before Kubernetes 1.20
		ips = []string{service.Spec.ClusterIP}
	}
	for _, text := range ips {
		// A Service without an address has "None".
		if a, err := netip.ParseAddr(text); err == nil {
			w.Service = append(w.Service, a)
		}
	}
	if len(w.Machines) == 0 {
		return w, errors.New("read the API server's endpoints: the list is empty")
	}
	return w, nil
}

type port struct {
	Port uint16 `json:"port"`
}

func parseEndpointSlice(data []byte) (all []netip.AddrPort, err error) {
	var slice struct {
		Endpoints []struct {
			Addresses []netip.Addr `json:"addresses"`
		} `json:"endpoints"`
		Ports []port `json:"ports"`
	}
	err = json.Unmarshal(data, &slice)
	for _, e := range slice.Endpoints {
		for _, a := range e.Addresses {
			for _, p := range slice.Ports {
				all = append(all, netip.AddrPortFrom(a, p.Port))
			}
		}
	}
	return all, err
}

func parseEndpoints(data []byte) (all []netip.AddrPort, err error) {
	var endpoints struct {
		Subsets []struct {
			Addresses []struct {
				IP netip.Addr `json:"ip"`
			} `json:"addresses"`
			Ports []port `json:"ports"`
		} `json:"subsets"`
	}
	err = json.Unmarshal(data, &endpoints)
	for _, s := range endpoints.Subsets {
		for _, a := range s.Addresses {
			for _, p := range s.Ports {
				all = append(all, netip.AddrPortFrom(a.IP, p.Port))
			}
		}
	}
	return all, err
}

// kubelet returns the node's kubelet version. The agent may lack permission to read it.
func (s *APIServer) kubelet(ctx context.Context) (string, error) {
	node := new(corev1.Node)
	if err := s.client.Get().Resource("nodes").Name(s.node).Do(ctx).Into(node); err != nil {
		return "", fmt.Errorf("get the kubelet version: %w", err)
	}
	return node.Status.NodeInfo.KubeletVersion, nil
}

// servesResize reports whether the core API group includes pods/resize.
func (s *APIServer) servesResize(ctx context.Context) (bool, error) {
	data, err := s.client.Get().AbsPath("/api/v1").SetHeader("Accept", "application/json").DoRaw(ctx)
	if err != nil {
		return false, fmt.Errorf("get the API server's resources: %w", err)
	}

	var list metav1.APIResourceList
	if err := json.Unmarshal(data, &list); err != nil {
		return false, fmt.Errorf("read the API server's resources: %w", err)
	}
	if len(list.APIResources) == 0 {
		return false, errors.New("read the API server's resources: the list is empty")
	}

	for _, r := range list.APIResources {
		if r.Name == "pods/resize" {
			return true, nil
		}
	}
	return false, nil
}
