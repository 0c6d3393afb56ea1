package page_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/controller/answers/web/document"
	"github.com/mooring-dev/mooring/controller/answers/web/page"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/query/querytest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

var noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// bank is a fleet of three database clusters on three hosts: orders has lost its primary, one
// replica of ledger is broken on purpose, and tidb has a gateway alone.
func bank() page.Fleet {
	f := page.Fleet{
		Agents: map[string]int{"connected": 3, "connecting": 1},
		Machines: []query.NodeState{
			{Name: "db-host-1"}, {Name: "db-host-2", Lines: lines(0.93, "red")}, {Name: "db-host-3", Lines: lines(0.7, "blue")},
			{Name: "db-host-4", Trouble: "its agent does not answer"},
		},
	}
	add := func(namespace, cluster string, i int, role string) *query.InstanceState {
		f.Instances = append(f.Instances, query.InstanceState{
			Namespace:   namespace,
			Cluster:     cluster,
			Pod:         fmt.Sprintf("%s-postgresql-%d", cluster, i),
			Role:        role,
			Engine:      "postgresql",
			Node:        fmt.Sprintf("db-host-%d", i+1),
			CPULimit:    4,
			MemoryLimit: 16 << 30,
			Figures: measure.Figures{
				measure.Rate:        1200 + 100*float64(i),
				measure.P99:         0.0042 * float64(i+1),
				measure.Errors:      0,
				measure.CPU:         1.3,
				measure.MemoryInUse: 11 << 30,
				measure.Lag:         0.2 * float64(i),
			},
		})
		return &f.Instances[len(f.Instances)-1]
	}
	lost := add("core-banking", "orders", 0, "replica")
	lost.Trouble = `the agent on node "db-host-1" knows no instance in pod "orders-postgresql-0" yet`
	lost.Figures = measure.Figures{}
	add("core-banking", "ledger", 1, "replica").Faults = []string{"net-delay"}
	add("core-banking", "ledger", 0, "primary")
	add("core-banking", "ledger", 2, "replica")
	add("core-banking", "orders", 1, "replica")
	add("core-banking", "orders", 2, "replica")
	add("shop", "tidb", 0, "").Gateway = true
	return f
}

// lines are those of a machine of which so much is promised.
func lines(share float64, level string) []query.Commitment {
	return []query.Commitment{
		{What: "CPU", Share: share, Blue: 0.6, Yellow: 0.75, Red: 0.9, Level: level},
		{What: "memory", Share: 0.55, Blue: 0.7, Yellow: 0.8, Red: 0.88, Level: "free"},
	}
}

func machines() []query.NodeState {
	f := bank()
	zone := func(id int, all ...query.InstanceState) query.NUMANodeState {
		return query.NUMANodeState{
			ID:        id,
			CPUs:      fmt.Sprintf("%d-%d,%d-%d", 32*id, 32*id+31, 64+32*id, 64+32*id+31),
			Total:     128 << 30,
			Free:      40 << 30,
			Lines:     lines(0.7, "blue"),
			Instances: all,
		}
	}
	return []query.NodeState{
		{
			Name:    "db-host-1",
			Version: "0.9.0",
			Pool:    "core",
			Lines:   lines(0.4, "free"),
			Zones:   []query.NUMANodeState{zone(0, f.Instances[2]), zone(1)},
			Loose:   f.Instances[6:],
		},
		{
			Name:    "db-host-2",
			Version: "0.9.0",
			Lines:   lines(0.93, "red"),
			Zones:   []query.NUMANodeState{zone(0, f.Instances[1]), zone(1, f.Instances[4])},
		},
		{Name: "db-host-4", Trouble: "its agent does not answer", Unseen: f.Instances[:1]},
	}
}

func microTime(t time.Time) *metav1.MicroTime { return &metav1.MicroTime{Time: t} }

// planned is an experiment that has no status yet.
func planned(t *testing.T, name string, created time.Time) v1alpha1.ChaosExperiment {
	var e v1alpha1.ChaosExperiment
	e.Namespace = "core-banking"
	e.Name = name
	e.CreationTimestamp.Time = created
	e.Spec.Target.Policy = "ledger"
	e.Spec.Target.Role = "replica"
	e.Spec.Fault, _ = faultspec.New("net-delay")
	require.NoError(t, faultspec.Set(&e.Spec.Fault, "delay", "300ms"))
	return e
}

// running is an experiment that began half a minute before noon.
func running(t *testing.T) v1alpha1.ChaosExperiment {
	began := noon.Add(-30 * time.Second)
	e := planned(t, "ledger-replica-slow-42", began)
	e.Status = v1alpha1.ChaosExperimentStatus{
		Phase: v1alpha1.ExperimentActive, Fault: "net-delay delay=300ms", Hits: 4711,
		StartedAt: microTime(began), Deadline: microTime(began.Add(2 * time.Minute)),
		Targets: []v1alpha1.ChaosTargetStatus{
			{Pod: "ledger-postgresql-1", Node: "db-host-2", Role: "replica", State: "Active", Hits: 4711, StartedAt: microTime(began)},
			{
				Pod: "ledger-postgresql-2", Node: "db-host-3", Role: "replica", State: "Ended", Message: "a guard was violated",
				StartedAt: microTime(began.Add(time.Second)), EndedAt: microTime(began.Add(20 * time.Second)), Recovered: true,
			},
		},
		Conditions: []metav1.Condition{{
			Type: v1alpha1.SteadyState, Status: metav1.ConditionFalse, LastTransitionTime: metav1.NewTime(began.Add(20 * time.Second)),
			Message: "p99 of ledger-postgresql-2 was 410ms at 2026-03-01T11:59:50Z, above its limit of 300ms",
		}},
	}
	return e
}

// storedDrills implements page.Drills.
type storedDrills struct {
	experiments []v1alpha1.ChaosExperiment
	workflows   []v1alpha1.ChaosWorkflow
	reports     map[string]map[string][]byte
}

func (d *storedDrills) Experiments(context.Context, string) ([]v1alpha1.ChaosExperiment, error) {
	return d.experiments, nil
}

func (d *storedDrills) Workflows(context.Context, string) ([]v1alpha1.ChaosWorkflow, error) {
	return slices.Clone(d.workflows), nil
}

func (d *storedDrills) Report(_ context.Context, _, configMap string) (map[string][]byte, error) {
	return d.reports[configMap], nil
}

// addRun adds an experiment that ran some days ago, for a minute more than that of the day after.
func (d *storedDrills) addRun(t *testing.T, name string, daysAgo int, outcome v1alpha1.ExperimentOutcome) {
	began := noon.AddDate(0, 0, -daysAgo)
	e := planned(t, name, began)
	e.Status = v1alpha1.ChaosExperimentStatus{
		Phase: v1alpha1.ExperimentRecovered, Fault: "net-delay delay=300ms", StartedAt: microTime(began), Hits: 1,
		Report: name, ReportURL: "s3://drills/prod/core-banking/" + name + "-report-1a2b3c4d.html",
		Verdict: &v1alpha1.ExperimentVerdict{Outcome: outcome, Message: "The outcome is " + string(outcome) + "."},
	}
	_, stored, err := run(60*float64(daysAgo), 0.31).Pack(document.WriteExperiment)
	require.NoError(t, err)

	d.experiments = append(d.experiments, e)
	d.reports[name] = stored
}

// drills has a running experiment, its last four runs, and a workflow.
func drills(t *testing.T) *storedDrills {
	var w v1alpha1.ChaosWorkflow
	w.Namespace = "core-banking"
	w.Name = "payday-drill"
	w.Status = v1alpha1.ChaosWorkflowStatus{
		Phase: v1alpha1.WorkflowFailed, Progress: "2/5", Report: "payday", ReportURL: "s3://drills/prod/core-banking/payday-drill.html",
		Conditions: []metav1.Condition{{
			Type: v1alpha1.WorkflowComplete, Message: `step "slow": databases did not recover`, LastTransitionTime: metav1.NewTime(noon),
		}},
	}

	d := &storedDrills{
		experiments: []v1alpha1.ChaosExperiment{running(t)},
		workflows:   []v1alpha1.ChaosWorkflow{w},
		reports:     map[string]map[string][]byte{},
	}
	for i := range 4 {
		d.addRun(t, fmt.Sprint("ledger-replica-slow-", 41-i), 1+i, v1alpha1.OutcomeRecovered)
	}
	return d
}

func run(lasted, p99 float64) *report.Report {
	r := &report.Report{
		Began:   noon,
		From:    -120,
		To:      lasted + 60,
		Lasted:  lasted,
		Hits:    4711,
		Plan:    report.Plan{Fault: "net-delay delay=300ms"},
		Verdict: report.Verdict{Outcome: "recovered"},
	}
	t := report.Target{
		Pod:    "ledger-postgresql-1",
		Before: measure.Figures{measure.Rate: 1200, measure.P99: 0.004},
		During: measure.Figures{measure.Rate: 300, measure.P99: p99},
	}
	for at := r.From; at < r.To; at += 10 {
		f := measure.Figures{measure.Rate: 1200, measure.P99: 0.004, measure.CPU: 1.2, measure.MemoryInUse: 11 << 30}
		if at >= 0 && at < lasted {
			f[measure.Rate] = 300
			f[measure.P99] = p99
		}
		t.Steps = append(t.Steps, measure.Step{At: at, Seconds: 10, Figures: f})
	}

	r.Targets = []report.Target{t}
	return r
}

// answering returns a Source.Query that has one reply.
func answering(reply any) querytest.Func {
	return func(context.Context, string, v1alpha1.DiagnosticQuerySpec) (any, error) { return reply, nil }
}

// bankSite has the fleet, the nodes and the drills of the bank.
func bankSite(t *testing.T) page.Source {
	return page.Source{
		Fleet: func(_ context.Context, f *page.Fleet) error {
			all := bank()
			f.Instances = all.Instances
			f.Agents = all.Agents
			f.Machines = all.Machines
			return nil
		},
		Queries: answering(machines()),
		Drills:  drills(t),
	}
}

const (
	runningPath = "/experiments/core-banking/ledger-replica-slow-42"
	twoRunsPath = "/reports/core-banking/ledger-replica-slow-41/beside/ledger-replica-slow-40"
)

// pages are the kinds of pages of the bank, by their address.
func pages(t *testing.T) map[string]page.Main {
	all := map[string]page.Main{}
	for _, address := range []string{
		"/", "/?by=host", "/?by=data", "/?by=gateway", "/nodes", "/experiments", "/reports", runningPath, twoRunsPath,
	} {
		m, status := visit(t, bankSite(t), address)
		require.Equal(t, http.StatusOK, status, address)
		all[address] = m
	}
	return all
}
