package importer

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// bladeFaults maps the target and action of each supported ChaosBlade scenario to the function that
// converts it.
func bladeFaults() map[string]func(*draft, fields) {
	shape := func(kind string) func(*draft, fields) {
		return func(d *draft, m fields) {
			d.add(kind, d.bladeTraffic(m, map[string]string{"percent": m.text("percent")}))
		}
	}
	return map[string]func(*draft, fields){
		"network delay":     (*draft).bladeDelay,
		"network reorder":   (*draft).bladeReorder,
		"network loss":      (*draft).bladeLoss,
		"network duplicate": shape("net-duplicate"),
		"network corrupt":   shape("net-corrupt"),
		"network drop":      (*draft).bladeDrop,
		"disk fill":         (*draft).bladeFill,
		"cpu fullload":      (*draft).bladeCPU,
		"mem load":          (*draft).bladeMemory,
		"process kill":      (*draft).bladeKill,
		"process stop":      (*draft).bladeStop,
		"pod delete":        (*draft).bladeDelete,
	}
}

// bladeAliases maps alternative scenario names to the keys of bladeFaults.
func bladeAliases() map[string]string {
	return map[string]string{"cpu load": "cpu fullload", "cpu fl": "cpu fullload", "process k": "process kill", "process f": "process stop"}
}

// blade returns a draft for each experiment of a ChaosBlade. The first is d itself, which holds the messages
// about the resource as a whole.
func (d *draft) blade(spec fields) []*draft {
	all := []*draft{d}
	list, _ := spec.take("experiments").([]any)
	if len(list) == 0 {
		d.reject(spec.at("experiments"), "specify a list of at least one experiment")
	}

	d.rejectUnknown()
	if len(d.reasons) > 0 {
		return all
	}

	for i, one := range list {
		x := &draft{options: d.options, name: d.name, several: len(list) > 1, path: fmt.Sprintf("spec.experiments[%d]", i)}
		x.report = &report{document: d.document, source: fmt.Sprintf("%s[%d]", d.source, i)}
		members, _ := one.(map[string]any)
		x.bladeExperiment(x.fields(x.path, members))
		all = append(all, x)
	}
	return all
}

func (d *draft) bladeExperiment(e fields) {
	scope := e.text("scope")
	target := e.text("target")
	action := e.text("action")
	e.drop("not copied", "desc")
	what := target + " " + action
	read := bladeFaults()[cmp.Or(bladeAliases()[what], what)]
	if scope != "pod" && scope != "container" || read == nil {
		d.reject(e.path, "%q with scope %q is not supported: use scope pod or container with one of %s",
			what, scope, strings.Join(slices.Sorted(maps.Keys(bladeFaults())), ", "))
		e.skip()
		return
	}

	m := d.matchers(e)
	d.bladeTarget(m)
	d.setDuration(m.at("timeout"), withSeconds(m.text("timeout")))
	read(d, m)
	m.drop(bladeOnly, "chaosblade-path", "chaosblade-override", "chaosblade-deploy-mode", "chaosblade-download-url",
		"is-docker-network", "use-sidecar-container-network", "cgroup-root", "debug", "waiting-time")
	d.inContainer(m.at("container-names"), words(m.text("container-names")))
	m.rejectIfSet("Mooring affects only the database container: name it in container-names", "container-ids", "container-index")
}

const bladeOnly = "ignored: this option configures ChaosBlade itself"

// matchers converts a list of name-value matchers to the fields of one object.
func (d *draft) matchers(e fields) fields {
	m := d.fields(e.at("matchers"), map[string]any{})
	for _, f := range e.list("matchers") {
		name := f.text("name")
		values := f.texts("value")
		if _, twice := m.unread[name]; twice || name == "" {
			d.reject(f.path, "each matcher must have a unique name")
		}
		m.unread[name] = strings.Join(values, ",")
	}
	return m
}

// bladeTarget converts the matchers that select pods.
func (d *draft) bladeTarget(m fields) {
	d.inNamespace(m.at("namespace"), cmp.Or(m.text("namespace"), "default"))
	d.target.Pods = words(m.text("names"))
	values := map[string][]string{}
	for _, pair := range words(m.text("labels")) {
		key, value, ok := strings.Cut(pair, "=")
		if !ok {
			d.reject(m.at("labels"), "%q must be KEY=VALUE", pair)
		}
		values[key] = append(values[key], value)
	}

	if len(values)+len(d.target.Pods) == 0 {
		d.reject(m.path, "no pods are selected: specify names or labels")
	}
	if len(values) > 0 {
		d.target.Selector = &metav1.LabelSelector{}
	}

	for _, key := range slices.Sorted(maps.Keys(values)) {
		if len(values[key]) == 1 {
			metav1.AddLabelToSelector(d.target.Selector, key, values[key][0])
			continue
		}
		// A label with several values matches any of them.
		d.target.Selector.MatchExpressions = append(d.target.Selector.MatchExpressions,
			metav1.LabelSelectorRequirement{Key: key, Operator: metav1.LabelSelectorOpIn, Values: values[key]})
	}

	number := m.text("evict-count")
	percent := m.text("evict-percent")
	switch {
	case number != "" && percent != "":
		d.reject(m.at("evict-count"), "cannot be combined with evict-percent: remove one of them")
	case number != "":
		d.count(m.at("evict-count"), number, "")
	default:
		d.count(m.at("evict-percent"), cmp.Or(percent, "100"), "%")
	}

	m.rejectIfSet("Mooring cannot select pods per group: remove this matcher", "evict-group")
	m.drop("ignored: Mooring always selects instances at random", "random")
}

// words splits a list at commas and spaces.
func words(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ' ' })
}
