package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clientscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	// system is where the controller and the agents are.
	system = "mooring-system"
	// bystanders is the namespace of pods that are no databases.
	bystanders = "web"
	// controllerName is whom agents obey.
	controllerName = "mooring-controller"
	// clusterSize is how many instances a database cluster has.
	clusterSize = 5
	// cpus is the CPU limit of each.
	cpus = 4
	// nodeCPUs and nodeMemory, in bytes, are what a node has.
	nodeCPUs   = 64
	nodeMemory = 512 << 30
	// perPolicy is about how many instances one policy declares.
	perPolicy = 250
	// writers is how many objects are written at once.
	writers = 128
)

// crowd is everything in a cluster that is not under measurement: nodes with their
// agents, and databases.
type crowd struct {
	nodes     []*node
	databases []*corev1.Pod
	// others is how many pods each node has that are no databases.
	others   int
	policies int
	// kube uses kubeconfig.
	kube       client.WithWatch
	kubeconfig string
}

// newCrowd lays out database clusters of five, whose members are far apart.
func newCrowd(nodes, perNode, others int) *crowd {
	c := &crowd{others: others, policies: max(1, nodes*perNode/perPolicy)}
	for i := range nodes {
		c.nodes = append(c.nodes,
			&node{name: fmt.Sprintf("node-%05d", i), address: fmt.Sprintf("127.%d.%d.%d", 1+i/62500, i/250%250, 1+i%250)})
	}

	for i := range nodes * perNode / clusterSize {
		for m := range clusterSize {
			role := "replica"
			if m == 0 {
				role = "primary"
			}
			c.databases = append(c.databases, database(
				namespace(i%c.policies), fmt.Sprintf("orders-%05d-%d", i, m), fmt.Sprintf("orders-%05d", i), role,
				c.nodes[(i+m*nodes/clusterSize)%nodes].name))
		}
	}
	return c
}

// newSmallCrowd is small enough for a real API server.
func newSmallCrowd(nodes int) *crowd {
	const (
		instances = 5
		others    = 20
	)
	return newCrowd(nodes, instances, others)
}

func nodeRoom() corev1.ResourceList {
	return corev1.ResourceList{
		corev1.ResourceCPU:    *resource.NewQuantity(nodeCPUs, resource.DecimalSI),
		corev1.ResourceMemory: *resource.NewQuantity(nodeMemory, resource.BinarySI),
		corev1.ResourcePods:   resource.MustParse("110"),
	}
}

func namespace(policy int) string { return fmt.Sprintf("team-%03d", policy) }

// database is the outline of an instance's pod, which a bank completes.
func database(namespace, name, cluster, role, node string) *corev1.Pod {
	limits := corev1.ResourceList{
		corev1.ResourceCPU:    *resource.NewQuantity(cpus, resource.DecimalSI),
		corev1.ResourceMemory: resource.MustParse("16Gi"),
	}
	p := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: namespace, Name: name, Labels: map[string]string{"app": "orders", "cluster": cluster, "role": role},
			Annotations: map[string]string{"operator.example/last-applied": strings.Repeat("0123456789abcdef", 128)},
		},
		Spec: corev1.PodSpec{NodeName: node, Containers: []corev1.Container{{
			Name:      "server",
			Image:     "registry.example/postgresql:17",
			Resources: corev1.ResourceRequirements{Limits: limits, Requests: limits.DeepCopy()},
		}}},
	}
	return p
}

// bystander returns the ith pod that is not a database. Its requests leave capacity for the databases to grow.
func (c *crowd) bystander(i int) *corev1.Pod {
	p := database(bystanders, fmt.Sprintf("web-%06d", i), "", "", c.nodes[i%len(c.nodes)].name)
	p.Labels = map[string]string{"app": "web"}
	p.Spec.Containers[0].Resources.Requests = corev1.ResourceList{
		corev1.ResourceCPU:    resource.MustParse("100m"),
		corev1.ResourceMemory: resource.MustParse("256Mi"),
	}
	return p
}

func agentPod(n *node) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: system,
			Name:      "mooring-agent-" + n.name,
			Labels:    map[string]string{"app.kubernetes.io/name": "mooring-agent"},
		},
		Spec: corev1.PodSpec{
			NodeName:   n.name,
			Containers: []corev1.Container{{Name: "agent", Image: "registry.example/mooring-agent:1"}},
		},
	}
}

func policy(namespace string) *v1alpha1.DatabasePolicy {
	return &v1alpha1.DatabasePolicy{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "orders"},
		Spec: v1alpha1.DatabasePolicySpec{
			Selector: metav1.LabelSelector{MatchLabels: map[string]string{"app": "orders"}}, Engine: "postgresql", ClusterLabel: "cluster",
			Role:  &v1alpha1.RoleSource{Label: "role", PrimaryValues: []string{"primary"}, ReplicaValues: []string{"replica"}},
			Chaos: v1alpha1.ChaosLimits{Allow: true, MaxDuration: "10m"},
		},
	}
}

// connect makes the client by which the crowd is written.
func (c *crowd) connect(kubeconfig string) error {
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		return fmt.Errorf("read kubeconfig: %w", err)
	}
	c.kubeconfig = kubeconfig
	config.QPS = -1
	log.SetLogger(logr.Discard())
	scheme := runtime.NewScheme()
	if err := errors.Join(clientscheme.AddToScheme(scheme), v1alpha1.AddToScheme(scheme)); err != nil {
		return fmt.Errorf("make scheme: %w", err)
	}

	c.kube, err = client.NewWithWatch(config, client.Options{Scheme: scheme})
	if err != nil {
		return fmt.Errorf("make client: %w", err)
	}

	return nil
}

func podAddress(i int) string { return fmt.Sprintf("10.%d.%d.%d", i/62500, i/250%250, 1+i%250) }

// settle writes all pods, as running and ready, and the policies that declare them.
func (c *crowd) settle(ctx context.Context) error {
	for _, name := range append([]string{system, bystanders}, names(c.policies)...) {
		if err := c.kube.Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}}); err != nil {
			return fmt.Errorf("make namespace: %w", err)
		}
	}

	byName := map[string]*node{}
	for _, n := range c.nodes {
		byName[n.name] = n
	}

	// The API server resizes no pod beyond what its node has.
	room := nodeRoom()
	if err := c.write(ctx, len(c.nodes), func(i int) error {
		return c.kube.Create(ctx, &corev1.Node{
			ObjectMeta: metav1.ObjectMeta{Name: c.nodes[i].name},
			Status:     corev1.NodeStatus{Capacity: room, Allocatable: room},
		})
	}); err != nil {
		return fmt.Errorf("make nodes: %w", err)
	}

	if err := c.write(ctx, len(c.databases), func(i int) error {
		return c.run(ctx, c.databases[i], podAddress(i))
	}); err != nil {
		return err
	}
	if err := c.write(ctx, c.others*len(c.nodes), func(i int) error {
		return c.run(ctx, c.bystander(i), podAddress(len(c.databases)+i))
	}); err != nil {
		return err
	}

	for _, p := range c.databases {
		byName[p.Spec.NodeName].host(p)
	}
	if err := c.write(ctx, len(c.nodes), func(i int) error { return c.run(ctx, agentPod(c.nodes[i]), c.nodes[i].address) }); err != nil {
		return err
	}
	return c.write(ctx, c.policies, func(i int) error { return c.kube.Create(ctx, policy(namespace(i))) })
}

func names(policies int) []string {
	var all []string
	for i := range policies {
		all = append(all, namespace(i))
	}
	return all
}

// run makes a pod and says that it runs.
func (c *crowd) run(ctx context.Context, p *corev1.Pod, ip string) error {
	limits := p.Spec.Containers[0].Resources
	if err := c.kube.Create(ctx, p); err != nil {
		return fmt.Errorf("make pod: %w", err)
	}

	p.Status = corev1.PodStatus{
		Phase: corev1.PodRunning, PodIP: ip, PodIPs: []corev1.PodIP{{IP: ip}},
		Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}},
		ContainerStatuses: []corev1.ContainerStatus{{
			Name: p.Spec.Containers[0].Name, Ready: true, Image: p.Spec.Containers[0].Image, ImageID: "sha256:0", Resources: &limits,
			State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.Now()}},
		}},
	}
	if err := c.kube.Status().Update(ctx, p); err != nil {
		return fmt.Errorf("have pod run: %w", err)
	}
	return nil
}

// write calls do for 0 to n-1, several at once, and returns the first error.
func (c *crowd) write(ctx context.Context, n int, do func(int) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	next := make(chan int)
	var all sync.WaitGroup
	for range writers {
		all.Go(func() {
			for i := range next {
				if err := do(i); err != nil {
					cancel(err)
				}
			}
		})
	}

	for i := 0; i < n && ctx.Err() == nil; i++ {
		select {
		case next <- i:
		case <-ctx.Done():
		}
	}

	close(next)
	all.Wait()
	return context.Cause(ctx)
}
