package discovery

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

// PodClient lists and watches pods, as the clients of client-go do.
type PodClient interface {
	List(ctx context.Context, o metav1.ListOptions) (*corev1.PodList, error)
	Watch(ctx context.Context, o metav1.ListOptions) (watch.Interface, error)
}

// SecretClient reads the secrets of one namespace, as the clients of client-go
// do.
type SecretClient interface {
	Get(ctx context.Context, name string, o metav1.GetOptions) (*corev1.Secret, error)
}

// Client reads pods and secrets from the API server. It supports only the core API group. The client-go
// clientset links the types of all groups, which would account for a third of the agent's binary size
// and memory.
type Client struct {
	// REST gives access to other resources of the core API group.
	REST  rest.Interface
	query runtime.ParameterCodec
}

// Address returns the API server address that this client uses, or the zero value if it uses a host
// name. APIServer provides the other addresses.
func (c *Client) Address() netip.AddrPort {
	u := c.REST.Get().URL()
	host, err := netip.ParseAddr(u.Hostname())
	if err != nil {
		return netip.AddrPort{}
	}
	port, err := strconv.ParseUint(cmp.Or(u.Port(), "443"), 10, 16)
	if err != nil {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(host.Unmap(), uint16(port))
}

// NewClient returns a client for a kubeconfig file, or an in-cluster client if kubeconfig is empty. It
// does not connect.
func NewClient(kubeconfig string) (*Client, error) {
	var cfg *rest.Config
	var err error
	if kubeconfig == "" {
		cfg, err = rest.InClusterConfig()
	} else {
		cfg, err = clientcmd.BuildConfigFromFlags("", kubeconfig)
	}
	if err != nil {
		return nil, fmt.Errorf("configure API client: %w", err)
	}
	return newClient(cfg)
}

func newClient(cfg *rest.Config) (*Client, error) {
	scheme := runtime.NewScheme()
	if err := corev1.AddToScheme(scheme); err != nil {
		return nil, fmt.Errorf("create API client: %w", err)
	}

	cfg = rest.CopyConfig(cfg)
	cfg.APIPath = "/api"
	cfg.GroupVersion = &corev1.SchemeGroupVersion
	cfg.NegotiatedSerializer = serializer.NewCodecFactory(scheme).WithoutConversion()
	cfg.ContentType = runtime.ContentTypeProtobuf
	cfg.AcceptContentTypes = runtime.ContentTypeProtobuf + "," + runtime.ContentTypeJSON
	client, err := rest.RESTClientFor(cfg)
	if err != nil {
		return nil, fmt.Errorf("create API client: %w", err)
	}
	return &Client{REST: client, query: runtime.NewParameterCodec(scheme)}, nil
}

// Pods returns a client for the pods of all namespaces.
func (c *Client) Pods() PodClient { return podClient{c} }

// Secrets returns a client for the secrets of a namespace.
func (c *Client) Secrets(namespace string) SecretClient { return secretClient{c, namespace} }

type podClient struct{ *Client }

func (c podClient) List(ctx context.Context, o metav1.ListOptions) (*corev1.PodList, error) {
	out := new(corev1.PodList)
	return out, c.request(o).Do(ctx).Into(out)
}

func (c podClient) Watch(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) {
	o.Watch = true
	return c.request(o).Watch(ctx)
}

// IsWatchListSemanticsUnSupported makes client-go list pods before it watches them, instead of using a
// streaming list. Kubernetes 1.18 and earlier ignore the streaming options, so client-go would wait
// forever for the end of the list. A node has few pods, so the list is cheap.
func (podClient) IsWatchListSemanticsUnSupported() bool { return true }

func (c podClient) request(o metav1.ListOptions) *rest.Request {
	r := c.REST.Get().Resource("pods").VersionedParams(&o, c.query)
	if o.TimeoutSeconds != nil {
		r = r.Timeout(time.Duration(*o.TimeoutSeconds) * time.Second)
	}
	return r
}

type secretClient struct {
	*Client
	namespace string
}

func (c secretClient) Get(ctx context.Context, name string, o metav1.GetOptions) (*corev1.Secret, error) {
	out := new(corev1.Secret)
	return out, c.REST.Get().Namespace(c.namespace).Resource("secrets").Name(name).VersionedParams(&o, c.query).Do(ctx).Into(out)
}
