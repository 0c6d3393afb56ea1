package server

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
)

func (*fakeAgents) PodCounters(context.Context, string, *agentpb.PodCountersRequest) (*agentpb.PodCountersReply, error) {
	return &agentpb.PodCountersReply{}, nil
}

func (*fakeAgents) ReadTimeline(context.Context, string, *agentpb.TimelineRequest) (*agentpb.Timeline, error) {
	return &agentpb.Timeline{}, nil
}

func (*fakeAgents) ListIncidents(context.Context, string, *agentpb.ListIncidentsRequest) (*agentpb.Incidents, error) {
	return &agentpb.Incidents{}, nil
}

// Diagnose reports a lock wait in which no statement has finished.
func (*fakeAgents) Diagnose(_ context.Context, _ string, r *agentpb.DiagnoseRequest) (*agentpb.DiagnoseReply, error) {
	start := timestamppb.New(time.Date(2026, 3, 1, 11, 55, 0, 0, time.UTC))
	return &agentpb.DiagnoseReply{
		Explain: &agentpb.ExplainReply{Instance: r.Instance, Findings: []*agentpb.Finding{
			{Severity: "critical", Title: "statements are blocking each other", Since: start, Next: "end the blocker"},
		}},
		Steps: []*agentpb.HistoryStep{{
			Start: start, Length: durationpb.New(5 * time.Minute), Statements: true, TimeSplit: &agentpb.TimeSplit{},
			Load: &agentpb.TimeSplit{Asleep: durationpb.New(15 * time.Minute), Cpu: durationpb.New(3 * time.Minute)},
		}},
		Digests: []*agentpb.DigestLoad{{Id: "00c0ffee00c0ffee", Load: 3, Text: "update balances set " + strings.Repeat("a = ?, ", 30)}},
	}, nil
}

func (*fakeAgents) Sessions(context.Context, string, *agentpb.SessionsRequest) (*agentpb.SessionsReply, error) {
	return &agentpb.SessionsReply{Blocking: &agentpb.Blocking{Waiting: 1, Chain: []*agentpb.ChainLink{
		{EndCommand: "SELECT pg_terminate_backend(41);", Session: &agentpb.Session{
			Id: 41, State: "idle in transaction", User: "alice", Application: "<img src=x>\r\u202e", Client: "10.0.0.1:4000",
		}},
		{Depth: 1, Session: &agentpb.Session{Id: 42, State: "running", Age: durationpb.New(55 * time.Second)}},
	}}}, nil
}

func (s *site) allowDiagnosis(user string) {
	s.web.auth.mayDiagnose = func(_ context.Context, v *viewer, namespace string) (bool, error) {
		return v.name == user && namespace == "db", nil
	}
}

func TestStatementsAndBlockersNeedTheDiagnoseRole(t *testing.T) {
	s := newSite(t)
	s.allowDiagnosis("db")
	_, allowed, _ := s.get("db", "/instances/db/pg-0")
	code, viewer, _ := s.get("all", "/instances/db/pg-0")
	require.Equal(t, http.StatusOK, code)
	require.Contains(t, viewer, "mooring-diagnose")
	for _, text := range []string{"alice", "10.0.0.1", "update balances", "pg_terminate_backend(41)", "&lt;img src=x&gt;??"} {
		require.Contains(t, allowed, text)
		require.NotContains(t, viewer, text)
	}
}

func TestADatabaseNeedsTheDiagnoseRole(t *testing.T) {
	s := newSite(t)
	s.allowDiagnosis("db")
	for user, want := range map[string]int{"db": http.StatusOK, "all": http.StatusForbidden, "else": http.StatusNotFound} {
		code, body, _ := s.get(user, "/databases/db/pg")
		require.Equal(t, want, code, user)
		require.Equal(t, want == http.StatusOK, strings.Contains(body, "update balances"), user)
	}
}

func TestAGatewayNeedsNoPolicy(t *testing.T) {
	s := newSite(t)
	pod := fixture.Pod(0)
	pod.Name = "pooler-0"
	pod.Labels = nil
	require.NoError(t, s.kube.Create(t.Context(), pod))
	node := s.agents.nodes["n0"]
	node.Instances = append(node.Instances, &agentpb.Instance{Namespace: "db", Pod: pod.Name, Engine: "pgbouncer"})
	for _, path := range []string{"/?by=gateway", "/instances/db/pooler-0"} {
		_, body, _ := s.get("db", path)
		require.Contains(t, body, "pooler-0")
		_, body, _ = s.get("else", path)
		require.NotContains(t, body, "pooler-0")
	}
}

func TestFindingsAreProblemsOfTheFleet(t *testing.T) {
	s := newSite(t)
	s.agents.nodes["n2"].Instances[0].Diagnosis = &agentpb.Diagnosis{Findings: []*agentpb.Finding{
		{Severity: "critical", Title: "6 statements blocked"},
	}}
	_, body, _ := s.get("db", "/")
	require.Regexp(t, ">1</b>with problems.*pg-2.*Critical.*6 statements blocked.*pg-0", body)
}

func (*fakeAgents) QueryPlan(context.Context, string, *agentpb.QueryPlanRequest) (*agentpb.QueryPlanReply, error) {
	return &agentpb.QueryPlanReply{Unavailable: "plans are not enabled"}, nil
}

func (*fakeAgents) SearchRecords(context.Context, string, *agentpb.SearchRecordsRequest) (*agentpb.SearchRecordsReply, error) {
	return &agentpb.SearchRecordsReply{Matched: 1, Records: []*agentpb.Record{{User: "alice"}}}, nil
}

func TestRecordsNeedTheDiagnoseRole(t *testing.T) {
	s := newSite(t)
	s.allowDiagnosis("db")
	for user, want := range map[string]int{"db": http.StatusOK, "all": http.StatusForbidden, "else": http.StatusNotFound} {
		for _, export := range []string{"", "&export=csv", "&export=json"} {
			code, body, _ := s.get(user, "/records?namespace=db"+export)
			require.Equal(t, want, code, user)
			require.Equal(t, want == http.StatusOK, strings.Contains(body, "alice"), user)
		}
	}
}
