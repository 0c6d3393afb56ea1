package kube

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/go-logr/logr"
	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clientscheme "k8s.io/client-go/kubernetes/scheme"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

const (
	agentName      = "mooring-agent"
	controllerName = "mooring-controller"
	nameLabel      = "app.kubernetes.io/name"
	metricsPort    = "9750"
)

// podReader sends an HTTP GET request to a pod through the API server.
type podReader interface {
	Read(ctx context.Context, namespace, pod, port, path string) ([]byte, error)
}

// session is a connection to one cluster.
type session struct {
	client.WithWatch
	pods podReader
	// namespace comes from -n or from the kubeconfig context.
	namespace string
	// config is for commands that need clients of their own.
	config *rest.Config
}

// command holds the global flags and output streams of one invocation, and connects to the cluster.
type command struct {
	name        string
	out, errOut io.Writer
	// format is the value of -o.
	format              string
	document            io.Writer
	kubeconfig, context string
	namespace, system   string
	allNamespaces       bool
	request             time.Duration
	connect             func(*command) (*session, error)
	retry               time.Duration
	now                 func() time.Time
	// writing is true while the command changes resources. It selects the role that a permission error
	// suggests.
	writing bool
}

// Command returns the root command. name is how the user invokes it, such as "kubectl mooring". Tables
// and progress go to out, and warnings to errOut. No connection is made until a command runs.
func Command(name, version string, out, errOut io.Writer) *cobra.Command {
	c := &command{name: name, out: out, errOut: errOut, connect: connect, retry: time.Second, now: time.Now}
	return c.root(version)
}

func (c *command) root(version string) *cobra.Command {
	cmd := &cobra.Command{
		Use:         "kubectl-mooring",
		Annotations: map[string]string{cobra.CommandDisplayNameAnnotation: c.name},
		Short:       "Inspect and manage the databases of a cluster",
		Long: "Place, resize, monitor and inject faults into the database pods of a cluster, using Mooring's custom\n" +
			"resources.\n\n" +
			outputHelp + "\n\n" +
			"Exit status: 0 success, 1 rejected or failed, 2 invalid command or request, 3 not finished within\n" +
			"--timeout.",
		Version:           version,
		Args:              cobra.NoArgs,
		SilenceErrors:     true,
		SilenceUsage:      true,
		PersistentPreRunE: c.choose,
		RunE:              func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	f := cmd.PersistentFlags()
	f.StringVar(&c.kubeconfig, "kubeconfig", "", "path to the kubeconfig file (default: same as kubectl)")
	f.StringVar(&c.context, "context", "", "kubeconfig context to use (default: the current context)")
	f.StringVarP(&c.namespace, "namespace", "n", "", "namespace of the databases (default: from the context)")
	f.BoolVarP(&c.allNamespaces, "all-namespaces", "A", false, "list in all namespaces")
	f.StringVar(&c.system, "system-namespace", "mooring-system", "namespace in which Mooring runs")
	f.StringVarP(&c.format, "output", "o", "", "output format: json, yaml, name or wide")
	f.DurationVar(&c.request, "request-timeout", 30*time.Second, "timeout for each request to the API server")
	cmd.AddCommand(c.statusCommand(), c.getCommand(), c.describeCommand(), c.waitCommand(), c.planCommand(), c.explainCommand(),
		c.instancesCommand(), c.adoptCommand(), c.chaosCommand(), c.resizeCommand(), c.adviseCommand(), c.doctorCommand(),
		c.installCommand(version), c.uninstallCommand(version))
	c.complete(cmd)
	cmd.SetOut(c.out)
	cmd.SetErr(c.errOut)
	return cmd
}

// open returns a session. It sends no request to the API server.
func (c *command) open() (*session, error) {
	s, err := c.connect(c)
	if err != nil {
		return nil, &Failure{err: err, status: 1}
	}
	if c.namespace != "" {
		s.namespace = c.namespace
	}
	return s, nil
}

// scope limits a list request to the session's namespace, unless -A is set.
func (c *command) scope(s *session) client.ListOption {
	if c.allNamespaces {
		return client.InNamespace("")
	}
	return client.InNamespace(s.namespace)
}

// within applies --request-timeout to ctx.
func (c *command) within(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, c.request)
}

// connect reads the kubeconfig as kubectl does.
func connect(c *command) (*session, error) {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.ExplicitPath = c.kubeconfig
	loader := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, &clientcmd.ConfigOverrides{CurrentContext: c.context})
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
	cfg.UserAgent = "kubectl-mooring"
	// At the default of 5 requests per second, querying a thousand agents would take minutes.
	cfg.QPS, cfg.Burst = 100, 100
	cfg.WarningHandler = rest.NewWarningWriter(c.errOut, rest.WarningWriterOptions{Deduplicate: true})
	scheme, err := newScheme()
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
	return &session{WithWatch: cl, pods: proxy{core}, namespace: namespace, config: cfg}, nil
}

// newScheme returns a scheme with the built-in Kubernetes kinds and Mooring's kinds.
func newScheme() (*runtime.Scheme, error) {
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

// systemPods lists the pods of the agent or the controller.
func (c *command) systemPods(ctx context.Context, s *session, app string) ([]corev1.Pod, error) {
	var list corev1.PodList
	err := s.List(ctx, &list, client.InNamespace(c.system), client.MatchingLabels{nameLabel: app})
	return list.Items, err
}
