package page_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/answers/web/page"
	"github.com/mooring-dev/mooring/controller/api/query"
)

func TestAWidenedPeriodSaysSo(t *testing.T) {
	from := noon.Add(-20 * time.Minute)
	to := noon.Add(-10 * time.Minute)
	source := shop(func(_ *query.PodPeriod, r *agentpb.DiagnoseReply) {
		r.Explain.From = timestamppb.New(from)
		r.Explain.To = timestamppb.New(to)
		r.Explain.Widened = true
	})
	period := "?from=" + from.Add(time.Minute).Format(time.RFC3339) + "&to=" + from.Add(2*time.Minute).Format(time.RFC3339)
	require.Regexp(t, `only longer intervals are left of .*11:41:00 to 11:42:00 UTC, so this page shows .*11:40:00 to 11:50:00`,
		textAt(t, source, "/instances/shop/orders-0"+period))
	require.NotContains(t, textAt(t, shop(), "/instances/shop/orders-0"+period), "Wider period")
}

func TestADatabasesCardLeadsWithTheCause(t *testing.T) {
	member := query.InstanceState{Namespace: "shop", Database: "ledger", Finding: true}
	gateway := member
	gateway.Pod = "pooler"
	gateway.Gateway = true
	gateway.Health = agentpb.HealthCritical
	gateway.Kind = "slow-digest"
	gateway.Trouble = "statements are slow"
	shard := member
	shard.Pod = "ledger-0"
	shard.Health = agentpb.HealthWarning
	shard.Kind = "lock-shaped-wait"
	shard.Trouble = "a lock is held"

	source := page.Source{Fleet: func(_ context.Context, f *page.Fleet) error {
		f.Instances = []query.InstanceState{gateway, shard}
		return nil
	}}
	require.Regexp(t, `2 instances\s*A lock is held`, textAt(t, source, "/"))
}
