package page

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

func TestAPeriodInsideAnIncidentLeadsToAllOfIt(t *testing.T) {
	start := time.Date(2026, 3, 1, 3, 0, 0, 0, time.UTC)
	end := start.Add(10 * time.Minute)
	f := &agentpb.Finding{Severity: agentpb.HealthCritical, Since: timestamppb.New(start), Until: timestamppb.New(end)}
	inside := view{namespace: "shop", pod: "orders-0", now: start.Add(time.Hour)}.between(start.Add(time.Minute), end.Add(-time.Minute))

	var html strings.Builder
	require.NoError(t, inside.wholeIncidentButton(f).Render(&html))
	require.Regexp(t, `href="instances/shop/orders-0\?.*Open the whole incident`, html.String())
	require.Nil(t, inside.around(f).wholeIncidentButton(f), "its target has the whole incident")
}
