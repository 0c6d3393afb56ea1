// Package whatif answers the queries Fit and Loss. It changes nothing in the cluster.
package whatif

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/answers/loss"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/resources/fit"
	"github.com/mooring-dev/mooring/controller/resources/fit/clusters"
	"github.com/mooring-dev/mooring/controller/resources/quota"
	"github.com/mooring-dev/mooring/controller/resources/resize"
)

// Service is safe for concurrent use.
type Service struct {
	Kube     *kube.Client
	Clusters *clusters.Reader
	Resizes  *resize.Reconciler
}

// Loss predicts what survives the loss of nodes. An empty namespace selects all.
func (s *Service) Loss(ctx context.Context, namespace string, spec query.LossRequest) (*query.Losses, error) {
	snapshot, err := s.read(ctx, spec.Pool)
	if err != nil {
		return nil, err
	}
	return loss.NewModel(snapshot, namespace).Answer(ctx, spec.Without, spec.Pool)
}

// Fit finds the nodes for a pod or for new workloads.
func (s *Service) Fit(ctx context.Context, namespace string, spec query.FitRequest) (*query.Fit, error) {
	if spec.Fit == nil || (spec.Pod == "") == (spec.Fit.Workloads == "") {
		return nil, errors.New("a query of type Fit needs spec.fit, and either a pod or workloads")
	}
	snapshot, err := s.read(ctx, spec.Pool)
	if err != nil {
		return nil, err
	}
	rules, err := s.readRules(ctx, namespace)
	if err != nil {
		return nil, err
	}

	q := &question{
		snapshot:  snapshot,
		namespace: namespace,
		rules:     rules,
		accept:    func(n *fit.Node) bool { return n.Matches(spec.Pool) },
	}
	if spec.Pod != "" {
		return s.fitPod(ctx, q, spec.Pod, spec.Fit)
	}
	return s.fitWorkloads(ctx, q, spec.Fit.Workloads)
}

// question is what both forms of a Fit query need.
type question struct {
	snapshot  *clusters.Snapshot
	namespace string
	rules     *quota.Namespace
	accept    func(*fit.Node) bool
}

func (s *Service) read(ctx context.Context, pool string) (*clusters.Snapshot, error) {
	snapshot, err := s.Clusters.Read(ctx)
	if err != nil {
		return nil, err
	}
	if pool != "" && !slices.ContainsFunc(snapshot.Nodes, func(n *fit.Node) bool { return n.Matches(pool) }) {
		return nil, fmt.Errorf("NodePool %q does not exist or has no nodes", pool)
	}
	return snapshot, nil
}

func (s *Service) readRules(ctx context.Context, namespace string) (*quota.Namespace, error) {
	var quotas corev1.ResourceQuotaList
	err := s.Kube.Live.List(ctx, &quotas, client.InNamespace(namespace))
	if err != nil {
		return nil, fmt.Errorf("list ResourceQuotas: %w", err)
	}

	var ranges corev1.LimitRangeList
	err = s.Kube.Live.List(ctx, &ranges, client.InNamespace(namespace))
	if err != nil {
		return nil, fmt.Errorf("list LimitRanges: %w", err)
	}
	return &quota.Namespace{
		Quotas:      quotas.Items,
		LimitRanges: ranges.Items,
	}, nil
}

// admit overrules a reply if the namespace would reject the objects.
func (q *question) admit(reply *query.Fit, replaced, added quota.Objects) {
	err := q.rules.CheckAdmission(replaced, added)
	if err != nil {
		reply.Verdict = query.DoesNotFit
		reply.Quota = err.Error()
	}
}
