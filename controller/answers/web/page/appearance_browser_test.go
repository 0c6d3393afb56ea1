//go:build browser

package page_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/browser"
	"github.com/mooring-dev/mooring/controller/answers/web/page"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// colored counts the elements of a page whose text, border or background is neither gray nor the blue of links.
const colored = `String(all("main *:not(svg *, i, .alert)").filter(e => {
	const style = getComputedStyle(e), canvas = new OffscreenCanvas(1, 1).getContext("2d");
	return [style.color, style.backgroundColor, style.borderLeftColor].some(color => {
		canvas.reset();
		canvas.fillStyle = color;
		canvas.fillRect(0, 0, 1, 1);
		const [red, green, blue] = canvas.getImageData(0, 0, 1, 1).data;
		return Math.max(red, green) > blue + 12;
	});
}).length)`

// withPlan gives the statement a plan whose cost is all in one scan.
func withPlan(operator string, advice ...*agentpb.IndexAdvice) func(*query.PodPeriod, *agentpb.DiagnoseReply) {
	return func(p *query.PodPeriod, r *agentpb.DiagnoseReply) {
		r.Explain.Findings = nil
		root := &agentpb.PlanNode{Operator: operator, Table: "orders", CostShare: 1}
		p.Instances[0].Plan.Value = &agentpb.QueryPlanReply{Plans: []*agentpb.ExecutionPlan{{Root: root}}, Advice: advice}
	}
}

func TestOnlyAProblemHasAColorInABrowser(t *testing.T) {
	healthy := shop(withPlan("Index Scan"))
	healthy.Drills = drills(t)
	healthy.Fleet = func(_ context.Context, f *page.Fleet) error {
		f.Instances = []query.InstanceState{
			{Namespace: "shop", Pod: "a", Database: "d", Health: "ok"}, {Namespace: "shop", Pod: "b", Database: "d"},
		}
		return nil
	}
	well := serve(t, healthy, noon).url
	unindexed := serve(t, shop(withPlan("Seq Scan", &agentpb.IndexAdvice{Table: "orders"})), noon).url
	locked := serve(t, shop(), noon).url

	const statement = ordersPath + "/statements/d0"
	tab := browser.NewTab(t)
	for _, dark := range []bool{false, true} {
		tab.SetDark(dark)
		for _, path := range []string{"/", ordersPath, statement, "/experiments"} {
			tab.Open(well + path)
			require.Equal(t, "0", tab.Await(colored), path)
		}
		for _, address := range []string{unindexed + statement, locked + "/", locked + ordersPath} {
			tab.Open(address)
			require.NotEqual(t, "0", tab.Await(colored), address)
		}
	}
}

func TestChartsAreInProportionInABrowser(t *testing.T) {
	source := shop(func(_ *query.PodPeriod, r *agentpb.DiagnoseReply) {
		r.Digests[0].Trend = []float32{4, 4}
		r.Digests[1].Trend = []float32{0.001, 0.001}
		for _, step := range r.Steps {
			step.CpuLimitMillicores = 32000
			step.Load.Cpu.Seconds += 3 // the load is a little above a round value
		}
		for i := range 20 {
			at := timestamppb.New(noon.Add(-time.Duration(5+2*i) * time.Minute))
			r.Explain.Changes = append(r.Explain.Changes,
				&agentpb.RecordedChange{Time: at, Kind: "statement", Detail: fmt.Sprint("ad hoc ", i)})
		}
	})

	tab := browser.NewTab(t)
	tab.Open(serve(t, source, noon).url + ordersPath)

	const height = `e => e.getBoundingClientRect().height`
	tab.Await(`all(".main path.area").map(` + height + `).reduce((a, b) => a + b) >= 0.75 * one(".main .plot").offsetHeight`)
	require.Contains(t, tab.Text(".main figcaption"), "CPU limit: 32")
	tab.Await(`(([heavy, light]) => heavy > 10 * light)(all(".spark path").map(` + height + `))`)
	require.Equal(t, "1", tab.Await(`all(".main line.change").length`), "only the DDL has a mark")
	require.Regexp(t, `Changes 1\s+New statements 20`, tab.Text(".tabs"))
}

func TestSQLIsFormattedAndCopiedInABrowser(t *testing.T) {
	const ddl = `CREATE INDEX CONCURRENTLY "Orders_customer_idx" ON shop.orders (customer, placed);`
	source := shop(withPlan("Seq Scan", &agentpb.IndexAdvice{Ddl: ddl}), func(_ *query.PodPeriod, r *agentpb.DiagnoseReply) {
		r.Digests[0].Text = `select id, "<b>" from orders where customer = ? and placed > ? order by placed`
	})

	tab := browser.NewTab(t)
	tab.Open(serve(t, source, noon).url + ordersPath + "/statements/d0")

	const formatted = "SELECT id, \"<b>\"\nFROM orders\nWHERE customer = ?\n  AND placed > ?\nORDER BY placed"
	require.Equal(t, formatted, tab.Text(".statement"))
	tab.Click(".statement + .copy", "")
	require.Equal(t, formatted, tab.Clipboard())

	tab.Click(".command + .copy", "")
	require.Equal(t, "CREATE INDEX CONCURRENTLY \"Orders_customer_idx\"\nON shop.orders (customer, placed);", tab.Clipboard())
}

func TestAWrongPeriodKeepsItsFormInABrowser(t *testing.T) {
	tab := browser.NewTab(t)
	tab.Open(serve(t, shop(), noon).url + ordersPath + "?since=7d")

	tab.Click(".period summary", "Feb 22")
	tab.Fill("[name=from]", "Mar 1, 2026, 11:30:00")
	tab.Fill("[name=to]", "2026-03-01 11:00")
	tab.Click(".period button", "Show")
	require.Contains(t, tab.Text("[aria-invalid] + [role=alert]"), "ends after its start")
	require.Equal(t, "Mar 1, 2026, 11:30:00", tab.Await(`one("[name=from]").value`))

	tab.Fill("[name=to]", "11:45:00 UTC")
	tab.Click("button", "Show")
	require.Equal(t, "Mar 1, 2026, 11:30:00 to 11:45:00 UTC", tab.Text(".period summary"))
}
