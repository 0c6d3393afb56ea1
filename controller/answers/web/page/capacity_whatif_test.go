package page

import (
	"context"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/query/querytest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// renderWhatIf returns a page and its query, which is answered with YAML.
func renderWhatIf[Reply any](t *testing.T, address, answer string) (html string, asked v1alpha1.DiagnosticQuerySpec) {
	source := Source{Queries: querytest.Func(func(_ context.Context, namespace string, spec v1alpha1.DiagnosticQuerySpec) (any, error) {
		require.Equal(t, "shop", namespace)
		asked = spec
		reply := new(Reply)

		return reply, yaml.Unmarshal([]byte(answer), reply)
	})}

	u, err := url.Parse(address)
	require.NoError(t, err)

	m, err := source.Page(t.Context(), u, capacityTime)
	require.NoError(t, err)

	var out strings.Builder
	require.NoError(t, m.Render(&out))

	return out.String(), asked
}

func TestFitPageKeepsAWrongSizeInItsForm(t *testing.T) {
	const answer = "{inPlace: {node: n1, verdict: does-not-fit, reason: <b>full}, nodes: [{node: n2, verdict: fits}]}"
	html, asked := renderWhatIf[query.Fit](t, "/capacity/fit?namespace=shop&pod=pod/orders-0&memory=64+Gi", answer)
	require.Equal(t, "64Gi", asked.Fit.Memory.String())
	require.Contains(t, html, "orders-0 cannot grow in place. It can move to 1 other node.")
	require.Contains(t, html, "&lt;b&gt;full")

	html, asked = renderWhatIf[query.Fit](t, "/capacity/fit?namespace=shop&pod=orders-0&memory=64", answer)
	require.Empty(t, asked.Type)
	require.Contains(t, html, `value="64"`)
	require.Contains(t, html, "from 1Mi to 1Pi")
}

func TestLossPageLeadsFromEachLossToItsShards(t *testing.T) {
	const loss = "{without: zone=a, verdict: outage, shards: [{namespace: shop, policy: orders, shard: s1, writes: stop, reason: no quorum}]}"
	html, asked := renderWhatIf[query.Losses](t, "/capacity/loss?namespace=shop", "{databases: 1, checked: 3, losses: ["+loss+"]}")
	require.Equal(t, query.Each, asked.Without)
	require.Contains(t, html, "survive 2 of 3 losses (1 outage). Scope: namespace shop.")
	require.Contains(t, html, "shard orders/s1: no quorum")
	require.Contains(t, html, "capacity/loss?namespace=shop&amp;without=zone%3Da")

	html, asked = renderWhatIf[query.Losses](t, "/capacity/loss?namespace=shop&without=zone%3Da",
		"{databases: 1, checked: 1, losses: ["+loss+"]}")
	require.Equal(t, "zone=a", asked.Without)
	require.Contains(t, html, "shop/orders/s1")
	require.Contains(t, html, "Without zone=a: outage.")

	html, _ = renderWhatIf[query.Losses](t, "/capacity/loss?namespace=shop&without=n1",
		"{databases: 1, checked: 1, losses: [{without: n1, verdict: unknown, notChecked: [a login]}]}")
	require.Contains(t, html, "Without n1: unknown. Scope: namespace shop. Not checked: a login.")
}
