package diagnosis

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// LoginChecker answers queries of type Login.
type LoginChecker struct {
	Inventory *inventory.Inventory
	Agents    interface {
		CheckLogin(ctx context.Context, node string, r *agentpb.CheckLoginRequest) (*agentpb.CheckLoginReply, error)
	}
}

// Check returns the grants that the login of a policy lacks.
func (lc LoginChecker) Check(ctx context.Context, namespace string, spec query.PolicyRequest) (*query.Login, error) {
	if spec.Policy == "" {
		return nil, errors.New("a query of type Login requires spec.policy")
	}

	servers, _, err := lc.Inventory.Servers(ctx, namespace)
	if err != nil {
		return nil, err
	}
	servers = slices.DeleteFunc(servers, func(x inventory.Server) bool {
		return x.Policy != spec.Policy || x.Instance != nil && x.Instance.GetPolicy() == "" && x.Name != x.Pod.Name // a sidecar
	})
	if err := checkSelection(len(servers), len(servers), namespace, question{Policy: spec.Policy}); err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, query.AnswerTime)
	defer cancel()
	replies := make([]*agentpb.CheckLoginReply, len(servers))
	errs := make([]error, len(servers))
	var allowance kube.Allowance
	kube.ParallelizeUpTo(maxFetches, len(servers), func(i int) {
		reply, err := lc.check(ctx, servers[i])
		errs[i] = cmp.Or(err, allowance.Take(proto.Size(reply)))
		if errs[i] == nil {
			replies[i] = reply
		}
	})

	result := &query.Login{Members: len(servers)}
	for i, x := range servers {
		addLogin(result, x.Name, replies[i], errs[i])
	}
	return result, nil
}

func (lc LoginChecker) check(ctx context.Context, x inventory.Server) (*agentpb.CheckLoginReply, error) {
	if x.Instance == nil {
		return &agentpb.CheckLoginReply{Error: "no agent reports a server in the pod"}, nil
	}
	return lc.Agents.CheckLogin(ctx, x.Pod.Spec.NodeName,
		&agentpb.CheckLoginRequest{Namespace: x.Pod.Namespace, Instance: x.Instance.GetId()})
}

// addLogin adds the result of one member. Members with the same result share an entry.
func addLogin(result *query.Login, member string, reply *agentpb.CheckLoginReply, err error) {
	failure := query.LoginFailure{Reason: reply.GetError()}
	if err != nil {
		failure.Reason = errorText(err)
		failure.Busy = status.Code(err) == codes.ResourceExhausted
	}
	if failure.Reason != "" {
		entry := findOrAdd(&result.Failures, failure, func(f query.LoginFailure) bool { return f.Reason == failure.Reason })
		entry.Members = append(entry.Members, member)
		return
	}

	if reply.GetPreviousPassword() {
		result.OnPreviousPassword = append(result.OnPreviousPassword, member)
	}
	for _, checked := range reply.GetFeatures() {
		named := query.LoginFeature{Name: checked.GetName()}
		addFeature(findOrAdd(&result.Features, named, func(f query.LoginFeature) bool { return f.Name == named.Name }), member, checked)
	}
}

func addFeature(feature *query.LoginFeature, member string, checked *agentpb.LoginFeature) {
	if !checked.GetEnabled() {
		feature.Disabled = append(feature.Disabled, member)
	}
	if checked.GetUnknown() != "" {
		feature.Unknown = cmp.Or(feature.Unknown, member+": "+checked.GetUnknown())
	}

	for _, m := range checked.GetMissing() {
		grant := query.MissingGrant{Database: m.GetDatabase(), Statement: m.GetStatement(), NoObject: m.GetNoObject()}
		entry := findOrAdd(&feature.Missing, grant, func(g query.MissingGrant) bool {
			return g.Database == grant.Database && g.Statement == grant.Statement
		})
		entry.Members = append(entry.Members, member)
	}
}

// findOrAdd returns the entry of a list that matches, after adding the given one if none does.
func findOrAdd[T any](list *[]T, entry T, matches func(T) bool) *T {
	i := slices.IndexFunc(*list, matches)
	if i < 0 {
		i = len(*list)
		*list = append(*list, entry)
	}
	return &(*list)[i]
}
