//go:build kube

package install

import (
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// The Service does not lead to the targeted cluster. The canary finds that out with its last request to the API
// server, so it uses all of its permissions and connects to no database.
const canaryDrill = `
apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
{apiVersion: v1, kind: ServiceAccount, metadata: {name: default, namespace: shop}}
---
{apiVersion: v1, kind: Secret, metadata: {name: orders-canary, namespace: shop}, stringData: {username: u, password: p}}
---
{apiVersion: v1, kind: Service, metadata: {name: rw, namespace: shop}, spec: {selector: {app: orders}, ports: [{port: 5432}]}}
---
apiVersion: mooring.dev/v1alpha1
kind: DatabasePolicy
metadata: {name: orders, namespace: shop}
spec: {engine: postgresql, selector: {matchLabels: {app: orders}}, chaos: {allow: true}}
`

const canaryPod = `
apiVersion: v1
kind: Pod
metadata: {name: orders-0, namespace: shop, labels: {app: orders}}
spec: {containers: [{name: db, image: db}]}
`

func TestRealAPIServerWithTheCanary(t *testing.T) {
	s := StartAPIServer(t)
	s.install(t, request(map[string]string{optCanary: Enabled}))
	s.requireNoChange(t, request(nil))
	require.Contains(t, s.versions(t), "Deployment/"+canaryName)
	s.Apply(t, canaryDrill)

	config, err := clientcmd.LoadFromFile(s.Kubeconfig)
	require.NoError(t, err)
	const account = "system:serviceaccount:" + defaultNamespace + ":" + canaryName
	for _, user := range config.AuthInfos {
		user.Impersonate = account
	}
	kubeconfig, err := clientcmd.Write(*config)
	require.NoError(t, err)
	cmd := exec.Command("../../../bin/mooring-controller", "canary", "--kubeconfig="+s.write(t, "canary", string(kubeconfig)))
	var log strings.Builder
	cmd.Stdout = &log
	cmd.Stderr = &log
	require.NoError(t, cmd.Start(), "run make install-test")
	defer func() {
		require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
		require.NoError(t, cmd.Wait(), &log)
		require.NotContains(t, log.String(), "forbidden")
	}()

	failure := func(name string) (message string) {
		e := &object{Object: parse(t, `{apiVersion: mooring.dev/v1alpha1, kind: ChaosExperiment,
			metadata: {namespace: shop, name: `+name+`}, spec: {target: {policy: orders, cluster: other}, duration: 5s,
			fault: {processKill: {}}, canary: {service: rw, secretRef: {name: orders-canary}}}}`)}
		require.NoError(t, s.client.Create(t.Context(), e))
		pending := client.RawPatch(types.MergePatchType, []byte(`{"status": {"phase": "Pending", "conditions": [{"type": "CanaryReady",
			"status": "False", "reason": "Starting", "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"}]}}`))
		require.NoError(t, s.client.Status().Patch(t.Context(), e, pending))
		eventually(t, "the canary reports", func() bool {
			require.NoError(t, s.client.Get(t.Context(), client.ObjectKeyFromObject(e), e))
			message, _ = child(e.Object, "status", "canary")["message"].(string)
			return message != ""
		})
		require.Equal(t, "Pending", child(e.Object, "status")["phase"])
		return message
	}
	require.Contains(t, failure("without-role"), `may not get the Secret "orders-canary"`)

	s.run(t, "kubectl", "apply", "-f", "../../../deploy/canary/role.yaml")
	c, _ := s.connect(t, asUser(account))
	eventually(t, "the Role applies", func() bool {
		_, err := c.clientset.CoreV1().Secrets("shop").Get(t.Context(), "orders-canary", metav1.GetOptions{})
		return err == nil
	})
	s.nodes.mu.Lock() // the simulated nodes delete pods that belong to no workload
	unlock := sync.OnceFunc(s.nodes.mu.Unlock)
	defer unlock()
	s.Apply(t, canaryPod)
	require.Contains(t, failure("with-role"), "does not lead to the targeted database cluster")
	unlock()

	s.install(t, request(map[string]string{optCanary: ""}))
	require.NotContains(t, s.versions(t), "Deployment/"+canaryName)
}
