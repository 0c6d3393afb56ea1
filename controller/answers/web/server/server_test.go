package server

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"
	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/answers"
	"github.com/mooring-dev/mooring/controller/answers/diagnosis"
	"github.com/mooring-dev/mooring/controller/answers/overview"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/policy"
)

// site is the page of a world. The token "all" is of somebody who may see every namespace,
// "db" of one who may see that alone, "else" of one who may see another.
type site struct {
	*testing.T
	kube    *kube.Client
	agents  *fakeAgents
	clock   time.Time
	web     *Server
	table   *answers.Table
	url     string
	reviews int
	leader  string
}

// fakeAgents report a fixed status.
type fakeAgents struct {
	inventory.ServerFacts
	mu    sync.Mutex
	nodes map[string]*agentpb.StatusReply
	// histories are by instance, and historyReads counts their requests.
	histories    map[string]*agentpb.HistoryReply
	historyReads int
}

func (a *fakeAgents) Status(node string) (fleet.Status, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return fleet.Status{Reply: proto.Clone(a.nodes[node]).(*agentpb.StatusReply)}, nil
}

func (a *fakeAgents) History(_ context.Context, _ string, r *agentpb.HistoryRequest) (*agentpb.HistoryReply, error) {
	a.mu.Lock()
	defer a.mu.Unlock()

	a.historyReads++
	if a.histories[r.Instance] == nil {
		return nil, errors.New("no measurements")
	}
	return a.histories[r.Instance], nil
}

func (a *fakeAgents) Count() map[string]int { return map[string]int{"connected": len(a.nodes)} }

func (s *site) after(d time.Duration) { s.clock = s.clock.Add(d) }

func (s *site) experiment(change ...func(*v1alpha1.ChaosExperiment)) *v1alpha1.ChaosExperiment {
	s.Helper()
	e := fixture.Experiment(s.clock)
	for _, c := range change {
		c(e)
	}
	require.NoError(s, s.kube.Create(s.Context(), e))
	return e
}

func newSite(t *testing.T) *site {
	s := &site{
		T: t, kube: fixture.Client(fixture.Policy(), fixture.Pod(0), fixture.Pod(1), fixture.Pod(2)),
		agents: &fakeAgents{nodes: map[string]*agentpb.StatusReply{}}, clock: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC),
	}
	for i, n := range []string{"n0", "n1", "n2"} {
		zone := int32(i % 2)
		rate := 125.0
		cores := 0.5
		require.NoError(t, s.kube.Create(t.Context(), &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{
				Namespace: "mooring-system",
				Name:      "agent-" + n,
				Labels:    map[string]string{"app.kubernetes.io/name": "mooring-agent"},
			},
			Spec: corev1.PodSpec{NodeName: n},
		}))
		pod := fixture.Pod(i)
		in := &agentpb.Instance{
			Id: "db/" + pod.Name + "/server", Pod: pod.Name, Namespace: "db", Container: "server", PodUid: string(pod.UID), Policy: "db/pg",
			Resources: &agentpb.Resources{CpuMillicores: 1000, MemoryLimitBytes: 1 << 30},
		}
		s.agents.nodes[n] = &agentpb.StatusReply{Instances: []*agentpb.Instance{in}}
		in.NumaNode = &zone
		in.Load = &agentpb.Load{StatementsPerSecond: &rate, CpuCores: &cores}
		s.agents.nodes[n].Nodes = []*agentpb.NumaNode{
			{Id: 0, Cpus: "0-3", TotalBytes: 8 << 30, FreeBytes: 2 << 30}, {Id: 1, Cpus: "4-7", TotalBytes: 8 << 30, FreeBytes: 8 << 30},
		}
	}
	now := func() time.Time { return s.clock }
	inv := inventory.New(s.kube, s.agents, inventory.AgentLocation{Namespace: "mooring-system", Selector: labels.Everything()})
	diagnoses := diagnosis.Service{Inventory: inv, Agents: s.agents}
	reader := overview.Reader{Kube: s.kube, Agents: s.agents, Inventory: inv, Liveness: policy.NewLiveness(nil, inv, now)}
	reader.Gateways = &diagnosis.GatewayComparer{Service: diagnoses}

	s.table = answers.NewTable("mooring-system")
	answers.Bind(s.table, query.KindFleet, reader.Fleet)
	answers.Bind(s.table, query.KindNodes, reader.Nodes)
	answers.Bind(s.table, query.KindPeriod, reader.Period)
	answers.Bind(s.table, query.KindDatabase, diagnoses.Database)
	answers.Bind(s.table, query.KindRecords, diagnoses.RecordsPage)

	s.web = &Server{
		reader: reader, answers: s.table,
		namespace: "mooring-system", log: slog.New(slog.DiscardHandler), now: now,
		leader:  func() (string, bool) { return s.leader, s.leader == "" },
		updates: newSlots(maxUpdates), streams: make(chan struct{}, 1), every: 5 * time.Millisecond,
		auth: &authenticator{
			now: func() time.Time { return s.clock }, viewers: map[[32]byte]*viewer{}, sessions: map[string]session{},
			review: func(_ context.Context, token string) (authenticationv1.TokenReviewStatus, error) {
				s.reviews++
				if token == "down" {
					return authenticationv1.TokenReviewStatus{}, errors.New("no answer")
				}
				known := token == "all" || token == "db" || token == "else"
				return authenticationv1.TokenReviewStatus{Authenticated: known, User: authenticationv1.UserInfo{Username: token}}, nil
			},
			may: func(_ context.Context, v *viewer, namespace string) (bool, error) {
				return v.name == "all" || v.name == "db" && namespace == "db" || v.name == "else" && namespace == "else", nil
			},
		},
	}
	s.allowDiagnosis("")
	server := httptest.NewServer(s.web.Handler())
	t.Cleanup(server.Close)
	s.url = server.URL
	return s
}

func (s *site) get(token, path string) (int, string, http.Header) {
	s.Helper()
	r, err := http.NewRequestWithContext(s.Context(), http.MethodGet, s.url+path, nil)
	require.NoError(s, err)
	if token != "" {
		r.AddCookie(&http.Cookie{Name: sessionCookie, Value: s.web.auth.startSession(token, token)})
	}

	reply, err := http.DefaultClient.Do(r)
	require.NoError(s, err)
	defer reply.Body.Close()
	b, err := io.ReadAll(reply.Body)
	require.NoError(s, err)
	return reply.StatusCode, string(b), reply.Header
}

func TestPageUsesTheViewersPermissions(t *testing.T) {
	s := newSite(t)
	s.agents.nodes["n1"].Faults = []*agentpb.Fault{{Uid: "f", Kind: "net-delay", Instance: "db/pg-1/server", Phase: "active"}}
	s.agents.nodes["n2"].Instances[0].Shared = "there are two of them"
	zone := int32(1)
	s.agents.nodes["n1"].Pool = &agentpb.Pool{Places: []*agentpb.PoolPlace{
		{Resource: "cpu", Committed: 3200, Capacity: 4000, Blue: 0.6, Yellow: 0.75, Red: 0.9, Level: "yellow"},
		{Resource: "memory", NumaNode: &zone, Committed: 4 << 30, Capacity: 8 << 30, Blue: 0.7, Yellow: 0.8, Red: 0.88, Level: "free"},
	}}
	s.experiment(func(e *v1alpha1.ChaosExperiment) {
		e.Spec.Scenario = &v1alpha1.Scenario{
			Guidance: v1alpha1.Guidance{Proves: "<script>alert(1)</script>", Expect: "x", Emergency: []string{"call somebody"}},
		}
	})
	for _, c := range []struct {
		token, path string
		status      int
		says, not   []string
	}{
		{"all", "/", 200, []string{"pg-0", "125", "net-delay", "3 of 3", "agents connected", "there are two"}, nil},
		{"db", "/", 200, []string{"pg-0"}, []string{"agents connected"}},
		{"else", "/", 200, []string{">0</b>instances"}, []string{"pg-0"}},
		{"db", "/?namespace=db", 200, []string{"Fleet: db"}, nil},
		{"all", "/?by=host", 200, []string{"n0", "n2", "CPU above the yellow threshold", "1 of 1 with problems"}, nil},
		{"db", "/?by=host", 200, []string{"n0"}, []string{"yellow"}},
		{"db", "/?host=n1", 200, []string{"Fleet: n1", "pg-1"}, []string{"pg-0"}},
		{"db", "/?by=data", 200, []string{"orders", "3 instances"}, nil},
		{"db", "/?by=gateway", 200, []string{"No gateways found"}, []string{"pg-0"}},
		{"db", "/?namespace=else", 404, []string{"does not exist, or you do not have permission", `value="else"`}, nil},
		{"all", "/nodes", 200, []string{"n0", "n2", "NUMA node 1, CPUs 4-7", "6Gi of 8Gi"}, nil},
		{"all", "/nodes?node=n1", 200, []string{"n1", "CPU committed: 80 %", "memory committed: 50 %"}, []string{"n2"}},
		{"all", "/nodes?node=n9", 404, nil, nil},
		{"db", "/nodes", 404, nil, []string{"n0"}},
		{"db", "/experiments", 200, []string{"lag", "Pending"}, nil},
		{"else", "/experiments", 200, []string{"No experiments found"}, []string{"lag"}},
		{
			"db", "/experiments/db/lag", 200, []string{"chaos abort lag -n db", "call somebody", "&lt;script&gt;alert"},
			[]string{"<script>alert"},
		},
		{"else", "/experiments/db/lag", 404, nil, []string{"call somebody"}},
		{"db", "/experiments/db/none", 404, nil, nil},
		{"db", "/instances/db/pg-1", 200, []string{"postgresql in namespace db", "No measurements are available"}, nil},
		{"else", "/instances/db/pg-1", 404, nil, nil},
		{"all", "/elsewhere", 404, nil, nil},
		{"all", "/style.css", 200, []string{"--ink"}, nil},
	} {
		status, body, header := s.get(c.token, c.path)
		require.Equal(t, c.status, status, "%s %s: %s", c.token, c.path, body)
		for _, text := range c.says {
			require.Contains(t, body, text, "%s %s", c.token, c.path)
		}
		for _, text := range c.not {
			require.NotContains(t, body, text, "%s %s", c.token, c.path)
		}
		require.Contains(t, header.Get("Content-Security-Policy"), "default-src 'none'")
	}

	require.Equal(t, 3, s.reviews, "reviews are cached")
	s.after(reviewTTL)
	s.get("all", "/")
	require.Equal(t, 4, s.reviews)
}

func TestAPodCanSayThatItIsAGateway(t *testing.T) {
	s := newSite(t)
	_, body, _ := s.get("db", "/?by=gateway")
	require.NotContains(t, body, "pg-1")
	pod := fixture.Pod(1)
	pod.Labels["app.kubernetes.io/component"] = "coordinator"
	require.NoError(t, s.kube.Update(t.Context(), pod))
	_, body, _ = s.get("db", "/?by=gateway")
	require.Contains(t, body, "pg-1")
	_, body, _ = s.get("db", "/?by=data")
	require.NotContains(t, body, "pg-1")
}

func TestPageRequiresALogin(t *testing.T) {
	s := newSite(t)
	for token, says := range map[string]string{"": "Log in with a Kubernetes token", "stolen": "token is invalid", "down": "no answer"} {
		for _, path := range []string{"/", "/nodes", "/experiments/db/lag"} {
			status, body, _ := s.get(token, path)
			require.Equal(t, http.StatusUnauthorized, status)
			require.Contains(t, body, says)
			require.NotContains(t, body, "pg-0")
		}

		want := http.StatusUnauthorized
		if token == "down" {
			want = http.StatusServiceUnavailable // the browser comes again
		}

		status, _, _ := s.get(token, "/live?of=/")
		require.Equal(t, want, status)
	}

	client := &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	for token, status := range map[string]int{
		"db":                                http.StatusSeeOther,
		"stolen":                            http.StatusUnauthorized,
		"":                                  http.StatusUnauthorized,
		strings.Repeat("x", 2*maxFormBytes): http.StatusUnauthorized,
	} {
		reply, err := client.PostForm(s.url+"/login", url.Values{"token": {token}})
		require.NoError(t, err)
		reply.Body.Close()
		require.Equal(t, status, reply.StatusCode)
		if status == http.StatusSeeOther {
			c := reply.Cookies()[1]
			require.True(t, c.HttpOnly)
			require.Equal(t, http.SameSiteStrictMode, c.SameSite)
			require.NotContains(t, c.Value, token, "every port of the host is sent it")
			require.Equal(t, "db", s.web.auth.sessions[c.Value].token)
		} else {
			require.Empty(t, reply.Cookies())
		}
	}
}

func TestThePageKeepsItselfUpToDate(t *testing.T) {
	s := newSite(t)
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.url+"/live?of="+url.QueryEscape("/?namespace=db"), nil)
	require.NoError(t, err)
	r.Header.Set("Authorization", "Bearer db")
	reply, err := http.DefaultClient.Do(r)
	require.NoError(t, err)
	defer reply.Body.Close()
	require.Equal(t, "text/event-stream", reply.Header.Get("Content-Type"))
	events := bufio.NewReader(reply.Body)
	next := func() string { // past the times in between
		t.Helper()
		for {
			line, err := events.ReadString('\n')
			require.NoError(t, err)
			if strings.HasPrefix(line, "data: <") {
				return line
			}
		}
	}
	require.NotContains(t, next(), "freeze")
	status, _, _ := s.get("db", "/live?of=/")
	require.Equal(t, http.StatusServiceUnavailable, status, "there is room for one")
	s.agents.mu.Lock()
	s.agents.nodes["n1"].Faults = []*agentpb.Fault{{Uid: "f", Kind: "freeze", Instance: "db/pg-1/server", Phase: "active"}}
	s.agents.mu.Unlock()
	require.Contains(t, next(), "freeze")
}

func TestASessionEnds(t *testing.T) {
	s := newSite(t)
	id := s.web.auth.startSession("db", "browser")
	ask := func(path, method string) int {
		r, err := http.NewRequestWithContext(t.Context(), method, s.url+path, nil)
		require.NoError(t, err)
		r.AddCookie(&http.Cookie{Name: sessionCookie, Value: id})
		reply, err := http.DefaultClient.Do(r)
		require.NoError(t, err)
		reply.Body.Close()
		return reply.StatusCode
	}
	require.Equal(t, http.StatusOK, ask("/", http.MethodGet))
	s.after(sessionFor)
	require.Equal(t, http.StatusUnauthorized, ask("/", http.MethodGet))
	id = s.web.auth.startSession("db", "browser")
	require.Equal(t, http.StatusUnauthorized, ask("/logout", http.MethodPost), "it leads to the form")
	require.NotContains(t, s.web.auth.sessions, id)
}

func TestOnlyTheLeaderKnowsTheFleet(t *testing.T) {
	s := newSite(t)
	s.leader = "mooring-controller-b"
	status, body, _ := s.get("all", "/")
	require.Equal(t, http.StatusServiceUnavailable, status)
	require.Contains(t, body, "pod/mooring-controller-b 9753")
	require.NotContains(t, body, "pg-0")
}

func TestAFailedRollbackIsTheVerdict(t *testing.T) {
	s := newSite(t)
	began := metav1.NewMicroTime(s.clock)
	s.experiment(func(e *v1alpha1.ChaosExperiment) {
		e.Status = v1alpha1.ChaosExperimentStatus{
			Phase: v1alpha1.ExperimentFailed, StartedAt: &began, Deadline: &began,
			Targets:    []v1alpha1.ChaosTargetStatus{{Pod: "pg-1", StartedAt: &began, EndedAt: &began, State: v1alpha1.ChaosEnded}},
			Conditions: []metav1.Condition{{Type: v1alpha1.RecoveryVerified, Status: metav1.ConditionFalse, Message: "a qdisc was left"}},
		}
	})

	_, body, _ := s.get("db", "/experiments/db/lag")
	require.Regexp(t, `Verdict: Failed.*A qdisc was left.*Rollback verified.*<td>no</td>.*says bad">RecoveryVerified`, body)
	require.NotContains(t, body, "chaos abort", "it is over")
}

func TestCompatPages(t *testing.T) {
	// "GET /" routes the pages itself.
	s := newSite(t)
	require.NoError(t, s.kube.Create(t.Context(), &v1alpha1.ChaosExperiment{ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "x"}}))
	for _, path := range []string{"/", "/nodes", "/experiments", "/reports", "/experiments/db/x", "/instances/db/pg-0"} {
		status, _, _ := s.get("all", path)
		require.Equal(t, http.StatusOK, status, path)
	}
}

func TestARecoveredFaultWithoutHitsIsNotShownAsASuccess(t *testing.T) {
	s := newSite(t)
	began := metav1.NewMicroTime(s.clock)
	s.experiment(func(e *v1alpha1.ChaosExperiment) {
		e.Status = v1alpha1.ChaosExperimentStatus{
			Phase: v1alpha1.ExperimentRecovered, StartedAt: &began,
			Conditions: []metav1.Condition{
				{Type: v1alpha1.EffectObserved, Status: metav1.ConditionFalse, Message: "the fault had no hits"},
			},
		}
	})

	_, body, _ := s.get("db", "/experiments")
	require.Regexp(t, `badge unknown">Awaiting the report.*The fault had no hits`, body)
}

func TestANodeOfTwoPoolsHasAWarning(t *testing.T) {
	s := newSite(t)
	node := &corev1.Node{}
	node.Name = "n1"
	node.Labels = map[string]string{"tier": "core"}
	require.NoError(t, s.kube.Create(t.Context(), node))

	for _, name := range []string{"core", "fast"} {
		pool := &v1alpha1.NodePool{}
		pool.Name = name
		pool.Spec.NodeSelector.MatchLabels = node.Labels
		require.NoError(t, s.kube.Create(t.Context(), pool))
	}

	_, body, _ := s.get("all", "/nodes/n1")
	require.Regexp(t, "several NodePools select the node: core.*fast", body)
	require.NotContains(t, body, "no NodePool")
}

func TestNodesHaveTheirPoolAndThePodsThatAreDown(t *testing.T) {
	s := newSite(t)
	s.agents.nodes["n0"].Pool = &agentpb.Pool{NodePool: "core"}
	s.agents.nodes["n0"].Nodes = s.agents.nodes["n0"].Nodes[:1]
	s.agents.nodes["n0"].Instances[0].NumaNode = nil
	s.agents.nodes["n1"].Instances[0].NumaNode = nil
	s.agents.nodes["n2"].Instances = nil

	for node, want := range map[string]string{
		"n0": "NodePool core.*NUMA node 0.*db/pg-0",
		"n1": "no NodePool.*On several NUMA nodes.*db/pg-1",
		"n2": `Not running.*db/pg-2.*badge (warning|critical)`,
	} {
		_, body, _ := s.get("all", "/nodes/"+node)
		require.Regexp(t, want, body)
		require.Equal(t, node == "n1", strings.Contains(body, "On several"), node)
	}

	_, body, _ := s.get("all", "/nodes")
	require.Regexp(t, "nodes/n2.*nodes/n0.*nodes/n1", body, "the node with a problem comes first")
	status, _, _ := s.get("db", "/nodes/n0")
	require.Equal(t, http.StatusNotFound, status)
}
