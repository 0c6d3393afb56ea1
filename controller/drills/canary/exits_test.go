package canary

import (
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

func TestCanaryStopsWhenItsLoginEndsTheServer(t *testing.T) {
	server, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	go func() {
		if conn, err := server.Accept(); err == nil {
			server.Close()
			conn.Close()
		}
	}()
	port := server.Addr().(*net.TCPAddr).Port
	require.Contains(t, newDrill(t, "tidb", 1, port, port).failure(), "exited right after the canary's login")
}

func TestWhichRestartsStopTheCanary(t *testing.T) {
	const never = 10
	for name, c := range map[string]struct {
		stage    stage
		loginAge time.Duration
		restarts int32
	}{
		"before the fault":     {beforeFault, 0, 1},
		"caused by the fault":  {duringFault, 0, never},
		"a loop after it":      {afterFault, 0, maxLaterExits},
		"long after the login": {afterFault, time.Hour, never},
	} {
		r, pod := routeToOnePod(t)
		var reason error
		g := newExitGuard(r, func() stage { return c.stage }, func(err error) { reason = err })
		status := &pod.Status.ContainerStatuses[0]
		for g.check() == nil && status.RestartCount < never {
			g.logins[pod.Status.PodIP] = time.Now().Add(-c.loginAge)
			status.RestartCount++
		}
		require.Equal(t, c.restarts, status.RestartCount, name)
		require.Equal(t, c.restarts != never, reason != nil, name)
	}
}

func TestAPortThatWasNeverOpenIsNoExit(t *testing.T) {
	server, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer server.Close()
	r := &route{members: func() []inventory.Member { return nil }}
	g := newExitGuard(r, func() stage { return beforeFault }, func(error) {})
	conn, err := g.watch(dialer(server.Addr().String(), ignoreLoginEvents))(t.Context())
	require.NoError(t, err)
	defer conn.Close()
	_, err = g.watch(dialer(conn.LocalAddr().String(), ignoreLoginEvents))(t.Context())
	require.Error(t, err)
	require.NoError(t, g.check())
}

func TestLoginsThroughTheServiceReachOnlyReadyPods(t *testing.T) {
	for _, ready := range []corev1.ConditionStatus{corev1.ConditionTrue, corev1.ConditionFalse} {
		r, pod := routeToOnePod(t)
		pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: ready}}
		g := newExitGuard(r, func() stage { return beforeFault }, func(error) {})
		require.NoError(t, g.check())
		g.logins["127.0.0.1"] = time.Now()
		pod.Status.ContainerStatuses[0].RestartCount++
		require.Equal(t, ready == corev1.ConditionTrue, g.check() != nil)
	}
}

func routeToOnePod(t *testing.T) (*route, *corev1.Pod) {
	d := newDrill(t, "tidb", 1, 1, 1)
	pod := d.pods[0]
	d.policy.Spec.Container = pod.Spec.Containers[0].Name
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: d.policy.Spec.Container}}
	r := &route{policy: d.policy, members: func() []inventory.Member { return []inventory.Member{{Pod: pod}} }}
	return r, pod
}
