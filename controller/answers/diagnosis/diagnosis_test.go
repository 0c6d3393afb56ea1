package diagnosis

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

type spec = question

// agents has db/pg-0, a pooler in front of it, and payroll/pg-0. The server of db/pg-1 has exited, and node n2 is down.
type agents struct {
	inventory.ServerFacts
}

func (agents) Status(string) (fleet.Status, error) {
	return fleet.Status{Reply: &agentpb.StatusReply{Instances: []*agentpb.Instance{
		{Id: "payroll/pg-0/server", Namespace: "payroll", Pod: "pg-0"},
		{Id: "db/pg-0/server", Namespace: "db", Pod: "pg-0", Engine: "postgresql"},
		{Id: "db/pooler/server", Namespace: "db", Pod: "pooler", Engine: "pgbouncer"},
	}}}, nil
}

func (agents) PodCounters(context.Context, string, *agentpb.PodCountersRequest) (*agentpb.PodCountersReply, error) {
	return &agentpb.PodCountersReply{}, nil
}

func (agents) ReadTimeline(context.Context, string, *agentpb.TimelineRequest) (*agentpb.Timeline, error) {
	return &agentpb.Timeline{}, nil
}

func (agents) Baseline(context.Context, string, *agentpb.BaselineRequest) (*agentpb.BaselineReply, error) {
	return &agentpb.BaselineReply{}, nil
}

func (agents) ListIncidents(context.Context, string, *agentpb.ListIncidentsRequest) (*agentpb.Incidents, error) {
	return &agentpb.Incidents{}, nil
}

func (agents) Diagnose(_ context.Context, _ string, r *agentpb.DiagnoseRequest) (*agentpb.DiagnoseReply, error) {
	return &agentpb.DiagnoseReply{Explain: &agentpb.ExplainReply{
		Instance: r.Instance, To: r.Until, Findings: []*agentpb.Finding{{Next: "run kubectl mooring top"}},
	}}, nil
}

func (agents) Sessions(_ context.Context, node string, r *agentpb.SessionsRequest) (*agentpb.SessionsReply, error) {
	switch node {
	case "n1":
		return nil, status.Error(codes.InvalidArgument, "unknown instance: this node has payroll/pg-0/server")
	case "n2":
		return nil, &fleet.Error{Node: node, Reason: fleet.Unreachable}
	}

	return &agentpb.SessionsReply{
		Instance: r.Instance, Time: timestamppb.Now(),
		Sessions: []*agentpb.Session{{Client: "10.0.0.1:1"}, {Client: "10.0.0.2:1"}},
		Blocking: &agentpb.Blocking{Chain: []*agentpb.ChainLink{{Session: &agentpb.Session{Client: "10.0.0.1:1"}}}},
		Load:     []*agentpb.SessionLoad{{Dimension: "client", Name: "10.0.0.1"}, {Dimension: "user", Name: "10.0.0.1"}},
	}, nil
}

func (agents) History(_ context.Context, _ string, r *agentpb.HistoryRequest) (*agentpb.HistoryReply, error) {
	h := &agentpb.HistoryReply{Workload: &agentpb.Workload{Length: durationpb.New(time.Minute), Endpoints: []uint64{1}}}
	if r.Instance == "db/pooler/server" {
		h.Engine = "pgbouncer"
		h.Workload.Endpoints = nil
		h.Workload.Backends = []*agentpb.Backend{{Endpoints: []uint64{1}}}
	}
	return h, nil
}

func pod(namespace, name, ip string) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name},
		Spec:       corev1.PodSpec{NodeName: "n0"}, Status: corev1.PodStatus{PodIP: ip},
	}
}

func run(t *testing.T, s spec, more ...client.Object) (*query.Reply, error) {
	c := fixture.Client(append(more, fixture.Policy(), fixture.Pod(0), fixture.Pod(1), fixture.Pod(2),
		pod("db", "pooler", "10.0.0.1"), pod("payroll", "pg-0", ""), pod("payroll", "payroll-app", "10.0.0.2"))...)
	reply, err := Service{inventory.New(c, agents{}, inventory.AgentLocation{}), agents{}}.ask(t.Context(), "db", s)
	text, jsonErr := json.Marshal(reply)
	require.NoError(t, jsonErr)
	require.NotContains(t, string(text), "payroll")
	return reply, err
}

func TestSessionsOfAPolicy(t *testing.T) {
	reply, err := run(t, spec{Type: v1alpha1.QuerySessions, Policy: "pg"})
	require.NoError(t, err)
	require.Len(t, reply.Instances, 3)
	s := reply.Instances[0].Sessions.Value
	require.Equal(t, []string{"pod/pooler", "", "pod/pooler", ""},
		[]string{s.Sessions[0].Workload, s.Sessions[1].Workload, s.Load[0].Workload, s.Load[1].Workload})
	require.Contains(t, reply.Instances[1].Error, "no database server")
	require.Contains(t, reply.Instances[2].Error, "cannot be reached")
}

func TestDiagnoseShowsBlockersAndEachGatewayOnce(t *testing.T) {
	for name, instances := range map[string]int{"": 4, "pg-0": 1} {
		reply, err := run(t, spec{Type: v1alpha1.QueryDiagnose, Pod: name})
		require.NoError(t, err)
		require.Len(t, reply.Instances, instances)
		require.Equal(t, "run kubectl mooring top", reply.Instances[0].Diagnosis.Value.Explain.Findings[0].Next)
		require.Equal(t, "pod/pooler", reply.Instances[0].Sessions.Value.Blocking.Chain[0].Session.Workload)
		require.Len(t, reply.Layers, 1)
		require.Equal(t, []string{"pg-0"}, reply.Layers[0].Value.Gateways[0].Backends)
	}
}

func TestAPastDiagnosisHasNoCurrentBlockers(t *testing.T) {
	reply, err := run(t, spec{Type: v1alpha1.QueryDiagnose, Pod: "pg-0", At: new(metav1.Unix(1e9, 0))})
	require.NoError(t, err)
	require.EqualValues(t, 1e9, reply.Instances[0].Diagnosis.Value.Explain.To.Seconds)
	require.Nil(t, reply.Instances[0].Sessions.Value)
}

func TestAPodWithoutAPolicyOnANodeThatIsDown(t *testing.T) {
	p := pod("db", "undeclared", "")
	p.Spec.NodeName = "n2"
	reply, err := run(t, spec{Type: v1alpha1.QuerySessions, Pod: p.Name}, p)
	require.NoError(t, err)
	require.Contains(t, reply.Instances[0].Error, "cannot be reached")
}

func TestEmptyAndOversizedSelections(t *testing.T) {
	for _, s := range []spec{{Pod: "missing"}, {Policy: "missing"}, {Pod: "pooler", Policy: "pg"}} {
		_, err := run(t, s)
		require.ErrorContains(t, err, "no database instance is known in")
	}
	var many []client.Object
	for i := range maxServers {
		many = append(many, fixture.Pod(3+i))
	}
	_, err := run(t, spec{Type: v1alpha1.QueryTop}, many...)
	require.ErrorContains(t, err, "select a smaller policy or a pod")
}

func TestWorkloads(t *testing.T) {
	now := time.Now()
	var pods []corev1.Pod
	for i := range 8 {
		pods = append(pods, *pod("db", fmt.Sprint("p", i), fmt.Sprint("10.0.0.", i)))
	}

	pods[0].OwnerReferences = []metav1.OwnerReference{{Kind: "ReplicaSet", Name: "web-5d8f", Controller: new(true)}}
	pods[0].Labels = map[string]string{"pod-template-hash": "5d8f"}
	pods[1].OwnerReferences = []metav1.OwnerReference{{Kind: "Job", Name: "report", Controller: new(true)}}
	pods[2].Status.PodIPs = []corev1.PodIP{{IP: "10.0.0.2"}, {IP: "fd00::2"}}
	pods[3].Spec.HostNetwork = true
	pods[4].Status.Phase = corev1.PodSucceeded
	pods[5].CreationTimestamp = metav1.NewTime(now.Add(time.Second))
	pods[7].Status.PodIP = "10.0.0.6"
	for address, want := range map[string]string{
		"10.0.0.0:4000": "deployment/web", "[::ffff:10.0.0.1]:1": "job/report", "fd00::2": "pod/p2", "10.0.0.2": "pod/p2",
		"10.0.0.3": "", "10.0.0.4": "", "10.0.0.5": "", "10.0.0.6": "", "local": "", "": "",
	} {
		require.Equal(t, want, indexClients(pods).workload(address, now), address)
	}
}
