package screen

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

func TestEndedConnectionsAreShownByClient(t *testing.T) {
	ended := &agentpb.EndedConnections{Period: durationpb.New(time.Minute), Clients: []*agentpb.ClientOutcome{
		{
			Client:   "10.0.0.7",
			Workload: "deployment/shop",
			Stage:    "statements",
			EndedBy:  "server",
			Result:   "idle_closed",
			Code:     "4031",
			Count:    9,
		},
		{Client: "10.0.0.1", Stage: "accepted", EndedBy: "client", Result: "unused", Count: 200},
	}}
	const failed = ` +9 +closed while idle +statements +server +4031 +10\.0\.0\.7 \(deployment/shop\)`
	const unused = ` +200 +unused +accepted +client +- +10\.0\.0\.1`
	require.Regexp(t, `ended within .*\n.*\n`+failed+`\n`+unused+`\n`, Sessions(&agentpb.SessionsReply{Ended: ended}))

	samples := Samples(&agentpb.CountersReply{Instances: []*agentpb.Counters{{Id: "a", Name: "orders", Ended: ended}}})
	frame := Build(samples, samples, 1, "load")
	require.Regexp(t, `failed within .*\n.*\n`+failed+` +orders\n(?s:.*)normally within .*\n.*\n`+unused+` +orders$`,
		strings.Join(frame.Lines(unlimitedWidth), "\n"))
	require.NotContains(t, Sessions(&agentpb.SessionsReply{}), "Connections")
}
