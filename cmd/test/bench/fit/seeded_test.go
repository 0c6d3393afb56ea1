//go:build kube

package fit

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

const (
	// probesPerCluster is the number of pods without a node, for each of which all nodes are judged.
	probesPerCluster = 4

	hostKey = "kubernetes.io/hostname"
	zoneKey = "topology.kubernetes.io/zone"
	rackKey = "topology.kubernetes.io/rack"
)

// shared is what all clusters use. The driver "lvm" reports its capacity, and "san" limits the volumes of a node.
const shared = `
{apiVersion: storage.k8s.io/v1, kind: CSIDriver, metadata: {name: lvm}, spec: {storageCapacity: true}}
---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: lvm}, provisioner: lvm, volumeBindingMode: WaitForFirstConsumer}
---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: lvm-ssd}, provisioner: lvm, volumeBindingMode: WaitForFirstConsumer,
  allowedTopologies: [{matchLabelExpressions: [{key: disk, values: [ssd]}]}]}
---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: static}, provisioner: kubernetes.io/no-provisioner,
  volumeBindingMode: WaitForFirstConsumer}`

// seeded is one cluster. Its objects are YAML, so that they share no code with what is judged.
type seeded struct {
	*rand.Rand
	name  string
	nodes []string
	// namespaces must exist before objects.
	namespaces []string
	objects    []string
	// claims lists the bound claims of each namespace.
	claims  map[string][]string
	volumes int
}

func newSeeded(seed uint64) *seeded {
	c := &seeded{
		Rand:   rand.New(rand.NewPCG(seed, 0)),
		name:   fmt.Sprint("c", seed),
		claims: map[string][]string{},
	}
	for _, team := range []string{"a", "b"} {
		c.namespaces = append(c.namespaces,
			fmt.Sprintf("{apiVersion: v1, kind: Namespace, metadata: {name: %s-%s, labels: {team: %[2]s}}}", c.name, team))
	}

	for i := range 3 + c.IntN(4) {
		c.addNode(fmt.Sprint(c.name, "-n", i))
	}
	for i := range len(c.nodes) + c.IntN(len(c.nodes)+1) {
		c.addPod(fmt.Sprint("running-", i), c.pick(c.nodes...))
	}
	for i := range probesPerCluster {
		c.addPod(fmt.Sprint("probe-", i), "")
	}
	return c
}

func (c *seeded) add(format string, args ...any) {
	c.objects = append(c.objects, fmt.Sprintf(format, args...))
}

func (c *seeded) pick(choices ...string) string { return choices[c.IntN(len(choices))] }

// sometimes returns one of the choices in some percent of the calls, and otherwise "".
func (c *seeded) sometimes(percent int, choices ...string) string {
	if c.IntN(100) >= percent {
		return ""
	}
	return c.pick(choices...)
}

// fields joins the parts of a YAML mapping or list that are not empty.
func fields(parts ...string) string {
	var present []string
	for _, part := range parts {
		if part != "" {
			present = append(present, part)
		}
	}
	return strings.Join(present, ", ")
}

func (c *seeded) zone() string { return c.name + c.pick("-a", "-b", "-c") }

func (c *seeded) addNode(name string) {
	c.nodes = append(c.nodes, name)
	labels := fields(
		"cluster: "+c.name,
		hostKey+": "+name,
		c.sometimes(92, zoneKey+": "+c.zone()),
		c.sometimes(80, rackKey+": "+c.name+c.pick("-r1", "-r2", "-r3", "-r4")),
		c.sometimes(85, "disk: ssd", "disk: ssd", "disk: hdd"),
		"generation: '"+c.pick("3", "4", "5")+"'",
	)
	spec := fields(
		c.sometimes(7, "unschedulable: true"),
		c.sometimes(20, "taints: [{key: dedicated, value: "+c.pick("db", "batch")+", effect: "+
			c.pick("NoSchedule", "NoExecute", "PreferNoSchedule")+"}]"),
	)
	resources := fields(
		"cpu: "+c.pick("4", "8", "16"),
		"memory: "+c.pick("8Gi", "16Gi", "32Gi"),
		"pods: "+c.pick("3", "110", "110", "110"),
		"ephemeral-storage: 20Gi",
		c.sometimes(50, "hugepages-2Mi: 1Gi"),
		c.sometimes(50, "example.com/card: 2"),
	)
	c.add("{apiVersion: v1, kind: Node, metadata: {name: %s, labels: {%s}}, spec: {%s}, status: {capacity: {%s}, allocatable: {%[4]s}}}",
		name, labels, spec, resources)

	if c.IntN(3) == 0 {
		c.add(`{apiVersion: storage.k8s.io/v1, kind: CSINode, metadata: {name: %s},
			spec: {drivers: [{name: san, nodeID: id, allocatable: {count: %d}}]}}`, name, 1+c.IntN(2))
	}
	if c.IntN(4) > 0 {
		class := c.pick("lvm", "lvm", "lvm-ssd")
		c.add(`{apiVersion: storage.k8s.io/v1, kind: CSIStorageCapacity, metadata: {name: %s, namespace: %s-a}, storageClassName: %s,
			nodeTopology: {matchLabels: {%s: %[1]s}}, %[5]s}`,
			name, c.name, class, hostKey, fields("capacity: "+c.pick("20Gi", "100Gi", "500Gi"), c.sometimes(20, "maximumVolumeSize: 15Gi")))
	}
	for i := range c.IntN(3) {
		c.add(`{apiVersion: v1, kind: PersistentVolume, metadata: {name: %s-free-%d}, spec: {storageClassName: static, capacity: {storage: %s},
			accessModes: [ReadWriteOnce], local: {path: /disk}, %s}, status: {phase: Available}}`,
			name, i, c.pick("10Gi", "50Gi"), volumeAffinity(hostKey, name))
	}
}

func volumeAffinity(key, value string) string {
	return fmt.Sprintf("nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: %s, operator: In, values: [%s]}]}]}}",
		key, value)
}

// addPod adds a probe if the node is empty.
func (c *seeded) addPod(name, node string) {
	namespace := c.name + c.pick("-a", "-a", "-a", "-b")
	labels := fields("app: "+c.app(), "shard: "+c.pick("s1", "s2"))
	spec := fields(
		"nodeSelector: {"+fields("cluster: "+c.name, c.sometimes(10, "disk: ssd"))+"}",
		"containers: ["+fields(c.container("main"), c.sometimes(20, c.container("sidecar")))+"]",
		c.sometimes(20, "initContainers: ["+c.initContainer()+"]"),
		"tolerations: ["+c.tolerations()+"]",
		"affinity: {"+c.affinity(node == "")+"}",
		"topologySpreadConstraints: ["+fields(c.sometimes(25, c.spread(zoneKey)), c.sometimes(12, c.spread(hostKey)))+"]",
		"volumes: ["+c.podVolumes(namespace, node)+"]",
	)
	if node == "" {
		c.add("{apiVersion: v1, kind: Pod, metadata: {name: %s, namespace: %s, labels: {%s}}, spec: {%s}}", name, namespace, labels, spec)
		return
	}

	// The test deletes a pod with the phase Unknown. Without a kubelet, it stays Terminating.
	status := c.sometimes(15, "status: {phase: Succeeded}", "status: {phase: Unknown}")
	c.add("{apiVersion: v1, kind: Pod, metadata: {name: %s, namespace: %s, labels: {%s}}, %s}",
		name, namespace, labels, fields("spec: {nodeName: "+node+", "+spec+"}", status))
}

func (c *seeded) app() string { return c.name + c.pick("-db", "-db", "-cache", "-web") }

func (c *seeded) container(name string) string {
	limits := fields(
		"memory: "+c.pick("512Mi", "1Gi", "2Gi", "4Gi", "6Gi"),
		c.sometimes(70, "cpu: 500m", "cpu: 1", "cpu: 2", "cpu: 3"),
		c.sometimes(5, "hugepages-2Mi: 512Mi", "hugepages-2Mi: 1Gi"),
		c.sometimes(5, "example.com/card: 1", "example.com/card: 2"),
		c.sometimes(10, "ephemeral-storage: 12Gi"),
	)
	var ports string
	if name == "main" {
		ports = c.sometimes(20, "ports: [{"+fields("containerPort: 80, hostPort: 5432",
			c.sometimes(30, "hostIP: 10.0.0.1", "hostIP: 10.0.0.2"), c.sometimes(20, "protocol: UDP"))+"}]")
	}

	resources := fields("limits: {"+limits+"}", c.sometimes(30, "requests: {memory: 256Mi}"))
	return "{" + fields("name: "+name, "image: none", "resources: {"+resources+"}", ports) + "}"
}

func (c *seeded) initContainer() string {
	return "{" + fields("name: init, image: none", c.sometimes(40, "restartPolicy: Always"),
		"resources: {requests: {memory: "+c.pick("1Gi", "7Gi")+"}}") + "}"
}

func (c *seeded) tolerations() string {
	return c.sometimes(45,
		"{key: dedicated, value: db}",
		"{key: dedicated, operator: Exists, effect: NoSchedule}",
		"{key: dedicated, operator: Exists}",
		"{operator: Exists}",
	)
}

func (c *seeded) affinity(isProbe bool) string {
	const required = "requiredDuringSchedulingIgnoredDuringExecution"
	node := c.sometimes(15,
		"{matchExpressions: [{key: "+zoneKey+", operator: NotIn, values: ["+c.zone()+"]}]}",
		"{matchExpressions: [{key: generation, operator: Gt, values: ['3']}]}",
		"{matchExpressions: [{key: disk, operator: DoesNotExist}]}, {matchExpressions: [{key: disk, operator: In, values: [ssd]}]}",
		"{matchFields: [{key: metadata.name, operator: NotIn, values: ["+c.pick(c.nodes...)+"]}]}",
	)
	if node != "" {
		node = "nodeAffinity: {" + required + ": {nodeSelectorTerms: [" + node + "]}}"
	}

	repels := 10
	if isProbe {
		repels = 35
	}
	return fields(
		node,
		c.sometimes(12, "podAffinity: {"+required+": ["+fields(c.term(), c.sometimes(25, c.term()))+"]}"),
		c.sometimes(repels,
			"podAntiAffinity: {"+required+": ["+fields(c.term(), c.sometimes(25, c.term()))+"]}",
			"podAntiAffinity: {"+required+": ["+c.term()+"]}",
			"podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: "+c.term()+"}]}",
		),
	)
}

func (c *seeded) selector() string {
	return "labelSelector: " + c.pick(
		"{matchLabels: {app: "+c.app()+"}}",
		"{matchLabels: {app: "+c.app()+"}}",
		"{matchExpressions: [{key: app, operator: In, values: ["+c.name+"-db, "+c.name+"-cache]}]}",
		"{matchExpressions: [{key: app, operator: NotIn, values: ["+c.app()+"]}]}",
	)
}

func (c *seeded) term() string {
	return "{" + fields(
		"topologyKey: "+c.pick(hostKey, hostKey, zoneKey, rackKey),
		c.selector(),
		c.sometimes(20, "matchLabelKeys: [shard]", "mismatchLabelKeys: [shard]"),
		c.sometimes(25, "namespaces: ["+c.name+"-b]", "namespaceSelector: {}", "namespaceSelector: {matchLabels: {team: a}}"),
	) + "}"
}

func (c *seeded) spread(key string) string {
	return "{" + fields(
		"topologyKey: "+key,
		"maxSkew: "+c.pick("1", "1", "2"),
		c.pick(c.selector(), c.selector(), c.selector(), "labelSelector: {}"),
		c.pick("whenUnsatisfiable: ScheduleAnyway", "whenUnsatisfiable: DoNotSchedule", "whenUnsatisfiable: DoNotSchedule",
			"whenUnsatisfiable: DoNotSchedule, minDomains: 3"),
		c.sometimes(20, "matchLabelKeys: [shard]"),
		c.sometimes(15, "nodeAffinityPolicy: Ignore"),
		c.sometimes(30, "nodeTaintsPolicy: Honor"),
	) + "}"
}

func (c *seeded) podVolumes(namespace, node string) string {
	var volumes []string
	for i := range []int{0, 0, 1, 1, 2}[c.IntN(5)] {
		volumes = append(volumes, fmt.Sprintf("{name: v%d, persistentVolumeClaim: {claimName: %s}}", i, c.claim(namespace, node)))
	}
	return fields(volumes...)
}

// claim returns the name of a claim for a pod. That of a probe may be unbound, missing or another pod's.
func (c *seeded) claim(namespace, node string) string {
	c.volumes++
	name := fmt.Sprint(c.name, "-v", c.volumes)
	kind := c.IntN(100)
	switch {
	case node != "" || kind < 45:
		c.addBound(namespace, name, node)
	case kind < 55 && len(c.claims[namespace]) > 0:
		return c.pick(c.claims[namespace]...)
	case kind < 98:
		c.add(`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: %s, namespace: %s},
			spec: {storageClassName: %s, accessModes: [ReadWriteOnce], resources: {requests: {storage: %s}}}}`,
			name, namespace, c.pick("lvm", "lvm", "lvm-ssd", "static", "static"), c.pick("5Gi", "10Gi", "30Gi", "80Gi"))
	}
	return name
}

func (c *seeded) addBound(namespace, name, node string) {
	if node == "" {
		node = c.pick(c.nodes...)
	}
	var labels, affinity string
	switch c.IntN(5) {
	case 0:
		affinity = volumeAffinity(hostKey, node)
	case 1:
		affinity = volumeAffinity(zoneKey, c.zone())
	case 2:
		labels = c.pick(zoneKey, "failure-domain.beta.kubernetes.io/zone") + ": " + c.pick(c.zone(), c.zone()+"__"+c.zone())
	}

	mode := c.pick("ReadWriteOnce", "ReadWriteMany", "ReadWriteOncePod")
	c.add(`{apiVersion: v1, kind: PersistentVolume, metadata: {name: %s, labels: {%s}}, spec: {%s}}`, name, labels, fields(
		"capacity: {storage: 10Gi}, accessModes: ["+mode+"]",
		"claimRef: {namespace: "+namespace+", name: "+name+"}",
		"csi: {driver: san, volumeHandle: "+name+"}",
		affinity,
	))
	c.add(`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: %s, namespace: %s, annotations: {pv.kubernetes.io/bind-completed: "yes"}},
		spec: {volumeName: %[1]s, accessModes: [%[3]s], resources: {requests: {storage: 10Gi}}}}`, name, namespace, mode)
	c.claims[namespace] = append(c.claims[namespace], name)
}
