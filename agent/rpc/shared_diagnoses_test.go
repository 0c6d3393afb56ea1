package rpc

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

func TestOnlyEqualRequestsForOneSnapshotShareADiagnosis(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var shared sharedDiagnoses
		diagnose := func(snapshot int64, request string) proto.Message {
			reply, err := shared.do(diagnosisKey{snapshot, request}, func() (proto.Message, error) {
				return &agentpb.DiagnoseReply{}, nil
			})
			require.NoError(t, err)
			return reply
		}

		first := diagnose(1, "orders")
		require.Same(t, first, diagnose(1, "orders"))
		require.NotSame(t, first, diagnose(1, "ledger"))
		require.NotSame(t, first, diagnose(2, "orders"))

		time.Sleep(2 * diagnosisLifetime)
		require.NotSame(t, first, diagnose(1, "orders"), "no reply is kept")
	})
}
