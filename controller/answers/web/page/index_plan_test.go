package page_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/mooring-dev/mooring/agent/sql/indexplan"
	"github.com/mooring-dev/mooring/controller/answers/web/page"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/query/querytest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestIndexPlanPage(t *testing.T) {
	index := indexplan.Index{Database: "shop", Schema: "public", Table: "<orders>", Name: "old"}
	plan := indexplan.Plan{
		Load: 0.5,
		Add: []indexplan.Addition{{
			Index:  index,
			Keys:   []string{"customer"},
			Saved:  0.25,
			Create: []string{"CREATE ONE;", "CREATE TWO;"},
			Undo:   "UNDO;",
			Helps:  []indexplan.Statement{{Digest: "00000000000000aa", Text: "select total"}},
		}},
		Drop: []indexplan.Drop{{Index: index, Bytes: 3 << 20, Evidence: "no scan", Drop: "DROP;", Undo: "AGAIN;"}},
		Gaps: []indexplan.Gap{{Members: []string{"orders-1"}, Reason: "no agent", Remedy: "start it"}},
	}

	var sent v1alpha1.DiagnosticQuerySpec
	site := page.Source{Queries: querytest.Func(func(_ context.Context, _ string, spec v1alpha1.DiagnosticQuerySpec) (any, error) {
		sent = spec
		return &query.IndexPlans{Databases: []query.IndexPlan{{Members: []string{"orders-0", "orders-1"}, Plan: plan}}}, nil
	})}

	text := textAt(t, site, "/databases/shop/orders/indexes")
	assert.Regexp(t,
		`(?s)orders-1: no agent.*\(customer\).*250 ms per second \(50%.*CREATE ONE; -- in database.*CREATE TWO.*UNDO.*select total`, text)
	assert.Regexp(t, `(?s)No scan; size 3Mi.*DROP;.*AGAIN;`, text)
	assert.Equal(t, v1alpha1.DiagnosticQuerySpec{Type: v1alpha1.QueryIndexes, Database: "orders"}, sent)

	visit(t, site, "/databases/shop/orders/indexes?action=refresh")
	assert.True(t, sent.Refresh)
}
