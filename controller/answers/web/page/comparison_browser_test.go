//go:build browser

package page_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/browser"
	"github.com/mooring-dev/mooring/controller/api/query"
)

func TestComparisonInABrowser(t *testing.T) {
	source := shop(func(_ *query.PodPeriod, r *agentpb.DiagnoseReply) {
		r.Explain.Changes = []*agentpb.RecordedChange{{Time: timestamppb.New(noon.Add(-10 * time.Minute)), Kind: "restart"}}
	})
	source.Queries = besidePeriods(source, answering(slowerOrders()))

	tab := browser.NewTab(t)
	tab.Open(serve(t, source, noon).url + ordersPath)
	tab.Click("text.change", "Restart")
	require.Contains(t, tab.Text(".comparison .answer"), "Worse")

	tab.Resize(400, 800)
	tab.Await(`document.documentElement.scrollWidth <= innerWidth`)

	tab.Click("summary", "Choose other periods")
	tab.Fill("[name=since]", "soon")
	tab.Click("form.search button", "Compare")
	require.Contains(t, tab.Text("small.bad"), "is not a duration")
}
