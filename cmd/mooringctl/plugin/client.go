// Package plugin is the client that all commands share. It provides the cluster connection, input files,
// the -o formats, and errors with an exit status.
package plugin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clientscheme "k8s.io/client-go/kubernetes/scheme"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	_ "k8s.io/client-go/plugin/pkg/client/auth" // the auth providers of kubectl, such as OIDC
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// PodReader sends an HTTP GET request to a pod through the API server.
type PodReader interface {
	Read(ctx context.Context, namespace, pod, port, path string) ([]byte, error)
}

// Session is a connection to one cluster.
type Session struct {
	client.WithWatch
	Pods PodReader
	// SecurePods is for pods whose metrics require TLS and a token.
	SecurePods PodReader
	// Relay is for users who may use neither. ProxyForbidden is set once that is known.
	Relay          MetricsRelay
	ProxyForbidden atomic.Bool
	// Namespace comes from -n or from the kubeconfig context.
	Namespace string
	// Config is for commands that need clients of their own.
	Config *rest.Config
}

// In returns a session with the same connections for another namespace.
func (s *Session) In(namespace string) *Session {
	return &Session{WithWatch: s.WithWatch, Pods: s.Pods, SecurePods: s.SecurePods, Namespace: namespace, Config: s.Config}
}

// Client holds the global flags and output streams of one invocation, and connects to the cluster.
type Client struct {
	// Name is how the user invokes the plugin, such as "kubectl mooring".
	Name string
	// Out receives tables and progress. ErrOut receives warnings.
	Out, ErrOut io.Writer
	// Format is the value of -o.
	Format string
	// Document receives machine-readable output. It is nil unless -o selects such a format.
	Document io.Writer
	// Encode, if set, writes the document in a format that Print does not implement.
	Encode func(io.Writer, any) error

	// These fields hold the other global flags.
	Kubeconfig, KubeContext    string
	Namespace, SystemNamespace string
	AllNamespaces              bool
	RequestTimeout             time.Duration
	overrides                  clientcmd.ConfigOverrides

	// namespaceFlag is --system-namespace until FindSystemNamespace has run. namespaceAssumed is true if it failed.
	namespaceFlag    *pflag.Flag
	namespaceAssumed bool

	// Tests replace these fields.
	Connect       func(*Client) (*Session, error)
	RetryInterval time.Duration
	Now           func() time.Time

	// Writing is true while the command changes resources. It selects the role that a permission error
	// suggests.
	Writing bool
	// Approving is true if the change is an approval, which has a role of its own.
	Approving bool
}

// NewClient returns a Client that connects with the user's kubeconfig.
func NewClient(name string, out, errOut io.Writer) *Client {
	return &Client{Name: name, Out: out, ErrOut: errOut, Connect: connect, RetryInterval: time.Second, Now: time.Now}
}

// Open returns a session. It sends no request to the API server.
func (c *Client) Open() (*Session, error) {
	s, err := c.Connect(c)
	if err != nil {
		return nil, &Failure{err: err, status: 1}
	}
	if c.Namespace != "" {
		s.Namespace = c.Namespace
	}
	return s, nil
}

// Scope limits a list request to the session's namespace, unless -A is set.
func (c *Client) Scope(s *Session) client.ListOption {
	if c.AllNamespaces {
		return client.InNamespace("")
	}
	return client.InNamespace(s.Namespace)
}

// WithTimeout applies --request-timeout to ctx. As in kubectl, 0 means no timeout.
func (c *Client) WithTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if c.RequestTimeout == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, c.RequestTimeout)
}

// connect reads the kubeconfig as kubectl does.
func connect(c *Client) (*Session, error) {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.ExplicitPath = c.Kubeconfig
	overrides := c.overrides
	overrides.CurrentContext = c.KubeContext
	loader := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, &overrides)
	cfg, err := loader.ClientConfig()
	if clientcmd.IsEmptyConfig(err) {
		return nil, errors.New("no kubeconfig found: set KUBECONFIG or use --kubeconfig")
	}

	if err != nil {
		return nil, fmt.Errorf("read kubeconfig: %w", err)
	}

	namespace, _, err := loader.Namespace()
	if err != nil {
		return nil, fmt.Errorf("read kubeconfig: %w", err)
	}

	// The API server derives the default field manager from the user agent, so this covers every client.
	cfg.UserAgent = FieldManager
	// At the default of 5 requests per second, querying a thousand agents would take minutes.
	cfg.QPS = 100
	cfg.Burst = 100
	cfg.WarningHandler = rest.NewWarningWriter(c.ErrOut, rest.WarningWriterOptions{Deduplicate: true})
	scheme, err := NewScheme()
	if err != nil {
		return nil, err
	}

	// Without a logger, controller-runtime prints a warning after 30s, in the middle of the progress
	// output.
	ctrllog.SetLogger(logr.Discard())
	cl, err := client.NewWithWatch(cfg, client.Options{Scheme: scheme})
	if err != nil {
		return nil, fmt.Errorf("create API client: %w", err)
	}

	core, err := corev1client.NewForConfig(cfg)
	if err != nil {
		return nil, fmt.Errorf("create API client: %w", err)
	}
	return &Session{WithWatch: cl, Pods: proxy{core}, SecurePods: &secureProxy{core: core}, Namespace: namespace, Config: cfg}, nil
}

// NewScheme returns a scheme with the built-in Kubernetes kinds and Mooring's kinds.
func NewScheme() (*runtime.Scheme, error) {
	scheme := runtime.NewScheme()
	if err := errors.Join(clientscheme.AddToScheme(scheme), v1alpha1.AddToScheme(scheme)); err != nil {
		return nil, fmt.Errorf("register kinds: %w", err)
	}
	return scheme, nil
}

// proxy sends requests through the pods/proxy subresource.
type proxy struct{ core corev1client.PodsGetter }

func (p proxy) Read(ctx context.Context, namespace, pod, port, path string) ([]byte, error) {
	return p.core.Pods(namespace).ProxyGet("http", pod, port, path, nil).DoRaw(ctx)
}

// TailLog returns the end of a container's log.
func (s *Session) TailLog(ctx context.Context, pod, container string, previous bool) (string, error) {
	core, err := corev1client.NewForConfig(s.Config)
	if err != nil {
		return "", err
	}
	result := core.Pods(s.Namespace).GetLogs(pod, &corev1.PodLogOptions{
		Container: container, Previous: previous, TailLines: new(int64(500)), LimitBytes: new(int64(4 << 20)),
	}).Do(ctx)
	log, _ := result.Raw() // its error lacks the server's message
	return string(log), result.Error()
}

// InNamespace returns the namespace part of a "not found" message. It suggests -n if that flag is not set.
func (c *Client) InNamespace(s *Session) string {
	if c.Namespace == "" {
		return fmt.Sprintf(" in namespace %q (use -n to choose another)", s.Namespace)
	}
	return fmt.Sprintf(" in namespace %q", s.Namespace)
}
