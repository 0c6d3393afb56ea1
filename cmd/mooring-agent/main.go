// Command mooring-agent runs on every node. It discovers database instances, exports their statement
// latencies, and executes requests from mooringctl and the controller.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/mooring-dev/mooring/agent/daemon"
	"github.com/mooring-dev/mooring/agent/faults/exhaust"
	"github.com/mooring-dev/mooring/agent/node/keeper"
	"github.com/mooring-dev/mooring/agent/node/pool"
	"github.com/mooring-dev/mooring/cmd/internal/buildinfo"
	"github.com/mooring-dev/mooring/cmd/internal/metricsauth"
	"github.com/mooring-dev/mooring/cmd/internal/startup"
	"github.com/mooring-dev/mooring/exporter"
)

// version is set by the linker.
var version = "dev"

func main() {
	version = buildinfo.Version(version)
	os.Exit(start(os.Args[1:], os.Stdout, os.Stderr))
}

// start enters the host's cgroup namespace and calls run.
func start(args []string, stdout, stderr io.Writer) int {
	if err := joinHostCgroups(args); err != nil {
		fmt.Fprintln(stderr, "mooring-agent:", err)
		return 1
	}
	return run(args, stdout, stderr)
}

// run returns the exit status: 0 for success, 1 for a failure and 2 for a usage error.
func run(args []string, stdout, stderr io.Writer) int {
	return startup.Run(root(stdout, stderr), args, stdout, stderr)
}

func root(stdout, stderr io.Writer) *cobra.Command {
	cfg := daemon.Default()
	cfg.Version = version
	var check, logJSON bool
	cmd := &cobra.Command{
		Use:   "mooring-agent",
		Short: "Run the Mooring node agent",
		Long: "mooring-agent discovers the database instances on this node and measures their statement latency in the kernel.\n" +
			"It applies NUMA placement, resizes and faults that mooringctl or mooring-controller requests. It must run as root.",
		Args:          cobra.NoArgs,
		SilenceErrors: true,
		SilenceUsage:  true,
		Version:       version,
		RunE: func(cmd *cobra.Command, _ []string) error {
			readExplicitOffs(cmd.Flags(), &cfg)
			if err := cfg.Validate(); err != nil {
				return err
			}
			log := startup.Logger(stderr, logJSON)
			if check {
				return startup.Failure(doctor(cmd.Context(), cfg, stdout))
			}
			return startup.Failure(serve(cmd.Context(), cfg, log))
		},
	}
	configFlags(cmd.Flags(), &cfg)
	f := cmd.Flags()
	f.BoolVar(&check, "check", false, "test every probe, print the node's capabilities and exit")
	f.BoolVar(&logJSON, "log-json", false, "write logs as JSON lines")
	cmd.AddCommand(
		childCommand(keeper.Command+" MARKER", keeper.Main), // rolls back a fault if the agent cannot
		childCommand(exhaust.Command+" RULE", exhaust.Main), // the load of a resource exhaustion fault
		uninstallCommand(&cfg, stderr),
	)
	return cmd
}

// configFlags makes every field of the configuration a flag.
func configFlags(f *pflag.FlagSet, c *daemon.Config) {
	f.StringVar(&c.NodeName, "node", c.NodeName, "Kubernetes name of this node")
	f.StringVar(&c.StateDir, "state-dir", c.StateDir, "directory for the journal and other state; must persist across restarts")
	f.StringVar(&c.Socket, "socket", c.Socket, "Unix socket for mooringctl")
	f.StringVar(&c.Listen, "listen", c.Listen, "TCP address for controller connections over mutual TLS (default: disabled)")
	f.StringVar(&c.TLSDir, "tls-dir", c.TLSDir, "directory with tls.crt, tls.key and ca.crt for --listen; reloaded when they change")
	f.StringVar(&c.ControllerName, "controller-name", c.ControllerName, "DNS name that a controller's certificate must include")
	f.StringVar(&c.MetricsAddress, "metrics", c.MetricsAddress,
		"TCP address for /metrics, /healthz and /readyz; unless it is on loopback, statement texts require a token")
	f.BoolVar(&c.CompactMetrics, "compact-metrics", c.CompactMetrics,
		"serve fewer series at /metrics, for large fleets; the shipped alerts and dashboards still work")
	f.StringVar(&c.MetricsTLSDir, "metrics-tls-dir", c.MetricsTLSDir, metricsauth.Usage)
	f.BoolVar(&c.Kubernetes, "kubernetes", c.Kubernetes, "also discover instances in this node's pods")
	f.StringVar(&c.Kubeconfig, "kubeconfig", c.Kubeconfig, "path to a kubeconfig file (default: in-cluster configuration)")
	f.StringVar(&c.KubeletCgroupRoot, "kubelet-cgroup-root", c.KubeletCgroupRoot,
		"cgroupRoot setting of this node's kubelet, if set; the default matches kind clusters")
	f.StringVar(&c.Probe, "probe", c.Probe, "statement probe mode: auto, fentry, tracepoint or off")
	f.IntVar(&c.NodeSize, "node-size", c.NodeSize,
		"number of instances, with 500 connections each, that the statement probe is sized for; 0 derives it from the machine and the memory limit")
	f.StringVar(&c.ProbeLogins, "probe-logins", c.ProbeLogins,
		"file (mode 0600) with active probe logins for instances outside Kubernetes (default: no probes)")
	f.StringVar(&c.Commands, "commands", c.Commands,
		"file that lists the commands allowed for custom-command faults; must be writable only by root (default: no commands)")
	f.StringVar(&c.Runtime, "runtime", c.Runtime,
		"how to notify the container runtime of pins and resizes: auto or nri (send updates through CRI, and answer NRI events), cri (no NRI plug-in) or off")
	f.StringVar(&c.RuntimeSocket, "runtime-socket", c.RuntimeSocket,
		"host path of the container runtime's CRI socket (default: detect k3s, RKE2, k0s, containerd, CRI-O, iSulad or Docker)")
	f.BoolVar(&c.RequireVerified, "require-verified", true,
		"require accept=damage for a harmful fault from which the engine is not verified to recover")
	f.StringSliceVar(&c.NodeFaults, "node-faults", c.NodeFaults,
		"whole-node faults that a ChaosExperiment is allowed to run on this node: "+
			strings.Join(daemon.NodeFaults(), ", ")+" (default: none)")
	f.StringVar(&c.ProcRoot, "proc-root", c.ProcRoot, "mount point of the host's proc file system")
	f.StringVar(&c.SysRoot, "sys-root", c.SysRoot, "mount point of the host's sysfs")
	f.StringVar(&c.CgroupRoot, "cgroup-root", c.CgroupRoot, "mount point of the host's cgroup file system")
	f.IntVar(&c.HistoryMiB, "history-mib", c.HistoryMiB,
		"size limit of the history in the state directory; 0 stores none and removes what is stored")
	f.IntVar(&c.RecordsMiB, "records-mib", c.RecordsMiB,
		"size limit of the records that are kept with the history for searches; 0 keeps none and removes them")
	f.IntVar(&c.HistoryMinFree, "history-min-free", c.HistoryMinFree,
		"percentage of free disk space and inodes below which the history stops growing")
	f.StringVar(&c.Records, "records", c.Records,
		"destination for slow, failed and audited statements as JSON lines: stdout or an absolute file path (default: only mooringctl records shows them)")
	f.IntVar(&c.Statements.Top, "digests", c.Statements.Top,
		"number of statement digests to report per instance, 0 to 500; a policy can override this")
	f.BoolVar(&c.Statements.NoText, "no-digest-text", c.Statements.NoText,
		"omit normalized statement text from metrics and records; see --enforce-audit")
	f.BoolVar(&c.Statements.FoldNumberedTables, "fold-numbered-tables", c.Statements.FoldNumberedTables,
		"ignore the numbers at the end of table names in digests, as in ledger_0001; a policy can override this")
	f.BoolVar(&c.Statements.TLSText, "tls-text", c.Statements.TLSText,
		"read statements inside TLS, unless a policy turns that off; with --tls-text=false, no policy can turn it on")
	f.BoolVar(&c.Statements.TLSTextByDefault, "tls-text-by-default", c.Statements.TLSTextByDefault,
		"read statements inside TLS, unless a policy or --tls-text=false turns that off; new installations set this")
	f.DurationVar(&c.Statements.Slow, "slow-threshold", c.Statements.Slow,
		"latency at which a statement is counted and recorded as slow, or 0 to disable; a policy can override this")
	f.StringSliceVar(&c.Audit, "audit", c.Audit,
		"statement classes to record regardless of latency: session, read, write, ddl, all (default: none); a policy can add to them")
	f.DurationVar(&c.Sessions.LongTransaction, "long-transaction", c.Sessions.LongTransaction,
		"age at which an open transaction gets a record, or 0 to disable; a policy can override this")
	f.StringSliceVar(&c.Sessions.LoadMetrics, "load-metrics", c.Sessions.LoadMetrics,
		"export load by these names: user, database, application, client (default: none); a policy can override this")
	f.BoolVar(&c.Sessions.CheckAccess, "check-access", c.Sessions.CheckAccess,
		"report each DROP, TRUNCATE and privilege change; a policy cannot turn this off")
	f.StringSliceVar(&c.Sessions.ExpectedUsers, "expected-users", c.Sessions.ExpectedUsers,
		"report logins by other users; implies --check-access")
	f.StringSliceVar(&c.Sessions.ExpectedNetworks, "expected-networks", c.Sessions.ExpectedNetworks,
		"report logins from outside these CIDR networks; implies --check-access")
	f.BoolVar(&c.Statements.KeepAgentAudit, "enforce-audit", c.Statements.KeepAgentAudit,
		"also keep policies from hiding texts from --audit; with --enforce-audit=false, a policy can replace --audit, --no-digest-text and the expected logins")
	f.StringVar(&c.Pool.Class, "pool-class", c.Pool.Class,
		"density class whose thresholds limit the resources committed to instances: "+poolClasses()+" (default: no thresholds)")
	f.Float64SliceVar(&c.Pool.CPU, "pool-cpu", c.Pool.CPU,
		"blue, yellow and red CPU thresholds, as `SHARES` of the capacity that --pool-class allows")
	f.Float64SliceVar(&c.Pool.Memory, "pool-memory", c.Pool.Memory,
		"blue, yellow and red memory thresholds, as `SHARES` of the memory capacity")
	f.DurationVar(&c.Tick, "tick", c.Tick, "interval between counter reads")
	f.DurationVar(&c.Discover, "discover", c.Discover, "interval between discovery scans")
}

// readExplicitOffs applies the flags for which false means more than leaving them out.
func readExplicitOffs(f *pflag.FlagSet, c *daemon.Config) {
	if f.Changed("tls-text") && !c.Statements.TLSText {
		c.Statements.TLSTextByDefault = false
		c.Statements.TLSTextForbidden = true
	}
	c.Statements.Relaxable = f.Changed("enforce-audit") && !c.Statements.KeepAgentAudit
}

// poolClasses lists the density classes for --help.
func poolClasses() string {
	var names []string
	for _, c := range pool.Classes() {
		names = append(names, c.Name+" ("+c.Help+")")
	}
	return strings.Join(names, ", ")
}

// childCommand is a hidden command that the agent starts in a process of its own.
func childCommand(use string, run func(argument string) error) *cobra.Command {
	return &cobra.Command{
		Use:    use,
		Hidden: true,
		Args:   cobra.ExactArgs(1),
		PreRun: func(*cobra.Command, []string) { setTimerSlack(kernelTimerSlack) },
		RunE:   func(_ *cobra.Command, args []string) error { return startup.Failure(run(args[0])) },
	}
}

// serve starts the agent. It rolls back what the previous agent left, opens the socket and /metrics, and
// then probes and monitors the node.
func serve(ctx context.Context, cfg daemon.Config, log *slog.Logger) error {
	if os.Geteuid() != 0 {
		return errors.New("must run as root to load BPF programs and write cgroup files")
	}

	go tuneRuntime(ctx, cfg.CgroupRoot, log)
	setTimerSlack(agentTimerSlack)
	if err := keeper.Spare(); err != nil {
		log.Warn("cannot lower the OOM score; the kernel might kill the agent first when the node runs out of memory", "component", "agent",
			"err", err)
	}

	guard, err := metricsGuard(cfg, log)
	if err != nil {
		return err
	}

	a, err := daemon.New(cfg, log)
	if err != nil {
		return err
	}

	go paceCollector(ctx, a.Snapshot)
	l, err := net.Listen("tcp", cfg.MetricsAddress)
	if err != nil {
		a.Close()
		return fmt.Errorf("listen for metrics: %w; choose another --metrics address", err)
	}
	defer l.Close()
	e := exporter.New(a, a.ClassicBounds(), exporter.WithHealth(a), exporter.WithCompact(cfg.CompactMetrics),
		exporter.WithProtocol(a.Protocol()), exporter.WithLogger(log), exporter.WithTexts(mayReadTexts(l.Addr())))
	log.Info("agent started", "component", "agent", "node", cfg.NodeName, "version", cfg.Version, "socket", cfg.Socket, "metrics",
		l.Addr().String(), "listen", cfg.Listen)
	server := daemon.NewServer(a, log)
	server.PublicMetrics = e.PublicText
	return daemon.Group(ctx,
		daemon.Service{Name: "agent", Run: a.Run},
		daemon.Service{Name: "grpc", Run: server.ServeUnix},
		daemon.Service{Name: "grpc-tls", Run: server.ServeTLS},
		daemon.Service{Name: "metrics", Run: func(ctx context.Context) error { return serveHTTP(ctx, l, e, guard) }},
	)
}

// doctor prints the node's capabilities without starting the agent.
func doctor(ctx context.Context, cfg daemon.Config, w io.Writer) error {
	caps, err := daemon.Check(ctx, cfg)
	if err != nil {
		return err
	}
	t := tabwriter.NewWriter(w, 0, 8, 2, ' ', 0)
	fmt.Fprintln(t, "CAPABILITY\tOK\tDETAIL")
	for _, c := range caps {
		fmt.Fprintf(t, "%s\t%t\t%s\n", c.Name, c.OK, c.Detail)
	}
	return t.Flush()
}
