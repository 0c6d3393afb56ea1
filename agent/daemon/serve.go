package daemon

import (
	"log/slog"
	"time"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/rpc"
)

// NewServer returns the gRPC server of an agent.
func NewServer(a *Agent, log *slog.Logger) *rpc.Server { return rpc.NewServer(a.components(), log) }

func (a *Agent) components() *rpc.Components {
	return &rpc.Components{
		Changes: a,
		Config: rpc.ServerConfig{
			ControllerName: a.cfg.ControllerName,
			HistoryMiB:     a.cfg.HistoryMiB,
			Kubernetes:     a.cfg.Kubernetes,
			Listen:         a.cfg.Listen,
			NodeName:       a.cfg.NodeName,
			ProcRoot:       a.cfg.ProcRoot,
			Socket:         a.cfg.Socket,
			TLSDir:         a.cfg.TLSDir,
			Version:        a.cfg.Version,
		},
		Pods:          a.sources.running,
		Dialer:        a.dialer,
		Admission:     a.capacity,
		Archive:       a.archive,
		Autoscale:     &a.autoscale,
		Certificates:  &a.certificates,
		Fence:         a.fence,
		Findings:      a.findings,
		Host:          a.host,
		IdleVolumes:   a.idle,
		Inspections:   a.inspections,
		Isolation:     a.isolation,
		Kubelet:       a.kubelet,
		Lanes:         &a.lanes,
		Placement:     a.placement,
		Plans:         a.plans,
		PostgresFiles: a.postgresFiles,
		Probes:        a.probes,
		Profiles:      a.profiles,
		Records:       a.records,
		Resizes:       a.resizes,
		Snapshots:     a.snapshots,
		Statements:    a.statements,
		Trends:        a.trends,
		Usage:         a.usage,
		Volumes:       &a.volumes,
	}
}

// measurements implements resize.History. It is created before the components that it reads.
type measurements struct{ agent *Agent }

func (m measurements) Measured(id string, since, until time.Time) []measure.Measured {
	return m.agent.components().Measured(id, since, until)
}
