package answers

import (
	"context"
	"log/slog"
	"os"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

func TestEveryQueryHasAHandler(t *testing.T) {
	s := New(Dependencies{Kube: &kube.Client{}, Registry: prometheus.NewRegistry(), Log: slog.New(slog.DiscardHandler)})

	source, err := os.ReadFile("../api/v1alpha1/diagnosticquery.go")
	require.NoError(t, err)

	for name := range strings.SplitSeq(string(regexp.MustCompile(`Enum=(.*)`).FindSubmatch(source)[1]), ";") {
		assert.Contains(t, s.rows, v1alpha1.QueryType(name))
	}
}

func answerNothing[Request, Reply any](t *Table, kind query.Kind[Request, Reply]) func(context.Context, string) error {
	Bind(t, kind, func(context.Context, string, Request) (reply Reply, _ error) { return reply, nil })

	return func(ctx context.Context, namespace string) error {
		_, err := kind.Ask(ctx, t, namespace, *new(Request))
		return err
	}
}

func TestAQueryIsAnsweredOnlyInItsScope(t *testing.T) {
	table := NewTable("system")
	top := answerNothing(table, query.KindTop)
	capacity := answerNothing(table, query.KindCapacity)
	nodes := answerNothing(table, query.KindNodes)
	metrics := answerNothing(table, query.KindMetrics)

	require.NoError(t, top(t.Context(), "shop"))
	require.ErrorContains(t, top(t.Context(), ""), "does not accept spec.allNamespaces")
	require.NoError(t, capacity(t.Context(), "shop"))
	require.NoError(t, capacity(t.Context(), ""))
	require.NoError(t, nodes(t.Context(), ""))
	require.ErrorContains(t, nodes(t.Context(), "system"), "requires spec.allNamespaces")
	require.NoError(t, metrics(t.Context(), "system"))
	require.ErrorContains(t, metrics(t.Context(), "shop"), "only in the controller's namespace")
	require.ErrorContains(t, metrics(t.Context(), ""), "only in the controller's namespace")
}

func TestFewQueriesAboutTheFleetRunAtATimeAndEndWithTheirClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var running atomic.Int32

		table := NewTable("system")
		nodes := answerNothing(table, query.KindNodes)

		Bind(table, query.KindLoss, func(ctx context.Context, namespace string, _ query.LossRequest) (*query.Losses, error) {
			if namespace == "" {
				running.Add(1)
				<-ctx.Done()
			}

			return &query.Losses{}, ctx.Err()
		})

		var users sync.WaitGroup

		ctx, leave := context.WithCancel(t.Context())
		for range 10 {
			users.Go(func() {
				_, err := query.KindLoss.Ask(ctx, table, "", query.LossRequest{})
				assert.ErrorIs(t, err, context.Canceled)
			})
		}

		synctest.Wait()
		require.EqualValues(t, maxFleetCalls, running.Load())

		_, err := query.KindLoss.Ask(t.Context(), table, "shop", query.LossRequest{})
		require.NoError(t, err, "a namespace does not wait for the fleet")
		require.NoError(t, nodes(t.Context(), ""), "nor does another kind")

		leave()
		users.Wait()
	})
}
