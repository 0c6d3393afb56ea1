package page_test

import (
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/api/guard"
	"github.com/mooring-dev/mooring/controller/report"
	"github.com/mooring-dev/mooring/controller/web/page"
)

var noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// bank is a fleet of three database clusters on three hosts: orders has lost its primary, one
// replica of ledger is broken on purpose, and tidb has a gateway alone.
func bank() page.Fleet {
	f := page.Fleet{
		Namespaces: []page.Namespace{{Name: "core-banking", Instances: 6, Troubled: 1, Faults: 1}, {Name: "shop", Instances: 1}},
		Agents:     map[string]int{"connected": 3, "connecting": 1},
		Machines: []page.Node{
			{Name: "db-host-1"}, {Name: "db-host-2", Lines: lines(0.93, "red")}, {Name: "db-host-3", Lines: lines(0.7, "blue")}, {Name: "db-host-4", Trouble: "its agent does not answer"},
		},
	}
	add := func(namespace, cluster string, i int, role string) *page.Instance {
		f.Instances = append(f.Instances, page.Instance{
			Namespace: namespace, Cluster: cluster, Pod: fmt.Sprintf("%s-postgresql-%d", cluster, i), Role: role, Engine: "postgresql", Node: fmt.Sprintf("db-host-%d", i+1),
			CPULimit: 4, MemoryLimit: 16 << 30,
			Figures: guard.Figures{guard.Rate: 1200 + 100*float64(i), guard.P99: 0.0042 * float64(i+1), guard.Errors: 0, guard.CPU: 1.3, guard.MemoryInUse: 11 << 30, guard.Lag: 0.2 * float64(i)},
		})
		return &f.Instances[len(f.Instances)-1]
	}
	lost := add("core-banking", "orders", 0, "replica")
	lost.Trouble, lost.Figures = `the agent on node "db-host-1" knows no instance in pod "orders-postgresql-0" yet`, guard.Figures{}
	add("core-banking", "ledger", 1, "replica").Faults = []string{"net-delay"}
	add("core-banking", "ledger", 0, "primary")
	add("core-banking", "ledger", 2, "replica")
	add("core-banking", "orders", 1, "replica")
	add("core-banking", "orders", 2, "replica")
	add("shop", "tidb", 0, "").Gateway = true
	return f
}

// lines are those of a machine of which so much is promised.
func lines(share float64, level string) []page.Line {
	return []page.Line{{What: "CPU", Share: share, Blue: 0.6, Yellow: 0.75, Red: 0.9, Level: level}, {What: "memory", Share: 0.55, Blue: 0.7, Yellow: 0.8, Red: 0.88, Level: "free"}}
}

func machines() page.Main {
	f := bank()
	zone := func(id int, all ...page.Instance) page.Zone {
		return page.Zone{ID: id, CPUs: fmt.Sprintf("%d-%d,%d-%d", 32*id, 32*id+31, 64+32*id, 64+32*id+31), Total: 128 << 30, Free: 40 << 30, Lines: lines(0.7, "blue"), Instances: all}
	}
	return page.Nodes([]page.Node{
		{Name: "db-host-1", Version: "0.9.0", Lines: lines(0.4, "free"), Zones: []page.Zone{zone(0, f.Instances[0], f.Instances[2]), zone(1)}, Loose: f.Instances[6:]},
		{Name: "db-host-2", Version: "0.9.0", Lines: lines(0.93, "red"), Zones: []page.Zone{zone(0, f.Instances[1]), zone(1, f.Instances[4])}},
		{Name: "db-host-4", Trouble: "its agent does not answer"},
	}, "")
}

// drill is an experiment that began half a minute before noon.
func drill() *page.Course {
	began := noon.Add(-30 * time.Second)
	return &page.Course{
		Experiment: page.Experiment{Namespace: "core-banking", Name: "ledger-replica-slow-42", Fault: "net-delay delay=300ms", Policy: "ledger", Phase: "Running", Created: began.Add(-time.Second)},
		Began:      began, Deadline: began.Add(2 * time.Minute), Hits: 4711,
		Targets: []page.Target{
			{Pod: "ledger-postgresql-1", Node: "db-host-2", Role: "replica", State: "Active", Hits: 4711, Began: began, Figures: guard.Figures{guard.Rate: 310, guard.P99: 0.31, guard.Errors: 0}},
			{Pod: "ledger-postgresql-2", Node: "db-host-3", Role: "replica", State: "Ended", Message: "a guard was broken", Began: began.Add(time.Second), Ended: began.Add(20 * time.Second), Recovered: true},
		},
		Events: []page.Event{{Time: began, Text: "Active: the fault is in force on 2 of 2 targets"}, {Time: began.Add(20 * time.Second), Text: "SteadyState: p99 of ledger-postgresql-2 was 410ms, above its limit of 300ms", Bad: true}},
	}
}

// runs are the last two of an experiment, and two before them.
func runs() []page.Experiment {
	var all []page.Experiment
	for i := range 4 {
		all = append(all, page.Experiment{
			Namespace: "core-banking", Name: fmt.Sprintf("ledger-replica-slow-%d", 41-i), Fault: "net-delay delay=300ms", Policy: "ledger", Phase: "Recovered",
			Created: noon.AddDate(0, 0, -i), Ended: noon.AddDate(0, 0, -i), Over: true, Report: true, File: "s3://drills/prod/core-banking/ledger-replica-slow-report-1a2b3c4d.html",
		})
	}
	for i := range 3 {
		all[i].Before = all[i+1].Name
	}
	return all
}

func drills() []page.Drill {
	return []page.Drill{{Namespace: "core-banking", Name: "payday-drill", Phase: "Failed", Progress: "2/5", Says: `step "slow": databases did not recover`, Ended: noon, Report: true, File: "s3://drills/prod/core-banking/payday-drill-report-1a2b3c4d.html"}}
}

func run(lasted, p99 float64) *report.Report {
	r := &report.Report{Began: noon, From: -120, To: lasted + 60, Lasted: lasted, Hits: 4711, Plan: report.Plan{Fault: "net-delay delay=300ms"}, Verdict: report.Verdict{Outcome: "recovered"}}
	t := report.Target{Pod: "ledger-postgresql-1", Before: guard.Figures{guard.Rate: 1200, guard.P99: 0.004}, During: guard.Figures{guard.Rate: 300, guard.P99: p99}}
	for at := r.From; at < r.To; at += 10 {
		f := guard.Figures{guard.Rate: 1200, guard.P99: 0.004, guard.CPU: 1.2, guard.MemoryInUse: 11 << 30}
		if at >= 0 && at < lasted {
			f[guard.Rate], f[guard.P99] = 300, p99
		}
		t.Steps = append(t.Steps, guard.Step{At: at, Seconds: 10, Figures: f})
	}
	r.Targets = []report.Target{t}
	return r
}

// pages are all kinds of pages, by name.
func pages() map[string]page.Main {
	all := map[string]page.Main{
		"nodes": machines(), "experiment": drill().Main(noon), "experiments": page.Experiments(runs(), 3), "reports": page.Reports(drills(), runs(), 0),
		"beside": page.Beside(runs()[0], runs()[1], run(60, 0.31), run(120, 0.29), runs()[2:]),
	}
	for _, by := range []page.By{page.ByInstance, page.ByHost, page.ByData, page.ByGateway} {
		f := bank()
		f.By = by
		all["fleet "+string(by)] = f.Main()
	}
	f := bank()
	all["instance"] = f.Instances[1].Detail(run(60, 0.31).Targets[0].Steps, -120, []report.Finding{{Severity: "warning", Title: "Statements wait for the disk", Evidence: []string{"io 40 %"}, Next: "look at the volume"}}, "", true)
	return all
}
