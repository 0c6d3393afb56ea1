// Command mooring-controller reconciles the mooring.dev custom resources through the agents on the
// nodes.
package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	_ "time/tzdata" // the image has no other file than this program

	"github.com/go-logr/logr"
	"github.com/spf13/cobra"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/mooring-dev/mooring/cmd/internal/buildinfo"
	"github.com/mooring-dev/mooring/cmd/internal/metricsauth"
	"github.com/mooring-dev/mooring/cmd/internal/startup"
	"github.com/mooring-dev/mooring/controller/daemon"
)

// version is set by the linker.
var version = "dev"

func main() {
	version = buildinfo.Version(version)
	os.Exit(run(os.Args[1:], os.Stdout, os.Stderr))
}

// run returns the exit status: 0 for success, 1 for a failure and 2 for a usage error.
func run(args []string, stdout, stderr io.Writer) int {
	return startup.Run(root(stderr), args, stdout, stderr)
}

// settings holds the flag values.
type settings struct {
	daemon.Options
	kubeconfig string
	metrics    string
	page       string
	pageTLS    string
	webhook    string
	admission  string
	users      string
	metricsTLS string
	logJSON    bool

	extender, extenderTLS string
}

func root(stderr io.Writer) *cobra.Command {
	var s settings
	cmd := &cobra.Command{
		Use:   "mooring-controller",
		Short: "Reconcile DatabasePolicies, InstanceResizes, ChaosExperiments and related resources",
		Long: "mooring-controller reconciles the mooring.dev custom resources through the agents on the nodes.\n" +
			"It runs in the cluster as two replicas with leader election. If the CRDs are missing or the\n" +
			"API server is unreachable, it waits and reports the reason at /readyz.",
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
	f.StringVar(&s.Identity, "identity", host, "unique name of this controller in the Lease")
	f.BoolVar(&s.LeaderElect, "leader-elect", true, "use leader election; disable only if no other controller can be running")
	f.StringVar(&s.AgentSelector, "agent-selector", "app.kubernetes.io/name=mooring-agent", "label selector of the agents' pods")
	f.IntVar(&s.AgentPort, "agent-port", 9751, "TCP port on which the agents listen for the controller")
	f.StringVar(&s.AgentName, "agent-name", "mooring-agent", "DNS name that an agent's certificate must contain")
	f.StringVar(&s.TLSDir, "tls-dir", "/etc/mooring/tls",
		"directory with tls.crt, tls.key and ca.crt; the files are reloaded when they change")
	f.BoolVar(&s.RequireVerified, "require-verified", true,
		"require accept: Damage for a harmful experiment unless its engine and operator are verified to recover")
	f.BoolVar(&s.NodeTopologies, "node-topologies", false,
		"publish the free resources of NUMA nodes as NodeResourceTopologies for the NodeResourceTopologyMatch scheduler plugin; requires their CRD")
	f.StringVar(&s.metrics, "metrics", ":9752", "TCP address of /metrics, /healthz and /readyz")
	f.StringVar(&s.metricsTLS, "metrics-tls-dir", "", metricsauth.Usage)
	f.StringVar(&s.page, "page", "", "TCP address of the web UI, such as 127.0.0.1:9753 for kubectl port-forward; disabled by default")
	f.StringVar(&s.pageTLS, "page-tls-dir", "",
		"directory with tls.crt and tls.key for the web UI; required unless --page is a loopback address")
	f.StringVar(&s.webhook, "webhook", "",
		"TCP address of the admission webhook that validates experiments, resizes and policies, such as :9754; requires deploy/components/webhook; disabled by default")
	f.StringVar(&s.admission, "admission", "", "TCP address of the webhook that enforces validation rules and permissions, such as :9756; "+
		"required before Kubernetes 1.30, with deploy/components/before-1.30/controller")
	f.StringVar(&s.users, "record-users", "", "TCP address of the webhook that records who changes Mooring resources, such as :9757; "+
		"requires the webhook of deploy/base/controller/users.yaml")
	f.StringVar(&s.extender, "extender", "",
		"TCP address of the scheduler extender that keeps new databases off nodes above the blue threshold of a NodePool, such as :9755; requires deploy/components/extender; disabled by default")
	f.StringVar(&s.extenderTLS, "extender-tls-dir", "",
		"directory with tls.crt and tls.key for the extender, and the ca.crt that signed the scheduler's client certificate")
	f.StringVar(&s.Prometheus.URL, "prometheus", "", "URL of the Prometheus server for experiments that use spec.metrics; none by default")
	f.StringVar(&s.Prometheus.TokenFile, "prometheus-token-file", "", "file with a bearer token for Prometheus; read for each request")
	f.StringVar(&s.Prometheus.CAFile, "prometheus-ca-file", "", "file with the CA certificates for Prometheus (default: the system's)")
	f.StringVar(&s.Reports, "reports", "",
		"also archive reports to a directory such as /reports, or to s3://BUCKET/PREFIX?endpoint=HOST:PORT&region=R&insecure=true; for S3, only the bucket is required, and credentials come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY; disabled by default")
	f.StringVar(&s.kubeconfig, "kubeconfig", "", "path to a kubeconfig file (default: in-cluster configuration)")
	f.BoolVar(&s.logJSON, "log-json", false, "write logs as JSON lines")
	cmd.CompletionOptions.DisableDefaultCmd = true
	cmd.AddCommand(canaryCommand(stderr, host))
	return cmd
}

// start runs a controller until ctx ends.
func start(ctx context.Context, s settings, log *slog.Logger) error {
	go tuneGC(ctx)
	config, err := kubeConfig(s.kubeconfig)
	if err != nil {
		return startup.Failure(err)
	}
	s.Config = config
	s.Log = log
	if s.page != "" {
		s.Page, err = daemon.ListenPage(s.page, s.pageTLS)
		if err != nil {
			return startup.Failure(err)
		}

		defer s.Page.Close()
	}
	if s.webhook != "" {
		s.Webhook, err = daemon.ListenWebhook(s.webhook)
		if err != nil {
			return startup.Failure(err)
		}

		defer s.Webhook.Close()
	}
	if s.admission != "" {
		s.Admission, err = daemon.ListenWebhook(s.admission)
		if err != nil {
			return startup.Failure(err)
		}

		defer s.Admission.Close()
	}
	if s.users != "" {
		s.Users, err = daemon.ListenWebhook(s.users)
		if err != nil {
			return startup.Failure(err)
		}

		defer s.Users.Close()
	}
	if s.metricsTLS != "" {
		s.MetricsGuard, err = metricsauth.New(metricsauth.Options{TLSDir: s.metricsTLS, Kubeconfig: s.kubeconfig}, log)
		if err != nil {
			return startup.Failure(err)
		}
	}
	if s.extender != "" {
		s.Extender, err = daemon.ListenExtender(s.extender, s.extenderTLS)
		if err != nil {
			return startup.Failure(err)
		}

		defer s.Extender.Close()
	}
	c, err := daemon.New(s.Options)
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", s.metrics)
	if err != nil {
		return startup.Failure(fmt.Errorf("listen for metrics: %w; choose another --metrics address", err))
	}
	defer l.Close()
	log.Info("controller started", "component", "controller", "version", version, "identity", s.Identity, "metrics", l.Addr().String())
	return startup.Failure(c.Run(ctx, l))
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
		return nil, fmt.Errorf("find the API server: %w; outside a cluster, pass --kubeconfig", err)
	}

	config.UserAgent = "mooring-controller/" + version
	return config, nil
}

// logger creates the logger and redirects controller-runtime to it.
func logger(w io.Writer, asJSON bool) *slog.Logger {
	log := startup.Logger(w, asJSON)
	ctrllog.SetLogger(logr.FromSlogHandler(log.With("component", "controller-runtime").Handler()))
	return log
}
