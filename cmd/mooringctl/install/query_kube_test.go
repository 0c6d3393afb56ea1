//go:build kube

package install

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/protobuf/types/known/timestamppb"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/system/sleep"
	"github.com/mooring-dev/mooring/cmd/test/kit/apiserver"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// sessionAgent is the agent of node1, with a pod named db-0 in two namespaces.
type sessionAgent struct {
	agentpb.UnimplementedAgentServer
}

func (sessionAgent) Watch(_ *agentpb.WatchRequest, stream grpc.ServerStreamingServer[agentpb.StatusReply]) error {
	status := &agentpb.StatusReply{ProtocolVersion: agentpb.Version, NodeName: "node1", Instances: []*agentpb.Instance{
		{Id: "default/db-0/pg", Namespace: "default", Pod: "db-0"}, {Id: "shop/db-0/pg", Namespace: "shop", Pod: "db-0"},
	}}
	for stream.Send(status) == nil && sleep.For(stream.Context(), time.Second) {
	}
	return nil
}

func (sessionAgent) Sessions(_ context.Context, r *agentpb.SessionsRequest) (*agentpb.SessionsReply, error) {
	return &agentpb.SessionsReply{Time: timestamppb.Now(), Sessions: []*agentpb.Session{{User: "user of " + r.GetInstance()}}}, nil
}

func (s oldCluster) startSessionAgent(t *testing.T) {
	c, _ := s.connect(t)
	secret, err := getTyped[corev1.Secret](t.Context(), c, defaultNamespace, agentSecret)
	require.NoError(t, err)
	cert, err := tls.X509KeyPair(secret.Data["tls.crt"], secret.Data["tls.key"])
	require.NoError(t, err)
	server := grpc.NewServer(grpc.Creds(credentials.NewServerTLSFromCert(&cert)))
	agentpb.RegisterAgentServer(server, sessionAgent{})
	go server.Serve(s.agentListener)
	t.Cleanup(server.Stop)

	pods, err := c.pods(t.Context(), defaultNamespace, agentName)
	require.NoError(t, err)
	require.Equal(t, "node1", pods[0].Spec.NodeName)
	// The agent's spec is one that the cluster's PodSecurityPolicies admit.
	require.NoError(t, s.client.Create(t.Context(), &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db-0", Annotations: pods[0].Annotations}, Spec: pods[0].Spec,
	}))
	pods[0].Status.PodIP = "127.0.0.1"
	require.NoError(t, s.client.Status().Update(t.Context(), &pods[0]))
	t.Cleanup(func() {
		require.NoError(t, s.client.Delete(context.Background(), &pods[0], client.GracePeriodSeconds(0)))
	})
}

// testQueries logs in with a client certificate, as a user who has only mooring-diagnose in the namespace shop.
func (s oldCluster) testQueries(t *testing.T) {
	s.startSessionAgent(t)
	s.run(t, "kubectl", "create", "rolebinding", "diagnose", "-n", "shop", "--clusterrole=mooring-diagnose", "--user=dana")
	scheme := runtime.NewScheme()
	require.NoError(t, v1alpha1.AddToScheme(scheme))
	pair, err := s.Authority.Issue(apiserver.Subject{Name: "dana"})
	require.NoError(t, err)
	config := rest.AnonymousClientConfig(s.Config)
	config.CertData = pair.Certificate
	config.KeyData = pair.Key
	config.QPS = -1
	dana, err := client.New(config, client.Options{Scheme: scheme})
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()

	var reply *query.Reply
	remote := query.Remote{Kube: dana, ControllerNamespace: "shop"}
	eventually(t, "the controller knows the pod", func() bool {
		start := time.Now()
		reply, err = query.KindSessions.Ask(ctx, remote, "shop", query.Selection{})
		t.Log("query:", time.Since(start), err)
		return err == nil
	})
	require.Len(t, reply.Instances, 1)
	require.Equal(t, "user of shop/db-0/pg", reply.Instances[0].Sessions.Value.GetSessions()[0].GetUser())

	for _, namespace := range []string{"default", defaultNamespace} {
		_, err = query.KindSessions.Ask(ctx, remote, namespace, query.Selection{})
		require.ErrorContains(t, err, `User "dana" cannot create`)
	}
	require.True(t, apierrors.IsForbidden(dana.List(ctx, &v1alpha1.DiagnosticQueryList{}, client.InNamespace("shop"))))
	for _, user := range []string{"tester", "operator"} {
		q := resource(t, "DiagnosticQuery", "q", "type: Top, publicKey: AAAA")
		require.True(t, apierrors.IsForbidden(s.as(t, user).Create(ctx, q)), user)
	}

	spec := query.PeriodRequest{At: new(metav1.Now()), WindowSeconds: 60}
	reply, err = query.KindDiagnose.Ask(ctx, remote, "shop", spec)
	require.NoError(t, err)
	require.Contains(t, reply.Instances[0].Error, "the agent is too old")
	_, err = query.KindDiagnose.Ask(ctx, remote, "", spec)
	require.ErrorContains(t, err, "only in the controller's namespace")
}

// reserveAgentPort returns the controller's flag for the port on which a test can serve an agent.
func (s *APIServer) reserveAgentPort(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	s.agentListener = l
	return fmt.Sprint("--agent-port=", l.Addr().(*net.TCPAddr).Port)
}
