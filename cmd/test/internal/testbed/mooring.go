package testbed

import (
	"os/exec"
	"slices"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	admissionv1 "k8s.io/api/admissionregistration/v1"

	"github.com/mooring-dev/mooring/cmd/internal/rig"
)

// Install installs or upgrades Mooring.
func (b *Bed) Install(flags ...string) {
	b.T.Helper()
	// The plugin's own wait includes minReadySeconds, which would lengthen every scenario.
	b.Kubectl(append([]string{"mooring", "install", "--registry=registry.invalid/mooring", "--tag=test", "--wait=false"}, flags...)...)
	b.AwaitMooring()
}

// AwaitMooring waits until Mooring's pods are ready and a leader has configured its webhooks.
func (b *Bed) AwaitMooring() {
	b.T.Helper()
	b.Eventually("Mooring is ready", func(c *assert.CollectT) {
		require.NotEmpty(c, b.component("agent"))
		for _, p := range slices.Concat(b.component("agent"), b.Controllers()) {
			require.True(c, p.Status().Ready, p.Name)
		}
		var list admissionv1.ValidatingWebhookConfigurationList
		require.NoError(c, b.Client.List(b.T.Context(), &list))
		for _, configuration := range list.Items {
			assert.NotEmpty(c, configuration.Webhooks[0].ClientConfig.CABundle, configuration.Name)
		}
	})
}

func (b *Bed) component(name string) []*Pod {
	return b.Pods("mooring-system", "app.kubernetes.io/name", "mooring-"+name)
}

// Agent returns the agent's pod.
func (b *Bed) Agent() *Pod { return b.component("agent")[0] }

// Controllers returns the controllers' pods.
func (b *Bed) Controllers() []*Pod { return b.component("controller") }

// Ctl runs mooringctl on the node.
func (b *Bed) Ctl(args ...string) (string, error) {
	return rig.Run(exec.CommandContext(b.T.Context(), b.Bin+"/mooringctl", args...))
}

// Metrics returns the metrics of the agent and the controllers. It omits those that do not answer.
func (b *Bed) Metrics() string {
	all, _ := rig.Get(b.T.Context(), "http://"+NodeIP+":9750/metrics")
	for _, p := range b.Controllers() {
		text, _ := rig.Get(b.T.Context(), "http://"+p.IP()+":9752/metrics")
		all += text
	}
	return all
}
