package importer

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// meshKind is a kind of Chaos Mesh experiment.
type meshKind struct {
	// member is the field that holds its spec in a Schedule or a Workflow.
	member string
	read   func(*draft, fields)
}

func meshKinds() map[string]meshKind {
	return map[string]meshKind{
		"NetworkChaos": {"networkChaos", (*draft).meshNetwork},
		"IOChaos":      {"ioChaos", (*draft).meshIO},
		"BlockChaos":   {"blockChaos", (*draft).meshBlock},
		"StressChaos":  {"stressChaos", (*draft).meshStress},
		"PodChaos":     {"podChaos", (*draft).meshPod},
		"DNSChaos":     {"dnsChaos", (*draft).meshDNS},
		"TimeChaos":    {"timeChaos", (*draft).meshTime},
	}
}

// mesh converts the spec of a Chaos Mesh experiment of the given kind.
func (d *draft) mesh(kind string, spec fields) {
	d.path = spec.path
	spec.rejectIfSet("remote clusters are not supported: remove this field and apply the result in that cluster", "remoteCluster")
	d.meshMode(spec)
	d.setDuration(spec.at("duration"), spec.text("duration"))
	d.meshSelector(spec.object("selector"))
	// Chaos Mesh 1.x has containerName.
	for _, name := range []string{"containerNames", "containerName"} {
		d.inContainer(spec.at(name), spec.texts(name))
	}
	meshKinds()[kind].read(d, spec)
}

// meshEmbedded reads the experiment in a Schedule or a workflow template. kind is the value of typeField.
func (d *draft) meshEmbedded(parent fields, typeField, kind string) {
	member := meshKinds()[kind].member
	if member == "" {
		d.reject(parent.at(typeField), "%q is not supported: use one of %s", kind, meshKindNames())
		parent.skip()
		return
	}
	d.mesh(kind, parent.object(member))
}

// meshMode converts mode and value to the number of targets.
func (d *draft) meshMode(spec fields) {
	mode := spec.text("mode")
	value := spec.text("value")
	path := spec.at("value")
	switch mode {
	case "one", "all":
		if mode == "all" {
			d.count(spec.at("mode"), "100", "%")
		}
		if value != "" {
			d.note(path, "ignored, as in Chaos Mesh with mode %s", mode)
		}
	case "fixed":
		d.count(path, value, "")
	case "fixed-percent":
		d.count(path, value, "%")
	case "random-max-percent":
		d.reject(spec.at("mode"), "Mooring cannot target a random percentage of the instances: use fixed-percent")
	default:
		d.reject(spec.at("mode"), "%q must be one, all, fixed or fixed-percent", mode)
	}
}

const byLabel = "Mooring selects pods only by label and name: use labelSelectors or pods"

// meshSelector converts the pod selector.
func (d *draft) meshSelector(s fields) {
	spaces := s.texts("namespaces")
	pods := s.object("pods")
	if named := pods.names(); len(named) > 0 {
		d.inNamespace(pods.path, named...)
		d.target.Pods = pods.texts(d.namespace)
		if len(d.target.Pods) == 0 {
			d.reject(pods.path, "no pods are listed for namespace %s", d.namespace)
		}
		pods.drop("ignored: these pods are in another namespace", named...)
		s.drop("ignored, as in Chaos Mesh when pods are listed", "labelSelectors", "expressionSelectors", "fieldSelectors",
			"podPhaseSelectors", "nodes", "nodeSelectors", "annotationSelectors")
		return
	}

	if len(spaces) == 0 && d.sourceNamespace != "" {
		spaces = []string{d.sourceNamespace}
	}

	d.inNamespace(s.at("namespaces"), spaces...)
	d.target.Selector = labelSelector(s)
	by := s.object("fieldSelectors")
	if name := by.text("metadata.name"); name != "" {
		d.target.Pods = []string{name}
	}

	by.rejectIfSet(byLabel, by.names()...)
	if phases := s.texts("podPhaseSelectors"); len(phases) > 0 && !slices.Contains(phases, "Running") {
		d.reject(s.at("podPhaseSelectors"), "Mooring targets only running instances: add Running")
	} else if len(phases) > 1 {
		d.note(s.at("podPhaseSelectors"), "only running instances are targeted")
	}
	s.rejectIfSet(byLabel, "nodes", "nodeSelectors", "annotationSelectors")
}

// labelSelector returns nil if the selector has no label requirements.
func labelSelector(s fields) *metav1.LabelSelector {
	l := &metav1.LabelSelector{MatchLabels: s.labels("labelSelectors")}
	for _, e := range s.list("expressionSelectors") {
		l.MatchExpressions = append(l.MatchExpressions, metav1.LabelSelectorRequirement{
			Key: e.text("key"), Operator: metav1.LabelSelectorOperator(e.text("operator")), Values: e.texts("values"),
		})
	}
	if len(l.MatchLabels)+len(l.MatchExpressions) == 0 {
		return nil
	}
	return l
}

// meshPod reads the fault of a PodChaos.
func (d *draft) meshPod(spec fields) {
	grace, _ := spec.integer("gracePeriod", 0, 3600)
	switch action := spec.text("action"); action {
	case "pod-kill":
		if grace == 0 {
			grace = 1
			d.note(spec.at("gracePeriod"), "set to 1s instead of 0, so that the replacement cannot start while the old server still runs")
		}
		d.add("pod-kill", map[string]string{"grace": fmt.Sprintf("%ds", grace)})
		d.note(d.durationPath, "%s", podKillDuration)
	case "container-kill":
		d.add("container-kill", map[string]string{})
		d.note(d.durationPath, "the container is killed once; the duration is only a timeout")
	case "pod-failure":
		d.add("freeze", map[string]string{})
		d.note(spec.at("action"), "converted to freeze: the server is suspended instead of stopped, "+
			"so connections hang instead of being refused, and no crash recovery follows")
	default:
		d.reject(spec.at("action"), "%q must be pod-kill, container-kill or pod-failure", action)
	}
}

const podKillDuration = "the pod is deleted once; the duration is the timeout for its replacement"

// meshDNS reads the fault of a DNSChaos.
func (d *draft) meshDNS(spec fields) {
	if patterns := spec.texts("patterns"); len(patterns) > 0 && !slices.Contains(patterns, "*") {
		d.widen(spec.at("patterns"), "DNS faults affect all names instead of "+strings.Join(patterns, ", "), "remove patterns")
	}

	switch action := spec.text("action"); action {
	case "error":
		d.add("dns-error", map[string]string{})
	case "random":
		d.add("dns-wrong", map[string]string{})
		d.note(spec.at("action"), "every name resolves to 192.0.2.1 instead of a random address")
	default:
		d.reject(spec.at("action"), "%q must be error or random", action)
	}
}

// meshTime reads the fault of a TimeChaos.
func (d *draft) meshTime(spec fields) {
	if clocks := spec.texts("clockIds"); len(clocks) > 0 && !slices.Contains(clocks, "CLOCK_REALTIME") {
		d.reject(spec.at("clockIds"), "clockSkew shifts only the wall clock: add CLOCK_REALTIME")
	} else if len(clocks) > 1 {
		d.note(spec.at("clockIds"), "only the wall clock (CLOCK_REALTIME) is shifted")
	}
	accept := d.acceptDamage(spec.at("timeOffset"), "clockSkew")
	d.add("clock-skew", map[string]string{"offset": spec.text("timeOffset"), "accept": accept})
	d.note(spec.at("timeOffset"), "clockSkew supports only PostgreSQL and Redis servers")
}
