package reporting

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/drills/archive"
	"github.com/mooring-dev/mooring/controller/report"
)

const (
	// agentWait is how long a report waits for unreachable agents, and separately for slow ones.
	agentWait = time.Minute
	// reportUntil is the longest delay after which a report is still created. Agents do not keep older
	// measurements.
	reportUntil = time.Hour
	// reportRetry is the wait after a report could not be stored.
	reportRetry = 10 * time.Minute
	// reportTimeout bounds creating a report, and separately storing it.
	reportTimeout = 30 * time.Second
)

// agentPoll and verdictPoll are the intervals at which a report checks for a missing agent or verdict.
const (
	agentPoll   = 5 * time.Second
	verdictPoll = time.Minute
)

// errSlowAgent postpones a report. A stored report is final, so it would lack the agent's measurements for good.
var errSlowAgent = errors.New(inventory.HistoryTimedOut)

// Agents reads the status of the node agents.
type Agents interface {
	Status(node string) (fleet.Status, error)
}

// Pages renders the HTML that is stored with each report.
type Pages struct {
	Experiment func(*report.Report, io.Writer) error
	Workflow   func(*report.Drill, io.Writer) error
}

// Reporter creates and stores reports. It is safe for concurrent use.
type Reporter struct {
	kube      *kube.Client
	agents    Agents
	inventory *inventory.Inventory
	pages     Pages
	unwritten prometheus.Counter
	log       *slog.Logger
	now       func() time.Time

	// mu is held while a report is created. It guards files and slowSince.
	mu    sync.Mutex
	files reportFiles
	// slowSince has the experiments whose report has met a slow agent, and when it first did.
	slowSince map[types.UID]time.Time
}

// New returns a Reporter. Without an archive, it stores reports only in ConfigMaps.
func New(
	c *kube.Client, agents Agents, inv *inventory.Inventory, pages Pages, to *archive.Archive,
	reg prometheus.Registerer, log *slog.Logger, now func() time.Time,
) *Reporter {
	unwritten := promauto.With(reg).NewCounter(prometheus.CounterOpts{
		Name: "mooring_controller_report_write_errors_total",
		Help: "Failed attempts to write a report to the --reports location.",
	})
	return &Reporter{
		kube: c, agents: agents, inventory: inv, pages: pages, unwritten: unwritten, log: log, now: now,
		files: reportFiles{archive: to}, slowSince: map[types.UID]time.Time{},
	}
}

// Pending reports whether the report of a finished experiment or workflow is still going to be created or stored.
func (r *Reporter) Pending(o client.Object) bool {
	var canary time.Duration
	due := func(ended *metav1.MicroTime) bool {
		return ended != nil && r.now().Sub(ended.Time) <= report.Watched+canary+reportUntil
	}
	switch o := o.(type) {
	case *v1alpha1.ChaosExperiment:
		canary = faultspec.CanaryResultWithin(o.Spec.Canary)
		return r.lacksReport(o) && due(o.Status.EndedAt)
	case *v1alpha1.ChaosWorkflow:
		return r.incomplete(o.Status.Report, o.Status.ReportURL) &&
			slices.ContainsFunc(o.Status.Steps, func(s v1alpha1.WorkflowStepStatus) bool { return due(s.EndedAt) })
	}
	return false
}

// lacksReport reports whether an experiment ran and ended, but its report is missing from the ConfigMap
// or the archive.
func (r *Reporter) lacksReport(e *v1alpha1.ChaosExperiment) bool {
	return r.incomplete(e.Status.Report, e.Status.ReportURL) && e.Status.EndedAt != nil && lifecycle.Admitted(e) &&
		lifecycle.Forged(e) == ""
}

// ReportExperiment creates the report of a finished experiment once the databases have had time to recover, and
// writes its location to the status. It returns when to call it again, or 0 if it is done.
func (r *Reporter) ReportExperiment(ctx context.Context, e *v1alpha1.ChaosExperiment) (time.Duration, error) {
	if !r.lacksReport(e) || e.DeletionTimestamp != nil {
		return 0, nil
	}

	_, _, after := report.Window(e)
	late := r.now().Sub(e.Status.EndedAt.Add(after))
	canary := faultspec.CanaryResultWithin(e.Spec.Canary)
	canaryLeft := e.Status.EndedAt.Add(canary).Sub(r.now())
	switch {
	case late < 0:
		return -late, nil
	case late > reportUntil+canary:
		return 0, nil
	case lifecycle.CanaryMeasuring(e) && canaryLeft > 0:
		return canaryLeft, nil // the canary's status update triggers an earlier call
	case late < agentWait && r.awaitsAgent(e):
		return agentPoll, nil
	}

	// Create one report at a time to limit memory. Do not wait for the lock, because this worker may be
	// needed to start an experiment.
	if !r.mu.TryLock() {
		return time.Second, nil
	}
	defer r.mu.Unlock()
	if rest := r.files.backoff(r.now()); rest > 0 && e.Status.Report != "" {
		return rest, nil
	}

	ctx, cancel := context.WithTimeout(ctx, 2*reportTimeout)
	defer cancel()
	p, err := r.packed(ctx, e)
	if errors.Is(err, errSlowAgent) {
		return agentPoll, nil
	}
	if err != nil {
		return 0, err
	}

	stored := e.DeepCopy()
	again, err := r.storeConfigMap(ctx, stored, &stored.Status.Report, p.fits)
	if err != nil {
		return 0, err
	}
	if stored.Status.Verdict == nil { // keep the first verdict; a later report has fewer measurements
		stored.Status.Verdict = p.verdict
	}
	if later := r.storeFiles(ctx, stored, &stored.Status.ReportURL, p.whole); again == 0 || later > 0 && later < again {
		again = later
	}

	if !equality.Semantic.DeepEqual(e.Status, stored.Status) {
		if err := r.kube.WriteStatus(ctx, e, stored); err != nil {
			return 0, err
		}
	}
	if again == 0 {
		delete(r.files.unstored, e.UID)
	}
	return again, nil
}

// ReportWorkflow creates the report of a finished workflow once its experiments have verdicts, and
// writes the report's location to the status. It returns the requeue interval, or 0 if it is done.
func (r *Reporter) ReportWorkflow(ctx context.Context, w *v1alpha1.ChaosWorkflow) (time.Duration, error) {
	var ended time.Time
	for _, s := range w.Status.Steps {
		if at := kube.TimeOf(s.EndedAt); at.After(ended) {
			ended = at
		}
	}

	late := r.now().Sub(ended)
	if !r.incomplete(w.Status.Report, w.Status.ReportURL) || ended.IsZero() || late > reportUntil {
		return 0, nil
	}

	all, err := lifecycle.ExperimentsOf(ctx, r.kube.Current(), w)
	if err != nil {
		return 0, err
	}

	own := map[string]*v1alpha1.ChaosExperiment{}
	for i := range all {
		e := &all[i]
		own[e.Name] = e
		within := faultspec.VerdictWithin + faultspec.CanaryResultWithin(e.Spec.Canary)
		// An aborted or failed workflow has not waited for its verdicts, so wait here.
		if (e.Status.EndedAt != nil || !lifecycle.Finished(e.Status.Phase)) && lifecycle.Admitted(e) && e.Status.Verdict == nil &&
			late < within {
			return verdictPoll, nil
		}
	}

	if !r.mu.TryLock() {
		return time.Second, nil
	}
	defer r.mu.Unlock()
	data, err := report.NewDrill(w, r.now(), func(name string) *v1alpha1.ChaosExperiment { return own[name] }).Pack(r.pages.Workflow)
	if err != nil {
		return 0, fmt.Errorf("create report: %w", err)
	}

	after := w.DeepCopy()
	again, err := r.storeConfigMap(ctx, after, &after.Status.Report, data)
	if err != nil {
		return 0, err
	}
	if later := r.storeFiles(ctx, after, &after.Status.ReportURL, data); again == 0 || later > 0 && later < again {
		again = later
	}
	if after.Status.Report == w.Status.Report && after.Status.ReportURL == w.Status.ReportURL {
		return again, nil
	}
	return again, r.kube.WriteStatus(ctx, w, after)
}

// packed creates an experiment's report, or returns the one from an earlier attempt.
func (r *Reporter) packed(ctx context.Context, e *v1alpha1.ChaosExperiment) (*packedReport, error) {
	if p := r.files.unstored[e.UID]; p != nil {
		return p, nil
	}

	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	from, to, _ := report.Window(e)
	beside, err := r.overlapping(ctx, e)
	if err != nil {
		return nil, err
	}

	reach := report.Reach(e, beside)
	peers := r.inventory.PolicyAddresses(ctx, e.Namespace, e.Spec.Target.Policy)
	others, err := r.bystanders(ctx, e, reach, to, peers)
	if err != nil {
		return nil, err
	}

	slow := slices.ContainsFunc(others, func(b report.Bystander) bool { return b.Missing == inventory.HistoryTimedOut })
	history := func(x *v1alpha1.ChaosTargetStatus, from time.Time) report.Memory {
		m := r.inventory.History(ctx, x.Node, x.Instance, from, to, peers...)
		slow = slow || m.Missing == inventory.HistoryTimedOut
		return m
	}
	made := report.New(e, r.now(), beside, func(x *v1alpha1.ChaosTargetStatus) report.Memory {
		m := history(x, from)
		// Take only the measurements from the longer period. Its findings would include the effects of
		// other experiments.
		if m.Missing == "" && reach.Before(from) {
			if longer := history(x, reach); longer.Missing == "" {
				m.Steps = longer.Steps
			}
		}
		return m
	}, others...)
	if slow && r.awaitsSlowAgent(e) {
		return nil, errSlowAgent
	}

	whole, fits, err := made.Pack(r.pages.Experiment)
	if err != nil {
		return nil, fmt.Errorf("create report: %w", err)
	}

	p := &packedReport{made: r.now(), whole: whole, fits: fits, verdict: made.Status()}
	r.files.retain(e.UID, p)
	return p, nil
}

// overlapping lists the other experiments of the namespace that affected the targets' database clusters or nodes.
func (r *Reporter) overlapping(ctx context.Context, e *v1alpha1.ChaosExperiment) ([]report.Other, error) {
	var all v1alpha1.ChaosExperimentList
	if err := r.kube.List(ctx, &all, client.InNamespace(e.Namespace), kube.NoCopy); err != nil {
		return nil, fmt.Errorf("list experiments: %w", err)
	}

	var out []report.Other
	for i := range all.Items {
		o := &all.Items[i]
		meets := func(x v1alpha1.ChaosTargetStatus) bool {
			return slices.ContainsFunc(e.Status.Targets, func(t v1alpha1.ChaosTargetStatus) bool {
				return o.Spec.Target.Policy == e.Spec.Target.Policy && x.Cluster == t.Cluster ||
					lifecycle.NodeFault(&o.Spec.Fault) && x.Node == t.Node
			})
		}
		if o.UID == e.UID || o.Status.StartedAt == nil || !slices.ContainsFunc(o.Status.Targets, meets) {
			continue
		}

		x := report.Other{Name: o.Name, From: kube.TimeOf(o.Status.StartedAt), To: r.now()}
		if o.Status.EndedAt != nil {
			x.To = kube.TimeOf(o.Status.EndedAt)
		}
		out = append(out, x)
	}
	return out, nil
}

// awaitsSlowAgent reports whether a report that has met a slow agent is tried again. The wait starts with the first
// timeout, because a canary can delay the first attempt by minutes.
func (r *Reporter) awaitsSlowAgent(e *v1alpha1.ChaosExperiment) bool {
	now := r.now()
	maps.DeleteFunc(r.slowSince, func(_ types.UID, since time.Time) bool { return now.Sub(since) > reportUntil })
	if _, ok := r.slowSince[e.UID]; !ok {
		r.slowSince[e.UID] = now
	}
	return now.Sub(r.slowSince[e.UID]) < agentWait
}

// awaitsAgent reports whether a target's agent is unreachable.
func (r *Reporter) awaitsAgent(e *v1alpha1.ChaosExperiment) bool {
	for i := range e.Status.Targets {
		x := &e.Status.Targets[i]
		if _, err := inventory.Connected(r.agents.Status(x.Node)); err != nil && x.StartedAt != nil {
			return true
		}
	}
	return false
}
