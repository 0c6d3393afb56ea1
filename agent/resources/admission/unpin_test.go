package admission

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestAPodIsUnpinnedWithoutAShellOnItsNode(t *testing.T) {
	var in state.InstanceStatus
	in.Namespace = "shop"
	in.Pod = "orders-0"
	require.Equal(t, "unpin it first (`kubectl mooring unpin orders-0 -n shop`)", unpinAdvice(&in))
}
