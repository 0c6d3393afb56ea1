package overview

import (
	"context"
	"crypto/ecdh"
	"fmt"
	"math/rand/v2"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/controller/answers/web/page"
	"github.com/mooring-dev/mooring/controller/api/query"
)

func TestALargeFleetFitsIntoOneReplyAndShowsTheBusiest(t *testing.T) {
	all := make([]query.InstanceState, 5000)
	for i := range all {
		in := &agentpb.Instance{
			Recent: &agentpb.Recent{}, Resources: &agentpb.Resources{MemoryInUseBytes: rand.Int64N(1 << 36)},
			Load: &agentpb.Load{
				StatementsPerSecond: new(1e4 * rand.Float64()), ErrorsPerSecond: new(rand.Float64()),
				CpuCores: new(rand.Float64()), P99: durationpb.New(rand.N(time.Second)),
			},
		}
		for range 20 {
			in.Recent.Trend = append(in.Recent.Trend, 9*rand.Float32())
		}
		all[i] = query.InstanceState{Pod: fmt.Sprint("db-", i), Node: fmt.Sprint("node-", rand.N(1000)), Figures: measure.Figures{}}
		addStatus(&all[i], in, nil)
	}
	key, err := ecdh.P256().GenerateKey(nil)
	require.NoError(t, err)
	_, err = query.Seal(key.PublicKey().Bytes(), all)
	require.NoError(t, err)

	all[4999].Trend = []float32{50}
	source := page.Source{Fleet: func(_ context.Context, f *page.Fleet) error { f.Instances = all; return nil }}
	m, err := source.Page(t.Context(), &url.URL{Path: "/"}, time.Now())
	require.NoError(t, err)
	var html strings.Builder
	require.NoError(t, m.Render(&html))
	require.True(t, strings.Contains(html.String(), "db-4999"))
}

func TestWebPagesShowUnreadErrorsAsUnknown(t *testing.T) {
	current := &agentpb.Traffic{Unread: &agentpb.Unread{}}
	for name, c := range map[string]struct {
		errors  *float64
		traffic *agentpb.Traffic
		unknown bool
	}{
		"read":   {new(0.0), current, false},
		"unread": {nil, current, true},
	} {
		f := measure.Figures{}
		addMeasurements(f, &agentpb.Instance{
			Load: &agentpb.Load{StatementsPerSecond: new(100.0), ErrorsPerSecond: c.errors}, Traffic: c.traffic,
		})
		require.Equal(t, c.unknown, measure.Errors.Text(f) == "unknown", name)
	}
}
