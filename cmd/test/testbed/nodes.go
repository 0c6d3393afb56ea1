package testbed

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	leases "k8s.io/client-go/applyconfigurations/coordination/v1"
)

// These are the names of the nodes. Mooring's controllers start on the first.
const (
	NodeName = "node"
	Node2    = "node-2"
	Node3    = "node-3"
	Node4    = "node-4"
)

const (
	heartbeatInterval = 5 * time.Second
	// firstNodeAddress is the last byte of the first node's address, if there are several.
	firstNodeAddress = 11
)

func (b *Bed) severalNodes() bool { return b.options.Nodes > 1 }

func (b *Bed) startNodes() {
	if !b.severalNodes() {
		b.startKubelet(&machine{name: NodeName, network: sandboxNetwork, disk: filepath.Join(b.Dir, "host")})
		return
	}

	names := []string{NodeName, Node2, Node3, Node4}
	require.LessOrEqual(b.T, b.options.Nodes, len(names), "Options.Nodes")
	for i, name := range names[:b.options.Nodes] {
		m := &machine{
			name:     name,
			network:  &network{link: name, parent: sandboxNetwork, ip: fmt.Sprint("10.1.0.", firstNodeAddress+i)},
			root:     cgroup("/" + name),
			disk:     filepath.Join(b.Dir, name),
			volatile: "/run/nodes/" + name,
		}
		b.boot(m)
		b.check(b.proxy.add(m.network))
		b.startKubelet(m)
	}
}

func (b *Bed) node(name string) *kubelet {
	b.T.Helper()
	i := slices.IndexFunc(b.kubelets, func(k *kubelet) bool { return k.name == name })
	require.NotEqual(b.T, -1, i, "there is no node %q: set Options.Nodes", name)
	return b.kubelets[i]
}

// heartbeat keeps the node lifecycle controller from marking the node and its pods as not ready.
// It ignores errors, because the next heartbeat retries.
func (k *kubelet) heartbeat(ctx context.Context) {
	if k.stopped.Load() {
		return
	}
	api := k.bed.API.Client
	lease := leases.Lease(k.name, corev1.NamespaceNodeLease).
		WithSpec(leases.LeaseSpec().WithHolderIdentity(k.name).WithRenewTime(metav1.NowMicro()))
	_, _ = api.CoordinationV1().Leases(corev1.NamespaceNodeLease).Apply(ctx, lease, metav1.ApplyOptions{FieldManager: "kubelet"})
	if node, err := api.CoreV1().Nodes().Get(ctx, k.name, metav1.GetOptions{}); err == nil && !isReady(node) {
		node.Status.Conditions = readyConditions()
		_, _ = api.CoreV1().Nodes().UpdateStatus(ctx, node, metav1.UpdateOptions{})
	}
}

func readyConditions() []corev1.NodeCondition {
	return []corev1.NodeCondition{
		{Type: corev1.NodeReady, Status: corev1.ConditionTrue, LastHeartbeatTime: now(), LastTransitionTime: now()},
	}
}

func isReady(node *corev1.Node) bool {
	return slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
}

func (b *Bed) uncordon(name string) {
	patch := []byte(`{"spec": {"unschedulable": false}}`)
	_, err := b.API.Client.CoreV1().Nodes().Patch(b.T.Context(), name, types.MergePatchType, patch, metav1.PatchOptions{})
	b.check(err)
}

func (b *Bed) awaitSchedulable(name string) {
	b.T.Helper()
	b.Until(name+" accepts pods", func() bool {
		node := Get[corev1.Node](b, name)
		return isReady(node) && len(node.Spec.Taints) == 0
	})
}

// StopKubelet silences a node's kubelet until RestoreNode. Its containers keep running.
// With several nodes, Kubernetes marks its pods as not ready after about 50 seconds.
func (b *Bed) StopKubelet(name string) { b.node(name).stopped.Store(true) }

// LoseNode cuts a node's power: it leaves the network, its processes die, and its kubelet reports nothing.
// Unlike a real machine, it keeps the writes that were not flushed.
func (b *Bed) LoseNode(name string) {
	b.T.Helper()
	require.True(b.T, b.severalNodes(), "the only node cannot be lost: set Options.Nodes")
	b.StopKubelet(name)
	k := b.node(name)
	k.mu.Lock()
	defer k.mu.Unlock()
	require.False(b.T, k.lost, "node %q is already lost", name)
	k.lost = true
	b.proxy.remove(k.network)
	b.powerOff(k.machine)
	for _, p := range k.pods {
		for _, c := range p.containers {
			if c.process != nil {
				_ = c.process.Stop(0) // runc is outside the machine, and may still be starting the container
			}
			b.check(c.reap())
			c.nextStart = time.Time{}
		}
		if !p.Spec.HostNetwork {
			b.check(unix.Unmount(p.network.path(), unix.MNT_DETACH))
		}
	}
}

// RestoreNode ends LoseNode or StopKubelet, and waits until the node is ready. A lost node boots with its files and a
// new boot ID, and restarts its containers. Pods keep their addresses, because there is no DNS.
func (b *Bed) RestoreNode(name string) {
	b.T.Helper()
	k := b.node(name)
	b.bootIfLost(k)
	k.stopped.Store(false)
	b.awaitSchedulable(name)
}

func (b *Bed) bootIfLost(k *kubelet) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.lost {
		return
	}

	b.boot(k.machine)
	b.check(b.proxy.add(k.network))
	b.check(k.createClassCgroups())
	for _, p := range k.pods {
		p.down = false
		b.check(p.createSandbox())
	}
	k.lost = false
}
