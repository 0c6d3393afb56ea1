package testbed

import (
	"os/exec"
	"slices"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	admissionv1 "k8s.io/api/admissionregistration/v1"

	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

const systemNamespace = "mooring-system"

// Install installs or upgrades Mooring.
func (b *Bed) Install(flags ...string) {
	b.T.Helper()
	b.startInstall(flags)
	b.AwaitMooring()
}

func (b *Bed) startInstall(flags []string) {
	b.T.Helper()
	// The plugin's own wait includes minReadySeconds, which would lengthen every scenario.
	b.Kubectl(append([]string{"mooring", "install", "--registry=registry.invalid/mooring", "--tag=test", "--wait=false"}, flags...)...)
}

// AwaitMooring waits until Mooring's pods are ready and a leader has configured its webhooks.
func (b *Bed) AwaitMooring() {
	b.T.Helper()
	b.Eventually("Mooring is ready", func(c *assert.CollectT) {
		for _, k := range b.kubelets {
			require.True(c, k.stopped.Load() || b.AgentOn(k.name) != nil, "%s has no agent", k.name)
		}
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
	return b.Pods(systemNamespace, "app.kubernetes.io/name", "mooring-"+name)
}

// Agent returns the pod of the first node's agent.
func (b *Bed) Agent() *Pod { return b.AgentOn(NodeName) }

// AgentOn returns the pod of a node's agent, or nil.
func (b *Bed) AgentOn(node string) *Pod {
	for _, p := range b.component("agent") {
		if p.Node() == node {
			return p
		}
	}
	return nil
}

// Controllers returns the controllers' pods.
func (b *Bed) Controllers() []*Pod { return b.component("controller") }

// Ctl runs mooringctl on the first node.
func (b *Bed) Ctl(args ...string) (string, error) { return b.CtlOn(NodeName, args...) }

// CtlOn runs mooringctl on a node.
func (b *Bed) CtlOn(node string, args ...string) (string, error) {
	args = append([]string{"--socket", b.HostPathOn(node, "/run/mooring/agent.sock")}, args...)
	return rig.Run(exec.CommandContext(b.T.Context(), b.Bin+"/mooringctl", args...))
}
