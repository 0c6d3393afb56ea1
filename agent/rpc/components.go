package rpc

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/mooring-dev/mooring/agent/advisor/inspection"
	"github.com/mooring-dev/mooring/agent/advisor/plans"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/database/pgfiles"
	"github.com/mooring-dev/mooring/agent/diagnosis/incidents"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/faults/injector"
	"github.com/mooring-dev/mooring/agent/node/collect"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/node/policy"
	"github.com/mooring-dev/mooring/agent/node/snapshot"
	"github.com/mooring-dev/mooring/agent/resources/admission"
	"github.com/mooring-dev/mooring/agent/resources/autoscale"
	"github.com/mooring-dev/mooring/agent/resources/isolation"
	"github.com/mooring-dev/mooring/agent/resources/placement"
	"github.com/mooring-dev/mooring/agent/resources/resize"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/statements/monitor"
	"github.com/mooring-dev/mooring/agent/storage/history"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/chaos"
)

// Components are the parts of an agent that requests read or change.
type Components struct {
	Changes
	Config ServerConfig

	Host      *host.Host
	Snapshots *snapshot.Store
	Lanes     *snapshot.Lanes
	Kubelet   *kubelet.Monitor
	// Pods is nil outside Kubernetes.
	Pods func() []discovery.Running

	Fence *Fence
	// Certificates is set once controllers are served.
	Certificates *atomic.Pointer[Certificates]

	Statements    *monitor.Monitor
	Records       *monitor.Records
	Usage         *collect.Usage
	Probes        *collect.Probes
	Dialer        func() activeprobe.LoginDialer
	PostgresFiles *pgfiles.Monitor

	Trends      *trendbook.Book
	Archive     *history.Archive
	Findings    *incidents.Monitor
	Plans       *plans.Tracker
	Inspections *inspection.Tracker

	Admission   *admission.Ledger
	Profiles    *admission.Profiles
	Placement   *placement.Manager
	Resizes     *resize.Manager
	Isolation   *isolation.Manager
	Autoscale   *autoscale.Monitor
	Volumes     *autoscale.Volumes
	IdleVolumes *autoscale.IdleVolumes
}

// ServerConfig has the settings that the server needs. The fields are as in daemon.Config.
type ServerConfig struct {
	ControllerName string
	HistoryMiB     int
	Kubernetes     bool
	Listen         string
	NodeName       string
	ProcRoot       string
	Socket         string
	TLSDir         string
	Version        string
}

// Changes are what Apply can ask for. The methods of daemon.Agent describe them.
type Changes interface {
	SetPolicy(ctx context.Context, all policy.Declarations, dryRun bool) error
	Place(ctx context.Context, ref, policy string, node *int, o placement.Options) (*writer.Outcome, error)
	Rebalance(ctx context.Context, ref string, node int, o placement.Options) (*writer.Outcome, error)
	Resize(ctx context.Context, ref string, want cgroup.Size, o resize.Options) (*writer.Outcome, error)
	Burst(ctx context.Context, ref string, percent int64, o resize.Options) (*writer.Outcome, error)
	Fit(ctx context.Context, ref string, want resize.Fit, o resize.FitOptions) (*resize.Fitting, error)
	KeepCache(ref string, from, to int64, o resize.FitOptions) (string, error)
	Reserve(ref string, want cgroup.Size, period time.Duration, o admission.ReserveOptions) (string, error)
	StartFault(ctx context.Context, spec chaos.Spec, o injector.Options) (*state.Fault, []string, error)
	StopFault(uid string) (*state.Fault, error)
}
