package rpc

import (
	"context"
	"path"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// controllerMethods lists the methods that a client with the controller's certificate may call. All other
// methods, including unlisted ones, are available only to root on the node's Unix socket.
var controllerMethods = map[string]bool{
	agentpb.Agent_Apply_FullMethodName:        true, // requires the epoch of the current leader
	agentpb.Agent_Status_FullMethodName:       true, // brief form only; used by `mooringctl fault stop --agents`
	agentpb.Agent_Watch_FullMethodName:        true, // brief form only
	agentpb.Agent_Capabilities_FullMethodName: true,
	agentpb.Agent_Reach_FullMethodName:        true,
	agentpb.Agent_Metrics_FullMethodName:      true, // without texts, users and clients
	// These serve the controller's own decisions.
	agentpb.Agent_Baseline_FullMethodName:         true,
	agentpb.Agent_CheckCrashLoss_FullMethodName:   true,
	agentpb.Agent_CheckPersistence_FullMethodName: true,
	agentpb.Agent_FindBackup_FullMethodName:       true,
	agentpb.Agent_ReadStores_FullMethodName:       true,
	agentpb.Agent_WatchPromotion_FullMethodName:   true,
	// This also requires the epoch.
	agentpb.Shards_SetComparisons_FullMethodName: true,
	// These return statement text, users and clients. The controller passes them only to authorized users.
	agentpb.Agent_Diagnose_FullMethodName:              true,
	agentpb.Agent_History_FullMethodName:               true,
	agentpb.Agent_IndexWorkload_FullMethodName:         true,
	agentpb.Agent_ListIncidents_FullMethodName:         true,
	agentpb.Agent_PodCounters_FullMethodName:           true,
	agentpb.Agent_ReadTimeline_FullMethodName:          true,
	agentpb.Agent_Sessions_FullMethodName:              true,
	agentpb.Plans_QueryPlan_FullMethodName:             true,
	agentpb.StoredRecords_SearchRecords_FullMethodName: true,
	// These return the names of accounts and databases, with the same restriction.
	agentpb.Inspections_Inspect_FullMethodName: true,
	agentpb.Agent_CheckLogin_FullMethodName:    true,
	// These cover all namespaces. Records also identifies the client.
	agentpb.Agent_Counters_FullMethodName: false,
	agentpb.Agent_Explain_FullMethodName:  false,
	agentpb.Agent_Records_FullMethodName:  false,
	// No controller needs these.
	agentpb.Agent_Profile_FullMethodName: false,
	agentpb.Agent_Advise_FullMethodName:  false,
	agentpb.Agent_Plan_FullMethodName:    false,
	agentpb.Agent_Where_FullMethodName:   false,
}

// defaultRequestTimeout is the timeout for a controller request that has no deadline.
const defaultRequestTimeout = time.Minute

func authorizeMethod(method string) error {
	if controllerMethods[method] {
		return nil
	}
	return status.Errorf(codes.PermissionDenied, "%s is available only on the node's local socket: run mooringctl on the node",
		path.Base(method))
}

// admit rejects methods that controllers may not call, and applies the default timeout.
func admit(ctx context.Context, r any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
	if err := authorizeMethod(info.FullMethod); err != nil {
		return nil, err
	}
	if _, bounded := ctx.Deadline(); !bounded {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, defaultRequestTimeout)
		defer cancel()
	}
	return next(ctx, r)
}

// admitStream is like admit for streams, which have no timeout.
func admitStream(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, next grpc.StreamHandler) error {
	if err := authorizeMethod(info.FullMethod); err != nil {
		return err
	}
	return next(srv, stream)
}
