//go:build browser

package page_test

import (
	"context"
	"fmt"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/browser"
	"github.com/mooring-dev/mooring/controller/answers/web/page"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/query/querytest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// inspectedShop has five clusters with 40 checks each. Only the last two have failures, which are their last checks.
func inspectedShop() *query.Inspection {
	in := &query.Inspection{Time: noon}
	for i := range 5 {
		audit := &query.Audit{Score: 90, ReadAt: noon, Since: noon.Add(-time.Hour)}
		add := func(name string, result query.CheckResult, items ...query.AuditItem) {
			check := query.InspectionCheck{Name: name, Weight: 5, Result: result, Evidence: []string{"read at 2026-03-01T11:00:00Z"}}
			audit.Checks = append(audit.Checks, query.AuditCheck{InspectionCheck: check, Group: "accounts", Items: items})
		}

		for n := range 37 {
			add(fmt.Sprint("good-", n), query.CheckPassed)
		}
		add("unused-accounts", query.CheckUnknown,
			query.AuditItem{Object: "app", Evidence: "no login in the 0s observed", Remedy: "ALTER ROLE app NOLOGIN;", Undecided: true})
		if i >= 3 {
			add("durability", query.CheckFailed,
				query.AuditItem{Object: "fsync", Evidence: "is off", Remedy: "ALTER SYSTEM SET fsync = on;"})
			add("backup", query.CheckFailed)
			audit.Changes = []query.AuditChange{{Time: noon, Text: "fsync changed from on to off"}}
		}

		name := fmt.Sprint("orders-", i)
		in.Clusters = append(in.Clusters, query.InspectedCluster{Namespace: "shop", Policy: name, Name: name, Audit: audit})
	}
	return in
}

func TestAnInspectionStartsWithItsFailuresInABrowser(t *testing.T) {
	site := serve(t, page.Source{Queries: answering(inspectedShop())}, noon)
	tab := browser.NewTab(t)
	tab.Open(site.url + "/inspection?namespace=shop")

	height, err := strconv.Atoi(tab.Await(`one("main").offsetHeight`))
	require.NoError(t, err)
	require.Less(t, height, 1000)
	require.Regexp(t, `(?s)^shop/orders-3\s*2 failed\s*1 not checked.*durability\s*fsync.*backup.*37 passed.*on to off`,
		tab.Text(".cluster"))
	require.NotContains(t, tab.Text("main"), "good-")
	require.NotRegexp(t, `\dT\d`, tab.Await(`one("main").textContent`), "times are readable")
	require.NotContains(t, tab.Await(`one("main").textContent`), "NOLOGIN", "an undecided item has no remedy")

	tab.Click(".results summary", "37 passed")
	tab.Await(`all(".results .check").filter(e => e.checkVisibility()).length === 37`)

	tab.Click(".check summary", "durability")
	tab.Click(".check .copy", "")
	require.Equal(t, "ALTER SYSTEM SET fsync = ON;", tab.Clipboard())
}

func TestReloadingAnInspectionDoesNotRepeatItInABrowser(t *testing.T) {
	var refreshes atomic.Int32
	source := page.Source{Queries: querytest.Func(func(_ context.Context, _ string, spec v1alpha1.DiagnosticQuerySpec) (any, error) {
		if spec.Refresh {
			refreshes.Add(1)
		}
		return inspectedShop(), nil
	})}
	site := serve(t, source, noon)
	tab := browser.NewTab(t)
	tab.Open(site.url + "/inspection?namespace=shop")

	tab.Await(`window.before = true`)
	tab.Click("a", "Inspect now")
	tab.Open(tab.Await(`!window.before && location.href`))
	require.Contains(t, tab.Text("main"), "fsync changed from on to off")
	require.EqualValues(t, 1, refreshes.Load())
}
