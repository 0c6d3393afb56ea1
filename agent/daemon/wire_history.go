package daemon

import (
	"context"
	"time"

	"github.com/mooring-dev/mooring/agent/advisor/inspection"
	"github.com/mooring-dev/mooring/agent/advisor/planner"
	"github.com/mooring-dev/mooring/agent/advisor/plans"
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/diagnosis/incidents"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/resources/trendfile"
	"github.com/mooring-dev/mooring/agent/storage/history"
)

// wireHistory creates the components that read the steps of a.trends.
func (a *Agent) wireHistory() {
	a.findings = incidents.NewMonitor(a.trends)
	a.probes.Prober().Budgets.Latest = a.snapshots.Latest
	a.findings.Statistics = a.probes.Prober().Statistics
	a.plans = a.newPlans()
	a.inspections = a.newInspections()
	a.findings.Plans = a.plans.Evidence
	a.findings.Templates.Pod = a.sources.pod
	a.archive = history.New(history.Config{
		StateDir: a.cfg.StateDir, MaxBytes: int64(a.cfg.HistoryMiB) << 20, MinFreePercent: a.cfg.HistoryMinFree,
		RecordsBytes: int64(a.cfg.RecordsMiB) << 20,
		NoText:       a.cfg.Statements.NoText, Book: a.trends, Incidents: a.findings.Incidents, Log: a.log,
		PoliciesShowTexts: a.cfg.Statements.Relaxable,
		Resume:            a.findings.Resume, Baselines: &a.findings.Baselines, Plans: a.plans.Plans,
	})
	if store := a.archive.Records(); store != nil {
		a.records.KeepIn(store)

		a.statements.Stopped = a.gap.LastTick()
		if !a.statements.Stopped.IsZero() && !store.Exists() {
			a.statements.Stopped = time.Now().Add(-history.Retention)
		}
	}
}

// runArchive stores the history until the probe's last events have become records.
func (a *Agent) runArchive(ctx context.Context) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	go func() {
		<-a.records.Drained()
		cancel()
	}()
	a.archive.Run(ctx)
}

// dialer logs in to servers with the accounts of their active probes.
func (a *Agent) dialer() activeprobe.LoginDialer {
	return activeprobe.LoginDialer{Logins: a.probes.Prober(), ProcRoot: a.host.ProcRoot(), Budgets: &a.probes.Prober().Budgets}
}

// newPlans returns the tracker of execution plans. It reads a.archive only once the agent runs.
func (a *Agent) newPlans() *plans.Tracker {
	a.statements.Planned = a.probes.Plans
	budgets := a.dialer().Budgets
	return plans.New(plans.Config{
		Budgets: budgets,
		Samples: a.records.Samples(), Steps: a.trends, Text: a.probe.DigestText,
		Logins: func(id string) []state.Session { return a.records.Recorder().OpenLogins(id) },
		Open: func(ctx context.Context, in *state.Instance) plans.Planner {
			return planner.New(in.Engine, budgets.Of(in.ID), func(database string) (activeprobe.Conn, error) {
				c, _, err := a.dialer().Dial(ctx, in, database)
				return c, err
			})
		},
		Stored: func(ctx context.Context, id string) []*agentpb.ExecutionPlan {
			x, _ := a.archive.Find(func(x trendbook.Identity) bool { return x.ID == id })
			stored, _ := a.archive.Plans(ctx, history.Query{Identity: x}) // the archive logs its errors
			return stored
		},
	})
}

// newInspections returns the tracker of inspections. It needs a.plans.
func (a *Agent) newInspections() *inspection.Tracker {
	t := inspection.New(inspection.Config{
		StateDir: a.cfg.StateDir, Dial: a.dialer().Dial, Plan: a.plans.Current, Log: a.log,
		Budgets: a.dialer().Budgets,
	})
	a.records.OnLogin = t.Login
	return t
}

func (a *Agent) trendFile() trendfile.File {
	return trendfile.File{
		StateDir: a.cfg.StateDir,
		Book:     a.profiles.Book(),
		Volumes:  &a.volumes,
	}
}

func (a *Agent) loadTrends() {
	err := a.trendFile().Load()
	if err != nil {
		a.log.Error("cannot load the saved trends", "component", "profile", "err", err)
	}
}
