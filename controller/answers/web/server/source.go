package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/mooring-dev/mooring/controller/answers/diagnosis"
	"github.com/mooring-dev/mooring/controller/answers/web/page"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// userSource restricts the answers to what one user may see.
type userSource struct {
	*Server
	user  *viewer
	token string
}

func (w *Server) source(v *viewer, token string) page.Source {
	s := userSource{
		Server: w,
		user:   v,
		token:  token,
	}
	return page.Source{
		Fleet:   s.fleet,
		Queries: s,
		Drills:  s,
	}
}

func (s userSource) fleet(ctx context.Context, f *page.Fleet) error {
	hidden := func(namespace string) bool {
		yes, err := s.auth.maySee(ctx, s.user, namespace)
		return !yes && err == nil // the check below reports an error
	}
	all, err := query.KindFleet.Ask(ctx, s.answers, "", query.FleetRequest{Skip: hidden})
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
	if f.Namespace != "" && !slices.ContainsFunc(f.Instances, func(x query.InstanceState) bool { return x.Namespace == f.Namespace }) {
		return page.ErrNotFound
	}

	everywhere, err := s.auth.maySee(ctx, s.user, "")
	f.Restricted = !everywhere
	if everywhere {
		f.Agents = s.reader.Agents.Count()
		if f.By == page.ByHost {
			f.Machines, err = s.reader.Machines(ctx, f.Host)
		}
	}
	return err
}

// Send implements query.Client. The permission to diagnose is not cached.
func (s userSource) Send(ctx context.Context, call query.Call) error {
	if call.CheckScope(s.namespace) != nil {
		return page.ErrNotFound
	}

	err := s.authorize(ctx, call)
	switch {
	case errors.Is(err, query.ErrForbidden) && call.Type == query.KindPeriod.Type:
		return query.KindPeriod.Answer(ctx, call, s.periodMetrics)
	case err != nil:
		return err
	}

	return pageError(s.answers.Send(ctx, call))
}

func (s userSource) authorize(ctx context.Context, call query.Call) error {
	switch {
	case call.Permission == query.MayView:
		return s.requireAccess(ctx, call.Namespace)
	case call.Namespace == "":
		return s.requireDiagnoseRole(ctx, s.namespace)
	}

	return s.requireDiagnose(ctx, call.Namespace)
}

// periodMetrics serves a user who may view a namespace, but not diagnose it.
func (s userSource) periodMetrics(ctx context.Context, namespace string, request query.PeriodRequest) (*query.PodPeriod, error) {
	if request.Digest != "" {
		return nil, page.ErrNotFound
	}

	period, err := s.reader.PeriodMetrics(ctx, namespace, request, s.now())
	if period == nil {
		return nil, cmp.Or[error](err, page.ErrNotFound)
	}

	return period, nil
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
