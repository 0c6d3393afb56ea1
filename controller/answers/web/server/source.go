package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/answers/diagnosis"
	"github.com/mooring-dev/mooring/controller/answers/web/page"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// maxMetricsPeriod is the limit of a HistoryRequest.
const maxMetricsPeriod = 6 * time.Hour

// userSource restricts a Reader to what one user may see.
type userSource struct {
	*Server
	reader Reader
	user   *viewer
	token  string
}

func (w *Server) source(v *viewer, token string) page.Source {
	s := userSource{
		Server: w,
		reader: w.reader,
		user:   v,
		token:  token,
	}
	return page.Source{
		Fleet:  s.fleet,
		Period: s.period,
		Query:  s.query,
		Drills: s,
	}
}

func (s userSource) fleet(ctx context.Context, f *page.Fleet) error {
	s.reader.skip = func(namespace string) bool {
		yes, err := s.auth.maySee(ctx, s.user, namespace)
		return !yes && err == nil // the check below reports an error
	}
	all, err := s.reader.fleet(ctx, "")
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
		return page.ErrNotFound
	}
	everywhere, err := s.auth.maySee(ctx, s.user, "")
	f.Restricted = !everywhere
	if everywhere {
		f.Agents = s.reader.Agents.Count()
		if f.By == page.ByHost {
			f.Machines, err = s.reader.machines(ctx, f.Host)
		}
	}
	return err
}

// period requires the permission to run kubectl mooring diagnose for anything but metrics. That is not cached.
func (s userSource) period(ctx context.Context, namespace string, spec v1alpha1.DiagnosticQuerySpec) (*page.Period, error) {
	if err := s.requireAccess(ctx, namespace); err != nil {
		return nil, err
	}
	switch allowed, err := s.auth.mayDiagnose(ctx, s.user, namespace); {
	case err != nil:
		return nil, fmt.Errorf("check the permissions of %s: %w", s.user.name, err)
	case allowed:
		p, err := s.reader.period(ctx, namespace, spec)
		return p, pageError(err)
	}
	found, err := s.reader.instances(ctx, namespace, spec.Pod)
	if len(found) == 0 || spec.Digest != "" {
		return nil, cmp.Or[error](err, page.ErrNotFound)
	}
	return &page.Period{
		Instance: found[0], Restricted: true, Peers: s.reader.Inventory.PolicyAddresses(ctx, namespace, found[0].Policy),
		Reply: query.Reply{Instances: []query.Instance{s.metrics(ctx, &found[0], spec)}},
	}, nil
}

// query requires the same permission as kubectl mooring does, because replies have statement texts and accounts.
// Nodes have none, and require only access to all namespaces, because any database can run on a node.
func (s userSource) query(ctx context.Context, namespace string, spec v1alpha1.DiagnosticQuerySpec) (any, error) {
	handle := s.Queries[spec.Type]
	if handle == nil || namespace == "" && !spec.Type.CoversFleet() {
		return nil, page.ErrNotFound
	}

	var err error
	switch {
	case spec.Type == v1alpha1.QueryNodes:
		err = s.requireAccess(ctx, "")
	case namespace == "":
		err = s.requireDiagnoseRole(ctx, s.namespace)
	default:
		err = s.requireDiagnose(ctx, namespace)
	}
	if err != nil {
		return nil, err
	}

	spec.AllNamespaces = namespace == ""
	reply, err := handle(ctx, namespace, spec)
	return reply, pageError(err)
}

// pageError converts the error of a query, as the responder and kubectl mooring do.
func pageError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, diagnosis.ErrNoInstance):
		return page.NotFoundError(err.Error())
	}
	return query.ReplyError(err.Error())
}

func (s userSource) requireDiagnose(ctx context.Context, namespace string) error {
	if err := s.requireAccess(ctx, namespace); err != nil {
		return err
	}
	return s.requireDiagnoseRole(ctx, namespace)
}

func (s userSource) requireDiagnoseRole(ctx context.Context, namespace string) error {
	switch allowed, err := s.auth.mayDiagnose(ctx, s.user, namespace); {
	case err != nil:
		return fmt.Errorf("check the permissions of %s: %w", s.user.name, err)
	case !allowed:
		return fmt.Errorf("you may not diagnose these databases; %w in %s", query.ErrForbidden, namespace)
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
	status, err := inventory.Connected(s.reader.Agents.Status(x.Node))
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
	h, err := s.reader.Agents.History(ctx, x.Node, r)
	if err != nil {
		return query.Instance{Error: fleet.Text(err)}
	}
	out.Diagnosis.Value = &agentpb.DiagnoseReply{Steps: h.GetSteps(), Explain: &agentpb.ExplainReply{Findings: h.GetFindings()}}
	return out
}
