//go:build kube

package install

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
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
func (s *APIServer) routeWebhook(t *testing.T, port int) { s.route(t, admissionName, port) }

func (s *APIServer) route(t *testing.T, name string, port int) {
	t.Helper()
	patch := `{"spec": {"type": "ExternalName", "externalName": "127.0.0.1", "clusterIP": null, "clusterIPs": null,
		"ipFamilies": null, "ipFamilyPolicy": null}}`
	require.NoError(t, s.client.Patch(t.Context(), reference("v1", "Service", defaultNamespace, name),
		client.RawPatch(types.MergePatchType, []byte(patch))))
	s.changeWebhooks(t, name, func(w map[string]any) { child(w, "clientConfig", "service")["port"] = int64(port) })
}

func (s *APIServer) changeWebhooks(t *testing.T, name string, change func(webhook map[string]any)) {
	t.Helper()
	kinds := []string{"ValidatingWebhookConfiguration"}
	if name == usersName {
		kinds = append(kinds, "MutatingWebhookConfiguration")
	}

	for _, kind := range kinds {
		o := reference("admissionregistration.k8s.io/v1", kind, "", name)
		require.NoError(t, s.client.Get(context.Background(), client.ObjectKey{Name: name}, o))
		for _, webhook := range children(o.Object, "webhooks") {
			change(webhook)
		}
		require.NoError(t, s.client.Update(context.Background(), o))
	}
}

const usersName = "mooring-users"

// awaitUsers waits until the API server calls the webhook that records users, which fails open until then.
func (s *APIServer) awaitUsers(t *testing.T) {
	t.Helper()
	eventually(t, "users are recorded", func() bool {
		pool := resource(t, "NodePool", "ping", "nodeSelector: {}")
		require.NoError(t, s.client.Create(t.Context(), pool))
		require.NoError(t, s.client.Delete(t.Context(), pool))
		trail := s.trail(t, "ping")
		return slices.Contains(trail, "Created admin") && slices.Contains(trail, "Deleted admin")
	})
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
	kubeconfig, err := s.Login("system:serviceaccount:" + defaultNamespace + ":" + controllerName)
	require.NoError(t, err)

	ports := freePorts(t, 2)
	s.metricsAddress = fmt.Sprint("127.0.0.1:", ports[0])
	s.usersAddress = fmt.Sprint("127.0.0.1:", ports[1])
	s.route(t, usersName, ports[1])
	// On a slow machine, the real timeout would make users unknown.
	var timeout any
	s.changeWebhooks(t, usersName, func(w map[string]any) {
		timeout = w["timeoutSeconds"]
		w["timeoutSeconds"] = int64(30)
	})

	cmd := exec.Command("../../../bin/mooring-controller", "--identity="+pods[0].Name, "--log-json",
		"--metrics="+s.metricsAddress, "--record-users="+s.usersAddress,
		"--tls-dir="+filepath.Join(s.Dir, "tls"), "--kubeconfig="+kubeconfig)
	if flagValue(pods[0].Spec.Containers[0], "--admission") != "" {
		cmd.Args = append(cmd.Args, fmt.Sprint("--admission=127.0.0.1:", admissionPort))
	}
	cmd.Args = append(cmd.Args, s.reserveAgentPort(t))
	if flagValue(pods[0].Spec.Containers[0], "--metrics-tls-dir") != "" {
		for name, data := range s.identities(t)[0].secret.Data {
			s.write(t, agentSecret+"/"+name, string(data))
		}
		cmd.Args = append(cmd.Args, "--metrics-tls-dir="+filepath.Join(s.Dir, agentSecret))
	}
	output, err := os.CreateTemp(s.Dir, "controller")
	require.NoError(t, err)
	defer output.Close()
	cmd.Stdout = output
	cmd.Stderr = output
	s.controllerLog = output.Name()
	require.NoError(t, cmd.Start(), "run make install-test")
	stop = sync.OnceFunc(func() {
		require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
		exit := cmd.Wait()
		log, err := os.ReadFile(output.Name())
		require.NoError(t, err)
		t.Logf("%s", log)
		require.NoError(t, exit)
		s.changeWebhooks(t, usersName, func(w map[string]any) { w["timeoutSeconds"] = timeout })
		require.NotRegexp(t, `is forbidden|bug:|no matches for|could not find the requested`, string(log))
	})
	t.Cleanup(stop)
	require.NoError(t, c.WaitReady(t.Context(), defaultNamespace, testTimeout))
	s.awaitUsers(t)
	return stop
}
