//go:build browser

package page_test

import (
	"cmp"
	"context"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/browser"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/controller/answers/web/page"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/query/querytest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// storedCount needs more than one reply to export.
const storedCount = v1alpha1.MaxRecords + 587

// storedRecord is older and slower than the one before it. Every tenth has no user.
func storedRecord(i int) query.Record {
	r := query.Record{Member: "orders-0/db"}
	r.Record.Value = &agentpb.Record{
		Pod: "orders-0", Engine: "pgbouncer", Kind: "failed", Code: "40P01", Statement: fmt.Sprint("select c", i), User: "ann",
		Time: timestamppb.New(noon.Add(-time.Duration(i+1) * time.Second)), Duration: durationpb.New(time.Duration(i+1) * time.Millisecond),
	}
	if i%10 == 0 {
		r.Record.Value.User = ""
	}
	return r
}

// searchStored answers as the controller does. It groups only by user.
func searchStored(_ context.Context, _ string, spec v1alpha1.DiagnosticQuerySpec) (any, error) {
	if spec.Pod != "" && spec.Pod != "orders-0" {
		return nil, query.ReplyError(fmt.Sprintf("no instance in pod %q", spec.Pod))
	}

	s := spec.Records
	var all []query.Record
	byUser := map[string]uint64{}
	for i := range storedCount {
		r := storedRecord(i)
		x := r.Record.Value
		inGroup := s.InGroup == nil || slices.Equal(s.InGroup, []string{"user=" + x.User})
		if inGroup && r.Duration().Microseconds() >= s.MinMicroseconds && cmp.Or(s.Error, x.Code) == x.Code {
			all = append(all, r)
			byUser[x.User]++
		}
	}
	if s.Slowest {
		slices.Reverse(all)
	}

	reply := &query.Records{Matched: uint64(len(all)), GroupBy: s.GroupBy, Members: []query.SearchedMember{{Name: "orders-0/db"}}}
	if len(s.GroupBy) > 0 {
		for user, count := range byUser {
			group := &agentpb.RecordGroup{Keys: []string{user}, Count: count}
			reply.Groups = append(reply.Groups, query.Message[*agentpb.RecordGroup]{Value: group})
		}
		return reply, nil
	}

	first, _ := strconv.Atoi(s.Cursor)
	end := min(first+int(cmp.Or(s.Limit, 100)), len(all))
	reply.Records = all[first:end]
	if end < len(all) {
		reply.Next = strconv.Itoa(end)
	}
	return reply, nil
}

func openRecords(t *testing.T, parameters string) *browser.Tab {
	tab := browser.NewTab(t)
	tab.Open(serve(t, page.Source{Queries: querytest.Func(searchStored), Namespace: "shop"}, noon).url + "/records" + parameters)
	return tab
}

func TestPagingSortingAndExportCoverAllRecordsInABrowser(t *testing.T) {
	tab := openRecords(t, "")
	for _, step := range []struct {
		link    string
		skipped int
	}{{"Next", 100}, {"Next", 200}, {"Next", 300}, {"Previous", 200}, {"Previous", 100}, {"First", 0}, {"Next", 100}} {
		tab.Click(".pager a", step.link)
		tab.Await(fmt.Sprintf(`one(".pager span").textContent === "%d to %d of %d"`, step.skipped+1, step.skipped+100, storedCount))
		require.Equal(t, fmt.Sprint("select c", step.skipped), tab.Text(".records .sql"))
		require.Equal(t, fmt.Sprint(storedCount, " records"), tab.Text(".records h2"))
	}

	file, err := rig.Get(t.Context(), tab.Await(`one("a", "Export CSV").href`))
	require.NoError(t, err)
	rows, err := csv.NewReader(strings.NewReader(file)).ReadAll()
	require.NoError(t, err)
	require.Contains(t, rows[1], "select c0", "an export from a later page starts with the first")
	require.Contains(t, rows[storedCount], fmt.Sprint("select c", storedCount-1))

	file, err = rig.Get(t.Context(), tab.Await(`one("a", "Export JSON").href`))
	require.NoError(t, err)
	var exported query.Records
	require.NoError(t, json.Unmarshal([]byte(file), &exported))
	require.Len(t, exported.Records, storedCount)
	require.EqualValues(t, storedCount, exported.Matched)

	require.Equal(t, "Ended,Took", tab.Await(`all(".records th :is(a[href], button)").map(e => e.textContent).join()`))
	tab.Click("th a", "Took")
	tab.Await(`one("th[aria-sort]", "Took")`)
	require.Equal(t, fmt.Sprint("select c", storedCount-1), tab.Text(".records .sql"))
}

func TestAGroupsCountOpensItsRecordsInABrowser(t *testing.T) {
	tab := openRecords(t, "?group=user&min=1s")
	groups := tab.Await(`location.href`)
	for _, count := range []string{"159", "1429"} { // the first has an empty key
		tab.Open(groups)
		tab.Click(".records td a", count)
		tab.Await(`one(".records h2").textContent === "` + count + ` records"`)
		require.Contains(t, tab.Await(`location.search`), "to=2026-03-01T12", "later records are not added")
	}

	tab.Click("a", "Show all")
	tab.Await(`one(".records h2").textContent === "1588 records"`)
}

func TestTheSearchKeepsAWrongInputAndAcceptsWhatItPrintsInABrowser(t *testing.T) {
	tab := openRecords(t, "?since=7d")
	require.Equal(t, "5", tab.Await(`all("form :is(input, select)").filter(e => e.checkVisibility()).length`))
	require.Equal(t, "0", tab.Await(`String(all("[placeholder]").length)`))
	require.Regexp(t, `40P01\s+deadlock detected`, tab.Text(".records tbody tr"))

	search := func(field, value, result string) {
		t.Helper()
		tab.Fill(".search [name="+field+"]", value)
		tab.Await(`window.before = true`)
		tab.Click(".search button", "Search")
		tab.Await(fmt.Sprintf(`!window.before && one(".search [name=%s]").value === %q`, field, value))
		require.Contains(t, tab.Text("[role=alert], .records h2"), result)
	}
	search("min", "100", "needs a unit")
	search("min", "100 ms", "2488 records")

	tab.Click("summary", "More filters")
	search("pod", "nowhere", `No instance in pod "nowhere"`)
	search("pod", "pod/orders-0", "2488 records")
	search("pod", "orders-0/db", "2488 records")
	search("error", "40P01 · deadlock detected", "2488 records")
	search("client", "somebody", "must be an IP address")

	tab.Open(tab.Await(`document.baseURI`) + "records?user=ann&from=11:30&to=2026-03-01+11:00")
	require.Contains(t, tab.Text("[role=alert]"), "ends after its start")
	tab.Fill(".search [name=to]", "11:45")
	tab.Click(".search button", "Search")
	tab.Await(`one(".period summary", "11:30:00 to 11:45:00")`)
	require.Equal(t, "ann", tab.Await(`one(".search [name=user]").value`))
}

func TestAnAuditFindingOpensItsRecordsInABrowser(t *testing.T) {
	source := shop(func(_ *query.PodPeriod, r *agentpb.DiagnoseReply) { r.Explain.Findings[0].Kind = "sensitive-access" })
	source.Queries = besidePeriods(source, searchStored)

	tab := browser.NewTab(t)
	tab.Open(serve(t, source, noon).url + ordersPath)
	tab.Click(".finding a", "Open its records")
	require.Equal(t, "* orders-0", tab.Await(`one(".search [name=rule]").value + " " + one(".search [name=pod]").value`))
	require.Contains(t, tab.Text(".period summary"), "11:55:50 to 12:00:00")
}
