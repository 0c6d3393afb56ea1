package server

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/web/page"
)

// maxMetricsPeriod is the limit of a HistoryRequest.
const maxMetricsPeriod = 6 * time.Hour

// userSource restricts a Reader to what one user may see.
type userSource struct {
	*Server
	reader Reader
	user   *viewer
}

func (w *Server) source(v *viewer) page.Source {
	s := userSource{w, Reader{Kube: w.kube, Agents: w.agents, Inventory: w.inventory, Liveness: w.liveness}, v}
	return page.Source{Fleet: s.fleet, Database: s.database, Period: s.period, Audit: s.audit, Records: s.records}
}

func (s userSource) fleet(ctx context.Context, f *page.Fleet) error {
	s.reader.skip = func(namespace string) bool {
		yes, err := s.auth.maySee(ctx, s.user, namespace)
		return !yes && err == nil // the check below reports an error
	}
	all, err := s.reader.instances(ctx, "", "")
	if err != nil {
		return err
	}
	for _, x := range all {
		if yes, err := s.auth.maySee(ctx, s.user, x.Namespace); err != nil {
			return err
		} else if yes {
			f.Instances = append(f.Instances, x)
		}
	}
	if f.Namespace != "" && !slices.ContainsFunc(f.Instances, func(x page.Instance) bool { return x.Namespace == f.Namespace }) {
		return errNoPage
	}
	everywhere, err := s.auth.maySee(ctx, s.user, "")
	f.Restricted = !everywhere
	if everywhere {
		f.Agents = s.agents.Count()
		if f.By == page.ByHost {
			f.Machines, err = s.machines(ctx, f.Host)
		}
	}
	return err
}

// period requires the permission to run kubectl mooring diagnose for anything but metrics. That is not cached.
func (s userSource) period(ctx context.Context, namespace string, spec v1alpha1.DiagnosticQuerySpec) (*page.Period, error) {
	if yes, err := s.auth.maySee(ctx, s.user, namespace); err != nil || !yes {
		return nil, cmp.Or(err, errNoPage)
	}
	switch allowed, err := s.auth.mayDiagnose(ctx, s.user, namespace); {
	case err != nil:
		return nil, fmt.Errorf("check the permissions of %s: %w", s.user.name, err)
	case allowed:
		return s.reader.period(ctx, namespace, spec)
	}
	found, err := s.reader.instances(ctx, namespace, spec.Pod)
	if len(found) == 0 || spec.Digest != "" {
		return nil, cmp.Or(err, errNoPage)
	}
	return &page.Period{
		Instance: found[0], Restricted: true, Peers: s.inventory.PolicyAddresses(ctx, namespace, found[0].Policy),
		Reply: query.Reply{Instances: []query.Instance{s.metrics(ctx, &found[0], spec)}},
	}, nil
}

// database has statement texts, so it requires the same permission.
func (s userSource) database(
	ctx context.Context, namespace string, spec v1alpha1.DiagnosticQuerySpec,
) (*query.Database, error) {
	if err := s.requireDiagnose(ctx, namespace); err != nil {
		return nil, err
	}
	return s.reader.diagnosis().Database(ctx, namespace, spec)
}

func (s userSource) records(ctx context.Context, namespace string, spec v1alpha1.DiagnosticQuerySpec) (*query.Records, error) {
	if err := s.requireDiagnose(ctx, namespace); err != nil {
		return nil, err
	}
	return s.reader.diagnosis().Records(ctx, namespace, spec)
}

func (s userSource) requireDiagnose(ctx context.Context, namespace string) error {
	if yes, err := s.auth.maySee(ctx, s.user, namespace); err != nil || !yes {
		return cmp.Or(err, errNoPage)
	}
	return s.requireDiagnoseRole(ctx, namespace, "see the statements of this database")
}

func (s userSource) requireDiagnoseRole(ctx context.Context, namespace, action string) error {
	switch allowed, err := s.auth.mayDiagnose(ctx, s.user, namespace); {
	case err != nil:
		return fmt.Errorf("check the permissions of %s: %w", s.user.name, err)
	case !allowed:
		return fmt.Errorf("you may not %s; %w in %s", action, query.ErrForbidden, namespace)
	}
	return nil
}

// metrics returns the steps and findings in the agent's memory, which have no statement texts, users or clients.
func (s userSource) metrics(ctx context.Context, x *page.Instance, spec v1alpha1.DiagnosticQuerySpec) (out query.Instance) {
	until, length := s.now(), time.Duration(spec.WindowSeconds)*time.Second
	if spec.At != nil {
		until = spec.At.Time
	}
	r := &agentpb.HistoryRequest{
		Instance: x.Namespace + "/" + x.Pod, // a bare name could match an instance of another namespace
		Since:    timestamppb.New(until.Add(-min(length, maxMetricsPeriod))), Until: timestamppb.New(until),
	}
	status, err := inventory.Connected(s.agents.Status(x.Node))
	if err != nil {
		return query.Instance{Error: fleet.Text(err)}
	}
	for _, in := range status.Reply.GetInstances() {
		if in.GetNamespace() == x.Namespace && in.GetPod() == x.Pod && (x.Policy == "" || in.GetPolicy() != "") {
			r.Instance = in.GetId()
		}
	}
	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()
	h, err := s.agents.History(ctx, x.Node, r)
	if err != nil {
		return query.Instance{Error: fleet.Text(err)}
	}
	out.Diagnosis.Value = &agentpb.DiagnoseReply{Steps: h.GetSteps(), Explain: &agentpb.ExplainReply{Findings: h.GetFindings()}}
	return out
}
