package inventory

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
)

func TestUnresolvedOmitsOtherNamespaces(t *testing.T) {
	s := &agentpb.StatusReply{Unresolved: []string{"pod hr/pg-0: a", "pod hr-db/pg-0: b", "pod db/pg-0: c"}}
	require.Equal(t, ": pod db/pg-0: c", unresolved(s, fixture.Pod(0)))
}
