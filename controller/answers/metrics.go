package answers

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/common/expfmt"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// agentMetricsTimeout keeps one agent from delaying the reply about the others for long.
const agentMetricsTimeout = 5 * time.Second

// metricsRelay serves users who may not use pods/proxy, which would reach every port of a node.
type metricsRelay struct {
	agents *fleet.Fleet
	own    prometheus.Gatherer
}

func (m metricsRelay) answer(ctx context.Context, _ string, spec query.MetricsRequest) (query.Metrics, error) {
	if spec.Metrics == nil {
		return nil, errors.New("a query of type Metrics needs spec.metrics")
	}

	if len(spec.Metrics.Nodes) == 0 {
		text, err := m.ownMetrics(spec.Metrics.Prefixes)
		return query.Metrics{"": {Text: text}}, err
	}

	ctx, cancel := context.WithTimeout(ctx, agentMetricsTimeout)
	defer cancel()

	texts := make([]query.MetricsText, len(spec.Metrics.Nodes))
	kube.Parallelize(len(texts), func(i int) {
		reply, err := m.agents.Metrics(ctx, spec.Metrics.Nodes[i], &agentpb.MetricsRequest{Prefixes: spec.Metrics.Prefixes})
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

func (m metricsRelay) ownMetrics(prefixes []string) (string, error) {
	all, err := m.own.Gather()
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
