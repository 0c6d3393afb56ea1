// Command mooring-controller carries out the custom resources of mooring.dev in
// a Kubernetes cluster, by way of the agents on its nodes.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"syscall"
	"time"
	_ "time/tzdata" // the image has no other file than this program

	"github.com/go-logr/logr"
	"github.com/spf13/cobra"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/klog/v2"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/mooring-dev/mooring/cmd/internal/calm"
	"github.com/mooring-dev/mooring/controller"
)

// version is set by the linker.
var version = "dev"

func main() { os.Exit(run(os.Args[1:], os.Stdout, os.Stderr)) }

// run returns the exit status: 0 done, 1 something failed, 2 wrong usage.
func run(args []string, stdout, stderr io.Writer) int {
	cmd := root(stderr)
	cmd.SetArgs(args)
	cmd.SetOut(stdout)
	cmd.SetErr(stderr)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	err := cmd.ExecuteContext(ctx)
	if err == nil {
		return 0
	}
	fmt.Fprintln(stderr, "mooring-controller:", err)
	var failed *runError
	if errors.As(err, &failed) {
		return 1
	}
	fmt.Fprintln(stderr, "run `mooring-controller --help` for the flags")
	return 2
}

// runError is a failure after the flags were understood.
type runError struct{ err error }

func (e *runError) Error() string { return e.err.Error() }
func (e *runError) Unwrap() error { return e.err }

// settings are the flags.
type settings struct {
	controller.Options
	kubeconfig string
	metrics    string
	page       string
	pageTLS    string
	webhook    string
	logJSON    bool

	extender, extenderTLS string
}

func root(stderr io.Writer) *cobra.Command {
	var s settings
	cmd := &cobra.Command{
		Use:   "mooring-controller",
		Short: "Carry out DatabasePolicies, InstanceResizes, ChaosExperiments and what they are planned by",
		Long: "mooring-controller reads the custom resources of mooring.dev and has the nodes' agents carry them out.\n" +
			"It runs in a cluster, in two copies of which one leads. Without the custom resources or without the\n" +
			"API server it waits and says so at /readyz.",
		Args:          cobra.NoArgs,
		SilenceErrors: true,
		SilenceUsage:  true,
		Version:       version,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return start(cmd.Context(), s, logger(stderr, s.logJSON))
		},
	}
	host, err := os.Hostname()
	if err != nil {
		host = "mooring-controller"
	}
	f := cmd.Flags()
	f.StringVar(&s.Namespace, "namespace", "mooring-system", "namespace of the controller, its Lease and the agents")
	f.StringVar(&s.Identity, "identity", host, "name of this controller in the Lease; must be its own")
	f.BoolVar(&s.LeaderElect, "leader-elect", true, "run for leader; turn off only where no other controller can be")
	f.StringVar(&s.AgentSelector, "agent-selector", "app.kubernetes.io/name=mooring-agent", "label selector of the agents' pods")
	f.IntVar(&s.AgentPort, "agent-port", 9751, "TCP port on which agents serve the controller")
	f.StringVar(&s.AgentName, "agent-name", "mooring-agent", "DNS name that an agent's certificate must carry")
	f.StringVar(&s.TLSDir, "tls-dir", "/etc/mooring/tls", "directory of tls.crt, tls.key and ca.crt; read again when they change")
	f.BoolVar(&s.NodeTopologies, "node-topologies", false, "publish what is free on NUMA zones as NodeResourceTopologies, for the scheduler's NodeResourceTopologyMatch; needs their CRD")
	f.StringVar(&s.metrics, "metrics", ":9752", "TCP address of /metrics, /healthz and /readyz")
	f.StringVar(&s.page, "page", "", "TCP address of the page for people, such as 127.0.0.1:9753 for kubectl port-forward; none by default")
	f.StringVar(&s.pageTLS, "page-tls-dir", "", "directory of tls.crt and tls.key for the page; needed where it is not on the loopback interface")
	f.StringVar(&s.webhook, "webhook", "", "TCP address at which the API server asks before it takes experiments, resizes and policies, such as :9754; needs the manifests of deploy/components/webhook; none by default")
	f.StringVar(&s.extender, "extender", "", "TCP address at which kube-scheduler asks which nodes may have a database, such as :9755: new ones stop at the blue line of a NodePool; needs the manifests of deploy/components/extender; none by default")
	f.StringVar(&s.extenderTLS, "extender-tls-dir", "", "directory of tls.crt and tls.key for the extender, and of the ca.crt that the scheduler's certificate has to be of")
	f.StringVar(&s.Prometheus.URL, "prometheus", "", "URL of the cluster's Prometheus, for experiments with metrics; none by default")
	f.StringVar(&s.Prometheus.TokenFile, "prometheus-token-file", "", "file with a bearer token for it; read for each request")
	f.StringVar(&s.Prometheus.CAFile, "prometheus-ca-file", "", "file with the authorities that its certificate may be of (default: the system's)")
	f.StringVar(&s.Reports, "reports", "", "where the reports of experiments are kept as files as well: a directory such as /reports, or s3://BUCKET/PREFIX?endpoint=HOST:PORT&region=R&insecure=true, of which only the bucket is needed, with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the environment; nowhere by default")
	f.StringVar(&s.kubeconfig, "kubeconfig", "", "file to reach the API server with (default: in-cluster)")
	f.BoolVar(&s.logJSON, "log-json", false, "log JSON lines")
	return cmd
}

// start runs a controller until ctx ends.
func start(ctx context.Context, s settings, log *slog.Logger) error {
	go keepSmall(ctx)
	config, err := kubeConfig(s.kubeconfig)
	if err != nil {
		return &runError{err}
	}
	s.Config, s.Log = config, log
	if s.page != "" {
		if s.Page, err = controller.ListenPage(s.page, s.pageTLS); err != nil {
			return &runError{err}
		}
		defer s.Page.Close()
	}
	if s.webhook != "" {
		if s.Webhook, err = controller.ListenWebhook(s.webhook); err != nil {
			return &runError{err}
		}
		defer s.Webhook.Close()
	}
	if s.extender != "" {
		if s.Extender, err = controller.ListenExtender(s.extender, s.extenderTLS); err != nil {
			return &runError{err}
		}
		defer s.Extender.Close()
	}
	c, err := controller.New(s.Options)
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", s.metrics)
	if err != nil {
		return &runError{fmt.Errorf("listen for metrics: %w; choose another --metrics address", err)}
	}
	defer l.Close()
	log.Info("controller started", "component", "controller", "version", version, "identity", s.Identity, "metrics", l.Addr().String())
	if err := c.Run(ctx, l); err != nil {
		return &runError{err}
	}
	return nil
}

func kubeConfig(path string) (*rest.Config, error) {
	var config *rest.Config
	var err error
	if path == "" {
		config, err = rest.InClusterConfig()
	} else {
		config, err = clientcmd.BuildConfigFromFlags("", path)
	}
	if err != nil {
		return nil, fmt.Errorf("find the API server: %w; outside of a cluster give --kubeconfig", err)
	}
	config.UserAgent = "mooring-controller/" + version
	return config, nil
}

// librarySaysAgain is how often client-go may repeat a message.
const librarySaysAgain = 30 * time.Second

// logger makes the log and has the libraries write to it as well.
func logger(w io.Writer, asJSON bool) *slog.Logger {
	var h slog.Handler = slog.NewTextHandler(w, nil)
	if asJSON {
		h = slog.NewJSONHandler(w, nil)
	}
	log := slog.New(h)
	klog.SetSlogLogger(slog.New(calm.New(h, librarySaysAgain)).With("component", "client-go"))
	ctrllog.SetLogger(logr.FromSlogHandler(log.With("component", "controller-runtime").Handler()))
	return log
}
