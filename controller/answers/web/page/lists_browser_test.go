//go:build browser

package page_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/cmd/test/kit/browser"
	"github.com/mooring-dev/mooring/controller/answers/web/page"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// largeFleet has 600 instances in pairs. The last one is idle, and has the most memory.
func largeFleet(_ context.Context, f *page.Fleet) error {
	for i := range 600 {
		x := query.InstanceState{
			Namespace: "shop", Pod: fmt.Sprint("db-", i), Database: fmt.Sprint("d", i/2), Health: "ok",
			Trend: []float32{float32(600 - i)}, Figures: measure.Figures{measure.MemoryInUse: float64(i << 20)},
		}
		switch {
		case i < 7:
			x.Trouble = "it is slow"
		case i < 10:
			x.Faults = []string{"freeze"}
		case i < 15:
			x.Health = "unknown"
		}
		f.Instances = append(f.Instances, x)
	}
	return nil
}

func TestTheFleetsCountsOpenWhatTheyCountInABrowser(t *testing.T) {
	site := serve(t, page.Source{Fleet: largeFleet}, noon)
	tab := browser.NewTab(t)
	for tile, count := range map[string]int{"with problems": 7, "active faults": 3, "of unknown health": 5} {
		tab.Open(site.url + "/")
		tab.Click(".tiles a", fmt.Sprint(count, tile))
		require.Equal(t, fmt.Sprint(count), tab.Await(`location.search && all(".fleet tbody tr").length`), tile)
	}

	tab.Open(site.url + "/")
	tab.Click("a", "All 300 databases")
	require.Equal(t, "300", tab.Await(`location.search && all(".databases .member").length`))
}

func TestPagingAndSortingCoverTheWholeFleetInABrowser(t *testing.T) {
	tab := browser.NewTab(t)
	tab.Open(serve(t, page.Source{Fleet: largeFleet}, noon).url + "/")
	require.Contains(t, tab.Text(".pager"), "1 to 500 of 600")
	require.NotContains(t, tab.Text(".fleet"), "db-599")

	tab.Click("th a", "Memory")
	tab.Await(`one("th[aria-sort=descending]", "Memory")`)
	require.Contains(t, tab.Text(".fleet tbody tr"), "db-599")

	tab.Click(".pager a", "Next")
	tab.Await(`one(".pager", "501 to 600 of 600")`)
	require.Contains(t, tab.Text(".fleet tbody tr"), "db-99", "the order stays")

	tab.Click("th a", "Instance")
	tab.Await(`one(".pager", "1 to 500 of 600")`)
	require.Regexp(t, `(?s)db-9\s.*db-10\s`, tab.Text(".fleet tbody"))
}

func TestAnUpdateKeepsTheFocusOnItsRowInABrowser(t *testing.T) {
	var sick atomic.Int32
	source := page.Source{Fleet: func(_ context.Context, f *page.Fleet) error {
		for i := range int32(4) {
			x := query.InstanceState{Namespace: "shop", Pod: fmt.Sprint("db-", i), Health: "ok"}
			if i == sick.Load() {
				x.Trouble = "it is slow"
			}
			if sick.Load() > 0 { // a card appears above the table
				x.Database = "orders"
			}
			f.Instances = append(f.Instances, x)
		}
		return nil
	}}

	tab := browser.NewTab(t)
	tab.Open(serve(t, source, noon).url + "/")
	tab.Await(`one(".fleet a", "db-2").focus() ?? true`)

	for _, step := range []struct {
		sick int32
		rows string
	}{{3, "3012"}, {2, "2013"}, {0, "0123"}} {
		sick.Store(step.sick)
		tab.Await(fmt.Sprintf(`all(".fleet tbody a").map(e => e.textContent.at(-1)).join("") === %q`, step.rows))
		require.Equal(t, "shop/db-2", tab.Await(`document.activeElement.textContent`))
	}
}
