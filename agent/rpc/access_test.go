package rpc

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

func TestEveryRPCHasAnAccessRule(t *testing.T) {
	var all []string
	for _, services := range []protoreflect.ServiceDescriptors{
		agentpb.File_agent_proto.Services(), agentpb.File_plans_proto.Services(),
		agentpb.File_inspection_proto.Services(), agentpb.File_records_proto.Services(),
	} {
		for i := range services.Len() {
			service := services.Get(i)
			for m := range service.Methods().Len() {
				all = append(all, fmt.Sprintf("/%s/%s", service.FullName(), service.Methods().Get(m).Name()))
			}
		}
	}

	for _, m := range all {
		require.Contains(t, controllerMethods, m, "say in access.go whether controllers may call it")
	}
	require.Len(t, controllerMethods, len(all))
}

func TestControllerRequestsHaveADeadline(t *testing.T) {
	deadlineOf := func(ctx context.Context) (end time.Time) {
		_, err := admit(ctx, nil, &grpc.UnaryServerInfo{FullMethod: agentpb.Agent_Apply_FullMethodName},
			func(ctx context.Context, _ any) (any, error) {
				end, _ = ctx.Deadline()
				return nil, nil
			})
		require.NoError(t, err)
		return end
	}
	before := time.Now()
	end := deadlineOf(t.Context())
	require.WithinRange(t, end, before.Add(defaultRequestTimeout), time.Now().Add(defaultRequestTimeout))

	earlier := before.Add(defaultRequestTimeout / 2)
	ctx, cancel := context.WithDeadline(t.Context(), earlier)
	defer cancel()
	require.Equal(t, earlier, deadlineOf(ctx), "the caller's earlier deadline applies")
}
