package controller

import (
	"context"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/internal/responder"
)

// answerQueries answers DiagnosticQueries until ctx ends.
func (c *Controller) answerQueries(ctx context.Context) {
	own, err := client.NewWithWatch(c.opts.Config, client.Options{Scheme: newScheme()})
	if err != nil {
		c.log.Error("cannot create the client for DiagnosticQueries", "component", "query", "err", err)
		return
	}
	r := responder.Responder{Client: own, Handlers: c.r.queries, Namespace: c.opts.Namespace, Log: c.log}
	r.Run(ctx)
}
