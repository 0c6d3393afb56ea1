package daemon

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/faults/injector"
	"github.com/mooring-dev/mooring/agent/node/policy"
	"github.com/mooring-dev/mooring/agent/node/pool"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/agent/storage/history"
	"github.com/mooring-dev/mooring/agent/system/cri"
	"github.com/mooring-dev/mooring/bpf/probe"
)

// Config configures an Agent. Start from Default.
type Config struct {
	// NodeName is the node's name in metrics and in Kubernetes.
	NodeName string
	// StateDir holds the journal, the state files and the marker files of watchdog processes. It must
	// survive an agent restart.
	StateDir string
	// Socket is the path of the unix socket on which gRPC is served.
	Socket string
	// Listen is the TCP address that serves controllers over mutual TLS. Empty disables it.
	Listen string
	// TLSDir holds tls.crt, tls.key and ca.crt for Listen.
	TLSDir string
	// ControllerName is the DNS name that a controller's certificate must carry.
	ControllerName string
	// MetricsAddress is the TCP address of /metrics.
	MetricsAddress string
	// MetricsTLSDir, if set, contains the certificate for metrics, which then require TLS and a Kubernetes token.
	MetricsTLSDir string
	// CompactMetrics selects the compact metric set.
	CompactMetrics bool
	// Kubernetes enables instance discovery in this node's pods.
	Kubernetes bool
	// Kubeconfig is the path of a kubeconfig file. If empty, the agent uses the in-cluster
	// configuration.
	Kubeconfig string
	// KubeletCgroupRoot is the kubelet's cgroupRoot setting. The agent searches for pod cgroups there,
	// in addition to the default locations.
	KubeletCgroupRoot string
	// Probe is "auto", "fentry", "tracepoint" or "off".
	Probe string
	// NodeSize is the number of typical instances that the statement probe is sized for. With 0, it follows from the
	// machine and the agent's memory limit.
	NodeSize int
	// ProbeLogins is the credentials file for active probes of instances outside Kubernetes. If empty,
	// those instances are not probed. See active.File.
	ProbeLogins string
	// Commands is the file that lists the commands that faults may run. If empty, no command is allowed.
	// See package command.
	Commands string
	// Runtime selects how the agent sends cpusets and limits to the container runtime. It is one of
	// cri.Modes.
	Runtime string
	// RuntimeSocket is the host path of the container runtime's CRI socket. If empty, the agent detects
	// it.
	RuntimeSocket string
	// NodeFaults lists the allowed node-wide faults. If empty, none is allowed. See the function
	// NodeFaults.
	NodeFaults []string
	// RequireVerified rejects a harmful fault without accept=damage, unless the engine is verified to recover from it.
	RequireVerified bool
	// ProcRoot, SysRoot and CgroupRoot are the mount points of procfs, sysfs and the cgroup hierarchy.
	ProcRoot, SysRoot, CgroupRoot string
	// Tick is the interval for reading counters. Discover is the interval for discovering instances.
	Tick, Discover time.Duration
	// Records is the destination of statement records: "stdout" or an absolute file path. If empty, only
	// subscribers receive them.
	Records string
	// HistoryMiB limits the history in StateDir, and 0 turns it off. It does not grow while less than
	// HistoryMinFree percent of that disk is free.
	HistoryMiB, HistoryMinFree int
	// RecordsMiB limits the records that are kept with the history, and 0 keeps none.
	RecordsMiB int
	// Statements holds the statement monitoring settings for instances whose policy has none.
	Statements state.StatementsPolicy
	// Audit names classes to add to Statements.Audit, see state.AuditClasses.
	Audit []string
	// Sessions holds the session monitoring settings for instances whose policy has none.
	Sessions SessionsConfig
	// Pool holds the node's capacity thresholds. They apply only if a density class is set.
	Pool pool.Rules
	// Version is the agent's version.
	Version string
}

// Default returns the configuration of an agent outside Kubernetes.
func Default() Config {
	host, err := os.Hostname()
	if err != nil {
		host = "localhost"
	}
	return Config{
		NodeName:       host,
		StateDir:       "/var/lib/mooring",
		Socket:         "/run/mooring/agent.sock",
		MetricsAddress: "127.0.0.1:9750",
		TLSDir:         "/etc/mooring/tls",
		ControllerName: "mooring-controller",
		Probe:          "auto",
		Runtime:        cri.Auto,
		ProcRoot:       "/proc",
		SysRoot:        "/sys",
		CgroupRoot:     "/sys/fs/cgroup",

		KubeletCgroupRoot: "/kubelet", // used by kind clusters

		HistoryMiB:     history.DefaultMiB,
		RecordsMiB:     512,
		HistoryMinFree: 20, // by default, the kubelet evicts pods below 15% (images) or 10%

		Tick:       time.Second,
		Discover:   5 * time.Second,
		Statements: state.StatementsPolicy{Set: true, Top: digest.DefaultTop, Slow: 100 * time.Millisecond},
		Sessions:   SessionsConfig{LongTransaction: state.DefaultLongTransaction},
		Pool:       pool.Default(),
		Version:    "dev",
	}
}

// Validate checks c and returns all errors, joined.
func (c Config) Validate() error {
	var errs []error
	if c.NodeName == "" {
		errs = append(errs, errors.New("node name is empty: set --node"))
	}

	for _, p := range []struct{ flag, path string }{
		{"--state-dir", c.StateDir}, {"--socket", c.Socket}, {"--tls-dir", c.TLSDir},
		{"--proc-root", c.ProcRoot}, {"--sys-root", c.SysRoot}, {"--cgroup-root", c.CgroupRoot},
		{"--kubelet-cgroup-root", c.KubeletCgroupRoot},
	} {
		if !filepath.IsAbs(p.path) {
			errs = append(errs, fmt.Errorf("%s %q is not an absolute path", p.flag, p.path))
		}
	}

	if _, _, err := net.SplitHostPort(c.Listen); c.Listen != "" && err != nil {
		errs = append(errs, fmt.Errorf("--listen %q is not host:port or :port", c.Listen))
	}
	if c.ControllerName == "" {
		errs = append(errs, errors.New("--controller-name is empty: set it, or the agent would accept any certificate from the same CA"))
	}
	if modes := []string{"auto", "fentry", "tracepoint", "off"}; !slices.Contains(modes, c.Probe) {
		errs = append(errs, fmt.Errorf("--probe %q must be one of %v", c.Probe, modes))
	}

	if c.NodeSize < 0 || c.NodeSize > probe.MaxInstances {
		errs = append(errs, fmt.Errorf("--node-size %d must be from 1 to %d instances, or 0 to derive it", c.NodeSize, probe.MaxInstances))
	}
	if !slices.Contains(cri.Modes(), c.Runtime) {
		errs = append(errs, fmt.Errorf("--runtime %q must be one of %v", c.Runtime, cri.Modes()))
	}
	if c.RuntimeSocket != "" && !filepath.IsAbs(c.RuntimeSocket) {
		errs = append(errs, fmt.Errorf("--runtime-socket %q is not an absolute path", c.RuntimeSocket))
	}

	if c.ProbeLogins != "" && !filepath.IsAbs(c.ProbeLogins) {
		errs = append(errs, fmt.Errorf("--probe-logins %q is not an absolute path", c.ProbeLogins))
	}
	if c.Commands != "" && !filepath.IsAbs(c.Commands) {
		errs = append(errs, fmt.Errorf("--commands %q is not an absolute path", c.Commands))
	}
	if err := injector.CheckNodeFaults(c.NodeFaults); err != nil {
		errs = append(errs, fmt.Errorf("--node-faults: %w", err))
	}

	if c.Records != "" && c.Records != "stdout" && !filepath.IsAbs(c.Records) {
		errs = append(errs, fmt.Errorf("--records %q must be stdout or an absolute path", c.Records))
	}
	if err := policy.CheckStatements(c.Statements); err != nil {
		errs = append(errs, fmt.Errorf("--slow-threshold or --digests: %w", err))
	}
	if _, err := policy.ParseAudit(c.Audit); err != nil {
		errs = append(errs, fmt.Errorf("--audit: %w", err))
	}

	if _, err := c.Sessions.parse(); err != nil {
		errs = append(errs, err)
	}
	if d := pool.Default(); c.Pool.Class == "" && !(slices.Equal(c.Pool.CPU, d.CPU) && slices.Equal(c.Pool.Memory, d.Memory)) {
		errs = append(errs, errors.New("--pool-cpu and --pool-memory require --pool-class"))
	}
	if err := c.Pool.Check(); err != nil {
		errs = append(errs, fmt.Errorf("--pool-class, --pool-cpu or --pool-memory: %w", err))
	}

	if c.RecordsMiB != 0 && (c.RecordsMiB < 16 || c.RecordsMiB > 1<<14) {
		errs = append(errs, fmt.Errorf("--records-mib %d must be from 16 to 16384, or 0 to keep no records", c.RecordsMiB))
	}
	if c.HistoryMiB != 0 && (c.HistoryMiB < 16 || c.HistoryMiB > 1<<20) {
		errs = append(errs, fmt.Errorf("--history-mib %d must be from 16 to 1048576, or 0 to store no history", c.HistoryMiB))
	}
	if c.HistoryMinFree < 0 || c.HistoryMinFree > 99 {
		errs = append(errs, fmt.Errorf("--history-min-free %d must be a percentage from 0 to 99", c.HistoryMinFree))
	}

	if c.Tick < 100*time.Millisecond {
		errs = append(errs, fmt.Errorf("--tick %v is shorter than 100ms", c.Tick))
	}
	if c.Discover < c.Tick {
		errs = append(errs, fmt.Errorf("--discover %v is shorter than --tick %v", c.Discover, c.Tick))
	}
	return errors.Join(errs...)
}

// SessionsConfig has the session settings of instances whose policy has none. See state.SessionsPolicy.
type SessionsConfig policy.Sessions

func (c SessionsConfig) parse() (state.SessionsPolicy, error) {
	c.CheckAccess = c.CheckAccess || len(c.ExpectedUsers)+len(c.ExpectedNetworks) > 0
	return policy.Sessions(c).Parse()
}
