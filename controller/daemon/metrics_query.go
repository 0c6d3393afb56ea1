package daemon

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/expfmt"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// agentMetricsTimeout keeps one agent from delaying the reply about the others for long.
const agentMetricsTimeout = 5 * time.Second

// answerMetrics serves users who may not use pods/proxy, which would reach every port of a node.
func (c *Controller) answerMetrics(ctx context.Context, namespace string, spec v1alpha1.DiagnosticQuerySpec) (any, error) {
	if namespace != c.opts.Namespace || spec.Metrics == nil {
		return nil, errors.New("a query of type Metrics needs spec.metrics, and is accepted only in the controller's namespace")
	}

	if len(spec.Metrics.Nodes) == 0 {
		text, err := c.ownMetrics(spec.Metrics.Prefixes)
		return query.Metrics{"": {Text: text}}, err
	}

	ctx, cancel := context.WithTimeout(ctx, agentMetricsTimeout)
	defer cancel()

	texts := make([]query.MetricsText, len(spec.Metrics.Nodes))
	kube.Parallelize(len(texts), func(i int) {
		reply, err := c.fleet.Metrics(ctx, spec.Metrics.Nodes[i], &agentpb.MetricsRequest{Prefixes: spec.Metrics.Prefixes})
		if err != nil {
			texts[i].Error = fleet.Text(err)
			return
		}
		texts[i].Text = reply.GetText()
	})

	byNode := query.Metrics{}
	for i, node := range spec.Metrics.Nodes {
		byNode[node] = texts[i]
	}
	return byNode, nil
}

func (c *Controller) ownMetrics(prefixes []string) (string, error) {
	all, err := c.registry.Gather()
	if err != nil {
		return "", err
	}

	var text strings.Builder
	for _, f := range all {
		if !slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(f.GetName(), p) }) {
			continue
		}
		if _, err := expfmt.MetricFamilyToText(&text, f); err != nil {
			return "", err
		}
	}
	return text.String(), nil
}
