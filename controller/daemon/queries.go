package daemon

import (
	"context"

	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/answers"
	"github.com/mooring-dev/mooring/controller/answers/responder"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/daemon/wiring"
)

// answerQueries answers DiagnosticQueries until ctx ends.
func (c *Controller) answerQueries(ctx context.Context) {
	// Discovery cannot be canceled, so it could delay the end of the leader's term.
	mapper := meta.NewDefaultRESTMapper(nil)
	mapper.Add(v1alpha1.GroupVersion().WithKind("DiagnosticQuery"), meta.RESTScopeNamespace)
	own, err := client.NewWithWatch(c.opts.Config, client.Options{Scheme: wiring.NewScheme(), Mapper: mapper})
	if err != nil {
		c.log.Error("cannot create the client for DiagnosticQueries", "component", "query", "err", err)
		return
	}
	r := responder.Responder{Client: own, Answers: c.answers, Namespace: c.opts.Namespace, Log: c.log}
	r.Run(ctx)
}

// newAnswers connects the part that answers to the part that coordinates.
func (c *Controller) newAnswers() *answers.Service {
	return answers.New(answers.Dependencies{
		Kube:        c.r.Kube,
		Statuses:    c.fleet,
		Agents:      c.fleet,
		Inventory:   c.r.Inventory,
		Clusters:    c.r.Clusters,
		Trends:      c.r.Trends,
		Liveness:    c.r.Liveness,
		Resizes:     c.r.Resizes,
		Experiments: c.r.Planner,
		Namespace:   c.opts.Namespace,
		Registry:    c.registry,
		Log:         c.log,
		Now:         c.r.Now,
	})
}
