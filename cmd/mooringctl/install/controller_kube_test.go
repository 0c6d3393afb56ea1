//go:build kube

package install

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// controllerIP is from a range for documentation. Nothing connects to it; see routeWebhook.
const controllerIP = "192.0.2.1"

// routeWebhook makes the API server call the admission webhook on the loopback interface, because there is no pod
// network. Call it before any Mooring resource is written.
func (s *APIServer) routeWebhook(t *testing.T, port int) {
	t.Helper()
	patch := `{"spec": {"type": "ExternalName", "externalName": "127.0.0.1", "clusterIP": null, "clusterIPs": null,
		"ipFamilies": null, "ipFamilyPolicy": null}}`
	require.NoError(t, s.client.Patch(t.Context(), reference("v1", "Service", defaultNamespace, admissionName),
		client.RawPatch(types.MergePatchType, []byte(patch))))
	patch = fmt.Sprintf(`[{"op": "add", "path": "/webhooks/0/clientConfig/service/port", "value": %d},
		{"op": "add", "path": "/webhooks/1/clientConfig/service/port", "value": %[1]d}]`, port)
	require.NoError(t, s.client.Patch(t.Context(), admissionConfiguration(),
		client.RawPatch(types.JSONPatchType, []byte(patch))))
}

// startController runs bin/mooring-controller with the installed certificates and permissions, in place of one of the
// simulated pods. It returns a function that stops it.
func (s *APIServer) startController(t *testing.T, admissionPort int) (stop func()) {
	t.Helper()
	c, _ := s.connect(t)
	var pods []corev1.Pod
	eventually(t, "the controller's pods run", func() bool {
		pods, _ = c.pods(t.Context(), defaultNamespace, controllerName)
		return len(pods) > 0 && pods[0].Status.Phase == corev1.PodRunning
	})
	pods[0].Status.PodIP = controllerIP
	require.NoError(t, s.client.Status().Update(t.Context(), &pods[0]))
	secret, err := getTyped[corev1.Secret](t.Context(), c, defaultNamespace, controllerSecret)
	require.NoError(t, err)
	for name, data := range secret.Data {
		s.write(t, "tls/"+name, string(data))
	}
	kubeconfig, err := os.ReadFile(s.Kubeconfig)
	require.NoError(t, err)
	asController := strings.Replace(string(kubeconfig), "admin-token", "controller-token", 1)

	cmd := exec.Command("../../../bin/mooring-controller", "--identity="+pods[0].Name, "--metrics=127.0.0.1:0",
		"--tls-dir="+filepath.Join(s.dir, "tls"), "--kubeconfig="+s.write(t, "controller-kubeconfig", asController))
	if flagValue(pods[0].Spec.Containers[0], "--admission") != "" {
		cmd.Args = append(cmd.Args, fmt.Sprint("--admission=127.0.0.1:", admissionPort))
	}
	var log strings.Builder
	cmd.Args = append(cmd.Args, s.reserveAgentPort(t))
	cmd.Stdout, cmd.Stderr = &log, &log
	require.NoError(t, cmd.Start(), "run make install-test")
	stop = sync.OnceFunc(func() {
		require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
		require.NoError(t, cmd.Wait(), &log)
		t.Log(&log)
		require.NotRegexp(t, `is forbidden|bug:|no matches for|could not find the requested`, log.String())
	})
	t.Cleanup(stop)
	require.NoError(t, c.WaitReady(t.Context(), defaultNamespace, testTimeout))
	return stop
}
