// Package replay is a front for a real API server, for clusters that one machine's etcd cannot hold. It serves the most
// numerous kinds from memory, and passes all other requests on.
//
// Lists and watches behave as those of kube-apiserver do, except that nothing is compressed, and there is no flow
// control. The only writes are updates and strategic merge patches, which are not validated.
package replay

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync"
	"sync/atomic"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/mooring-dev/mooring/cmd/test/kit/apiserver"
)

// Server is the front. It accepts only the clients of the API server's authority, and acts as its administrator.
type Server struct {
	Pods, Nodes, Services, Claims, Volumes *Store
	// Streaming allows streaming lists, of all kinds.
	Streaming atomic.Bool
	// Kubeconfig leads to the front.
	Kubeconfig string

	front *httptest.Server
	// continued has the remainder of each list that is being read in pages, by its token.
	continued sync.Map
	tokens    atomic.Int64
}

// Start listens on a loopback port. observe learns of each response of the real API server.
func Start(api *apiserver.Server, observe func(*http.Response)) (*Server, error) {
	s := &Server{
		Pods:       newStore("Pod", "pods"),
		Nodes:      newStore("Node", "nodes"),
		Services:   newStore("Service", "services"),
		Claims:     newStore("PersistentVolumeClaim", "persistentvolumeclaims"),
		Volumes:    newStore("PersistentVolume", "persistentvolumes"),
		Kubeconfig: api.Path("replay.conf"),
	}

	proxy, err := newProxy(api.Config, observe)
	if err != nil {
		return nil, err
	}

	own, err := tls.LoadX509KeyPair(api.Path("server/tls.crt"), api.Path("server/tls.key"))
	if err != nil {
		return nil, fmt.Errorf("read the API server's certificate: %w", err)
	}

	clients := x509.NewCertPool()
	clients.AppendCertsFromPEM(api.Authority.PEM)

	s.front = httptest.NewUnstartedServer(s.routes(proxy))
	s.front.EnableHTTP2 = true
	s.front.Config.ErrorLog = proxy.ErrorLog
	s.front.TLS = &tls.Config{Certificates: []tls.Certificate{own}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: clients}
	s.front.StartTLS()

	err = s.writeKubeconfig(api.Kubeconfig)
	if err != nil {
		s.Close()
		return nil, fmt.Errorf("write kubeconfig: %w", err)
	}
	return s, nil
}

// Close also ends all watches.
func (s *Server) Close() {
	_ = s.front.Config.Close() // it only fails to close what is closed
	s.front.Close()
}

func (s *Server) writeKubeconfig(original string) error {
	config, err := clientcmd.LoadFromFile(original)
	if err != nil {
		return err
	}

	for _, cluster := range config.Clusters {
		cluster.Server = s.front.URL
	}
	return clientcmd.WriteToFile(*config, s.Kubeconfig)
}

func newProxy(config *rest.Config, observe func(*http.Response)) (*httputil.ReverseProxy, error) {
	target, err := url.Parse(config.Host)
	if err != nil {
		return nil, fmt.Errorf("read the API server's address: %w", err)
	}

	transport, err := rest.TransportFor(config)
	if err != nil {
		return nil, fmt.Errorf("connect to the API server: %w", err)
	}

	return &httputil.ReverseProxy{
		Rewrite:   func(r *httputil.ProxyRequest) { r.SetURL(target) },
		Transport: transport,
		ErrorLog:  log.New(io.Discard, "", 0), // each killed client would leave a line for each watch
		ModifyResponse: func(r *http.Response) error {
			observe(r)
			return nil
		},
	}, nil
}

func (s *Server) routes(rest http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", rest)

	for _, store := range []*Store{s.Pods, s.Nodes, s.Services, s.Claims, s.Volumes} {
		all := "/api/v1/" + store.resource.Resource
		scoped := all
		if store != s.Nodes && store != s.Volumes {
			scoped = "/api/v1/namespaces/{namespace}/" + store.resource.Resource
			mux.Handle(scoped, handler(store, s.collection))
		}

		mux.Handle(all, handler(store, s.collection))
		mux.Handle(scoped+"/{name}", handler(store, object))
		mux.Handle(scoped+"/{name}/{subresource}", handler(store, object))
	}

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("sendInitialEvents") && !s.Streaming.Load() {
			cause := field.Forbidden(field.NewPath("sendInitialEvents"), "the WatchList feature gate is disabled")
			newExchange(w, r, nil).fail(apierrors.NewInvalid(schema.GroupKind{Kind: "ListOptions"}, "", field.ErrorList{cause}))
			return
		}

		mux.ServeHTTP(w, r)
	})
}

func handler(store *Store, serve func(*exchange) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		x := newExchange(w, r, store)

		err := serve(x)
		if err != nil {
			x.fail(err)
		}
	}
}
