package main

import (
	"context"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/cmd/test/bench/scale/replay"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	// divisionSize is how many database clusters a large namespace has, each with its own policy.
	divisionSize = 200
	// teamSize is how many a small namespace has, under one policy. The first has as many as an experiment has targets.
	teamSize = 5
	// replicas is how many pods an application has.
	replicas = 5
	// applicationsPerNamespace applies to those that are not beside a database.
	applicationsPerNamespace = 50
)

// A size is the number of nodes, and what each of them runs. Its pods include the instances and the agent.
type size struct{ nodes, instances, pods int }

func (s size) String() string {
	return fmt.Sprintf("%d nodes, %d pods, %d instances", s.nodes, s.nodes*s.pods, s.nodes*s.instances)
}

// A bank is a crowd whose objects are as large, and as unevenly spread, as those of a production cluster.
type bank struct {
	*crowd
	*models
	front *replay.Server
	// divisions has the database clusters of each large namespace.
	divisions  [][]cluster
	namespaces map[string]bool
}

// A cluster is the pods of a database cluster. The first is its primary.
type cluster []*corev1.Pod

func (c cluster) name() string      { return c[0].Labels["cluster"] }
func (c cluster) namespace() string { return c[0].Namespace }

// newBank puts two fifths of the databases in large namespaces, and the others in those of teams.
func newBank(s size) *bank {
	b := &bank{crowd: newCrowd(s.nodes, s.instances, s.pods-s.instances-1), namespaces: map[string]bool{system: true}}
	all := slices.Collect(slices.Chunk(cluster(b.databases), clusterSize))

	inDivisions := len(all) * 2 / 5
	divisions := max(2, inDivisions/divisionSize)
	each := inDivisions / divisions
	for i := range divisions {
		b.divisions = append(b.divisions, all[:each])
		b.move(all[:each], fmt.Sprintf("division-%02d", i))
		all = all[each:]
	}

	b.policies = 0
	for want := min(broken, len(all)/2); len(all) > 0; want = teamSize {
		taken := min(want, len(all))
		b.move(all[:taken], namespace(b.policies))
		all = all[taken:]
		b.policies++
	}
	return b
}

func (b *bank) move(clusters []cluster, namespace string) {
	b.namespaces[namespace] = true
	for _, pod := range slices.Concat(clusters...) {
		pod.Namespace = namespace
	}
}

// fill puts the nodes, pods, Services and volumes in the front.
func (b *bank) fill() {
	byName := map[string]*node{}
	for i, n := range b.nodes {
		byName[n.name] = n
		b.front.Nodes.Put(b.newNode(n, i))

		agent := b.newPod(agentPod(n), workload{kind: "DaemonSet", name: "mooring-agent"}, n.address)
		b.front.Pods.Put(agent)
	}

	for i, outline := range b.databases {
		b.databases[i] = b.addInstance(outline, podAddress(i)) // the divisions share this slice
		byName[outline.Spec.NodeName].host(b.databases[i])
	}

	for i := range b.others * len(b.nodes) {
		b.addApplicationPod(i)
	}
}

func (b *bank) addInstance(outline *corev1.Pod, address string) *corev1.Pod {
	owner := workload{kind: "StatefulSet", name: outline.Labels["cluster"]}
	pod := b.newPod(outline, owner, address)
	pod.Labels["statefulset.kubernetes.io/pod-name"] = pod.Name

	claim, volume := b.newStorage(pod)
	pod.Spec.Volumes = slices.Clone(pod.Spec.Volumes)
	pod.Spec.Volumes[0].VolumeSource = corev1.VolumeSource{
		PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim.Name},
	}

	b.front.Claims.Put(claim)
	b.front.Volumes.Put(volume)
	b.front.Pods.Put(pod)

	if pod.Labels["role"] == "primary" {
		b.addService(pod, owner.name, map[string]string{"cluster": owner.name})
		b.addService(pod, owner.name+"-rw", map[string]string{"cluster": owner.name, "role": "primary"})
		b.addService(pod, owner.name+"-ro", map[string]string{"cluster": owner.name, "role": "replica"})
	}
	return pod
}

// addApplicationPod puts every other application in the namespace of a database.
func (b *bank) addApplicationPod(i int) {
	application := i / replicas
	owner := workload{kind: "ReplicaSet", name: fmt.Sprintf("web-%05d", application)}

	outline := b.bystander(i)
	outline.Spec.Containers[0].Resources.Requests[corev1.ResourceCPU] = millicores(100 + application%200)
	outline.Namespace = fmt.Sprintf("%s-%03d", bystanders, application/2/applicationsPerNamespace)
	if application%2 == 0 {
		outline.Namespace = b.databases[application/2*clusterSize%len(b.databases)].Namespace
	}
	b.namespaces[outline.Namespace] = true

	pod := b.newPod(outline, owner, podAddress(len(b.databases)+i))
	b.front.Pods.Put(pod)
	if i%replicas == 0 {
		b.addService(pod, owner.name, map[string]string{instanceLabel: owner.name})
	}
}

func (b *bank) addService(beside *corev1.Pod, name string, selector map[string]string) {
	service := b.Service
	rename(&service.ObjectMeta, beside.Namespace, name)
	service.Spec.Selector = selector
	b.front.Services.Put(&service)
}

// declare writes the namespaces and the policies to the real API server.
func (b *bank) declare(ctx context.Context) error {
	namespaces := slices.Collect(maps.Keys(b.namespaces))
	err := b.write(ctx, len(namespaces), func(i int) error {
		return b.kube.Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespaces[i]}})
	})
	if err != nil {
		return fmt.Errorf("create namespaces: %w", err)
	}

	policies := b.allPolicies()
	err = b.write(ctx, len(policies), func(i int) error { return b.kube.Create(ctx, policies[i]) })
	if err != nil {
		return fmt.Errorf("create policies: %w", err)
	}
	return nil
}

func (b *bank) allPolicies() []*v1alpha1.DatabasePolicy {
	var all []*v1alpha1.DatabasePolicy
	for _, team := range names(b.policies) {
		all = append(all, policy(team))
	}

	for _, c := range slices.Concat(b.divisions...) {
		own := policy(c.namespace())
		own.Name = c.name()
		own.Spec.Selector.MatchLabels = map[string]string{"cluster": c.name()}
		all = append(all, own)
	}
	return all
}
