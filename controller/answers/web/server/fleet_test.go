package server

import (
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
)

func TestACrashedServerWithoutAPolicyStaysListed(t *testing.T) {
	s := newSite(t)
	pod := fixture.Pod(0)
	pod.Name = "plain-0"
	pod.Labels = nil
	pod.Status.Conditions = nil
	require.NoError(t, s.kube.Create(t.Context(), pod))
	s.agents.nodes["n0"].FormerInstances = []*agentpb.FormerInstance{{Namespace: "db", Pod: pod.Name}}
	_, body, _ := s.get("db", "/")
	require.Regexp(t, "plain-0.*Critical.*not ready.*pg-0", body)
}

func TestEachServerOfAPodHasItsOwnLink(t *testing.T) {
	s := newSite(t)
	s.allowDiagnosis("db")
	node := s.agents.nodes["n0"]
	node.Instances = append(node.Instances, &agentpb.Instance{Namespace: "db", Pod: "pg-0", Container: "pool", Engine: "pgbouncer"})
	const link = "instances/db/pg-0?server=pg-0%2Fpool"
	_, body, _ := s.get("db", "/")
	require.Contains(t, body, link)
	_, body, _ = s.get("db", "/"+link)
	require.Contains(t, body, "pgbouncer in namespace db")
}

// addPooler puts a gateway without a policy in front of pg-0, whose statements take 2 ms.
func (s *site) addPooler(mean time.Duration) {
	server := fixture.Pod(0)
	server.Labels["cnpg.io/cluster"] = "orders"
	require.NoError(s, s.kube.Update(s.Context(), server))

	pod := fixture.Pod(0)
	pod.Name = "pooler"
	pod.Labels = map[string]string{"cnpg.io/podRole": "pooler", "cnpg.io/cluster": "orders"}
	require.NoError(s, s.kube.Create(s.Context(), pod))

	node := s.agents.nodes["n0"]
	node.Instances = append(node.Instances, &agentpb.Instance{Id: "db/pooler/server", Namespace: "db", Pod: pod.Name, Engine: "pgbouncer"})
	s.agents.histories = map[string]*agentpb.HistoryReply{}

	const callsPerSecond = 100
	measure := func(in *agentpb.Instance, mean time.Duration) *agentpb.Workload {
		in.Recent = &agentpb.Recent{Trend: []float32{-1, float32(callsPerSecond * mean.Seconds())}}
		w := &agentpb.Workload{
			Length: durationpb.New(time.Minute),
			Total:  &agentpb.CountedCalls{Calls: 60 * callsPerSecond, Busy: durationpb.New(60 * callsPerSecond * mean)},
		}
		s.agents.histories[in.Id] = &agentpb.HistoryReply{Engine: in.Engine, Workload: w}
		return w
	}
	measure(node.Instances[0], 2*time.Millisecond).Endpoints = []uint64{1}
	measure(node.Instances[1], mean).Backends = []*agentpb.Backend{{Endpoints: []uint64{1}}}
}

func TestASlowGatewayIsOnItsDatabasesCard(t *testing.T) {
	s := newSite(t)
	s.allowDiagnosis("db")
	s.addPooler(200 * time.Millisecond)

	_, fleet, _ := s.get("db", "/")
	card := regexp.MustCompile(`<div class="member">.*?</div>`).FindString(fleet)
	require.Regexp(t, `badge warning.*4 instances.*pooler`, card)

	reads := s.agents.historyReads
	s.get("db", "/")
	require.Equal(t, reads, s.agents.historyReads, "requests share a comparison")

	title := regexp.MustCompile(`<small>([^<]*)</small></div>$`).FindStringSubmatch(card)[1]
	_, database, _ := s.get("db", "/databases/db/pg")
	require.Contains(t, database, title, "the page that the card opens has the same finding")
}

func TestAFastGatewayCostsTheFleetNoHistory(t *testing.T) {
	s := newSite(t)
	s.addPooler(2500 * time.Microsecond)

	_, fleet, _ := s.get("db", "/")
	require.Contains(t, fleet, ">0</b>with problems")
	require.Zero(t, s.agents.historyReads)
}
