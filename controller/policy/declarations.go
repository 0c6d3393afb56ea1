package policy

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/selection"
)

// Declarations returns everything that a node's agent is to apply: its instances and the thresholds of its pool.
func (sy *Syncer) Declarations(ctx context.Context, node string) (*agentpb.Policy, error) {
	var pods corev1.PodList
	if err := sy.kube.List(ctx, &pods, client.MatchingFields{kube.PodsByNode: node}); err != nil {
		return nil, fmt.Errorf("list pods of node %q: %w", node, err)
	}
	namespaces := map[string]*selection.Namespace{}
	out := &agentpb.Policy{}
	byPod := map[string]*v1alpha1.DatabasePolicy{}
	for i := range pods.Items {
		pod := &pods.Items[i]
		if namespaces[pod.Namespace] == nil {
			ns, err := sy.inventory.Selection.Namespace(ctx, pod.Namespace)
			if err != nil {
				return nil, err
			}

			namespaces[pod.Namespace] = ns
		}

		all := namespaces[pod.Namespace].Policies(pod)
		if p := inventory.PolicyOf(all, pod); p != nil {
			out.Instances = append(out.Instances, declared(p, pod))
			byPod[string(pod.UID)] = p
		} else {
			addUndeclared(out, all, pod)
		}
	}
	slices.Sort(out.UnmatchedPods)
	slices.SortFunc(out.Conflicts, func(a, b *agentpb.PodPolicies) int { return cmp.Compare(a.GetPodUid(), b.GetPodUid()) })
	slices.SortFunc(out.Instances, func(a, b *agentpb.Declared) int {
		return cmp.Or(cmp.Compare(a.GetNamespace(), b.GetNamespace()), cmp.Compare(a.GetPod(), b.GetPod()))
	})
	var err error

	out.Lines, err = sy.thresholdsOf(ctx, node)
	if err != nil {
		return nil, err
	}

	out.Isolation, err = sy.isolationOf(ctx, node, byPod)
	if err != nil {
		return nil, err
	}

	out.Gateways = gatewayTexts(pods.Items, namespaces, byPod)
	out.Digest = digest(out)
	return out, nil
}

// thresholdsOf returns the thresholds of a node's pool, or nil.
func (sy *Syncer) thresholdsOf(ctx context.Context, node string) (*agentpb.Lines, error) {
	pool, err := sy.inventory.PoolOf(ctx, node)
	if pool == nil {
		return nil, err
	}
	return inventory.PoolThresholds(pool), nil
}

func declared(p *v1alpha1.DatabasePolicy, pod *corev1.Pod) *agentpb.Declared {
	m := inventory.NewMember(p, pod)
	var directories []*agentpb.Directory
	for _, d := range p.Spec.Directories {
		directories = append(directories, &agentpb.Directory{Name: d.Name, Path: d.Path})
	}

	gateway := cmp.Or(p.Spec.Gateway, &v1alpha1.GatewaySpec{})
	return &agentpb.Declared{
		Namespace:         pod.Namespace,
		Pod:               pod.Name,
		PodUid:            string(pod.UID),
		Container:         p.Spec.Container,
		Engine:            string(p.Spec.Engine),
		Cluster:           m.Cluster,
		Role:              string(m.Role),
		Alerting:          alertingOf(p),
		Autoscale:         autoscaleOf(p),
		Policy:            p.Namespace + "/" + p.Name,
		Numa:              inventory.Placement(p),
		Cores:             coresOf(p),
		Bursty:            p.Spec.Access == v1alpha1.AccessBursty,
		Directories:       directories,
		Probe:             probeOf(p),
		Statements:        statementsOf(p.Spec.Statements),
		Limits:            inventory.Limits(p),
		Sessions:          sessionsOf(p.Spec.Sessions),
		FindingRules:      findingRulesOf(p),
		GatewayExecutable: gateway.Executable,
		GatewayPort:       uint32(gateway.Port),
		Inspection:        inspectionOf(p, pod),
	}
}

func probeOf(p *v1alpha1.DatabasePolicy) *agentpb.ActiveProbeSpec {
	in := p.Spec.Probe
	if in == nil {
		return nil
	}

	out := &agentpb.ActiveProbeSpec{
		SocketUser: in.SocketUser, Read: durationpb.New(in.Read.Period.Duration), Database: in.Database,
		Write: "off", Tls: "disable", Plans: in.Plans, Inspect: in.Inspect,
	}
	if in.SecretRef != nil {
		out.Secret = in.SecretRef.Name
	}
	if in.Write.Mode == v1alpha1.ProbeWriteReplicated {
		out.Write = "replicated"
		out.WritePeriod = durationpb.New(in.Write.Period.Duration)
	}

	if in.TLS == v1alpha1.ProbeTLSVerifyCA {
		out.Tls = "verify-ca"
	}
	return out
}

func coresOf(p *v1alpha1.DatabasePolicy) string {
	switch p.Spec.Cores {
	case v1alpha1.CoresOwn:
		return "own"
	case v1alpha1.CoresOneThread:
		return "one-thread"
	}
	return ""
}

// digest identifies the content of a policy, whose lists must be sorted. It omits the unmatched pods; see hasNewPods.
func digest(p *agentpb.Policy) string {
	content := proto.CloneOf(p)
	content.Digest = ""
	content.UnmatchedPods = nil

	data, _ := proto.MarshalOptions{Deterministic: true}.Marshal(content) // such a policy cannot be sent either
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:16])
}

// Defaults of StatementsSpec, for an agent that does not know which fields are omitted.
const (
	defaultTop  = 100
	defaultSlow = 100 * time.Millisecond
)

func statementsOf(s *v1alpha1.StatementsSpec) *agentpb.StatementsPolicy {
	if s == nil {
		return nil
	}

	out := &agentpb.StatementsPolicy{Top: defaultTop, Slow: durationpb.New(defaultSlow), NoText: s.Text == v1alpha1.TextOff}
	out.TopOmitted = s.Top == nil
	out.SlowOmitted = s.SlowThreshold == nil
	out.TextOmitted = s.Text == ""
	out.AuditOmitted = s.Audit == nil
	out.FoldNumberedTablesOmitted = s.FoldNumberedTables == nil
	out.FoldNumberedTables = ptr.Deref(s.FoldNumberedTables, false)
	out.TlsText = ptr.Deref(s.TLSText, false)
	out.TlsTextByDefault = ptr.Deref(s.TLSText, true)
	out.KeepAgentAudit = s.KeepAgentAudit
	out.AuditRules = auditRulesOf(s.AuditRules)
	if s.Tags != nil {
		out.TagKeys = s.Tags.Keys
		out.LeadingComment = s.Tags.LeadingComment
	}

	if s.Digests != nil {
		out.DigestsOff = !*s.Digests
	}
	if s.Top != nil {
		out.Top = uint32(max(0, *s.Top))
	}
	if s.SlowThreshold != nil {
		out.Slow = durationpb.New(s.SlowThreshold.Duration)
	}

	for _, a := range s.Audit {
		out.Audit = append(out.Audit, string(a))
	}

	slices.Sort(out.Audit)
	return out
}
