package importer

import (
	"cmp"
	"maps"
	"math"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// onlyInterface rejects any interface other than eth0, because it would carry only part of the pod's
// traffic.
func (d *draft) onlyInterface(path, name string) {
	if name != "" && name != "eth0" {
		d.reject(path, "Mooring cannot restrict a fault to interface %s: remove this field", name)
	}
}

// meshNetwork reads the fault of a NetworkChaos.
func (d *draft) meshNetwork(spec fields) {
	action := spec.text("action")
	direction := spec.text("direction")
	toward, known := map[string]string{"": "from", "to": "from", "from": "to", "both": "both"}[direction]
	if !known {
		d.reject(spec.at("direction"), "%q must be to, from or both", direction)
	}

	params := d.meshPeers(spec)
	for _, name := range []string{"device", "targetDevice"} {
		d.onlyInterface(spec.at(name), spec.text(name))
	}

	// Chaos Mesh applies all of these impairments together, regardless of which one the action names.
	shapes := []string{"delay", "loss", "duplicate", "corrupt", "rate"}
	switch {
	case action == "partition":
		params["direction"] = toward
		d.add("net-partition", params)
		spec.drop("ignored, as in Chaos Mesh with action partition", append(shapes, "bandwidth")...)
		return
	case action == "bandwidth":
		shapes = []string{"bandwidth"}
		spec.drop("ignored, as in Chaos Mesh with action bandwidth", "delay", "loss", "duplicate", "corrupt", "rate")
	case action != "netem" && !slices.Contains(shapes, action):
		d.reject(spec.at("action"), "%q must be delay, loss, duplicate, corrupt, partition, bandwidth or netem", action)
		spec.skip()
		return
	default:
		spec.drop("ignored, as in Chaos Mesh with action "+action, "bandwidth")
	}

	shapes = slices.DeleteFunc(shapes, func(shape string) bool {
		absent := blank(spec.unread[shape])
		if absent {
			spec.take(shape)
		}
		return absent
	})
	if len(shapes) == 0 {
		d.reject(spec.at("action"), "%s requires at least one of delay, loss, duplicate, corrupt, rate and bandwidth", action)
		return
	}

	line := map[string]string{}
	for _, shape := range shapes {
		d.meshShape(shape, spec.object(shape), line)
	}

	switch _, lossy := line["loss"]; {
	case lossy && len(line) == 1:
		params["direction"] = toward
	case toward == "from":
		d.note(spec.at("direction"), "%s", ingressWarning)
	case toward == "both":
		d.note(spec.at("direction"), "only the instance's incoming packets are affected")
	}
	d.addImpairment(line, params)
}

// meshShape converts one impairment, such as delay or loss, to parameters of net-impair.
func (d *draft) meshShape(shape string, s fields, line map[string]string) {
	s.drop(uncorrelated, "correlation")
	switch shape {
	case "delay":
		line["delay"] = s.text("latency")
		if jitter := s.text("jitter"); !blank(jitter) {
			line["jitter"] = jitter
		}

		r := s.object("reorder")
		share := r.text("reorder")
		if blank(share) {
			r.take("gap")
			r.take("correlation")
			return
		}

		line["reorder"] = share
		r.drop(uncorrelated, "correlation")
		if gap := r.text("gap"); gap != "" && gap != "0" && gap != "1" {
			d.widen(r.at("gap"), "Mooring can reorder any packet", "set gap to 1")
		}
	case "rate", "bandwidth":
		line["rate"] = d.rate(s.at("rate"), s.text("rate"))
		s.drop("ignored: Mooring sizes the queue itself", "limit", "buffer", "peakrate", "minburst")
	default:
		line[shape] = s.text(shape)
	}
}

// addImpairment adds the fault for a set of impairments: a specific kind if one matches, and otherwise
// net-impair.
func (d *draft) addImpairment(line, traffic map[string]string) {
	kind := "net-impair"
	params := line
	switch names := strings.Join(slices.Sorted(maps.Keys(line)), " "); names {
	case "delay", "delay jitter":
		kind = "net-delay"
	case "delay reorder":
		kind = "net-reorder"
		params = map[string]string{"delay": line["delay"], "percent": line["reorder"]}
	case "rate":
		kind = "net-bandwidth"
	case "loss", "duplicate", "corrupt":
		kind = "net-" + names
		params = map[string]string{"percent": line[names]}
	default:
		maps.DeleteFunc(line, func(_, value string) bool { return blank(value) })
	}

	maps.Copy(params, traffic)
	d.add(kind, params)
}

const uncorrelated = "ignored: each packet is affected independently"

// tcRate matches the units of tc, to which Chaos Mesh passes the rate. There, bps means bytes per second.
var tcRate = regexp.MustCompile(`^([0-9]+(?:\.[0-9]+)?)(?:([kmgt])(i?))?(bit|bps)$`)

// rate converts a rate to bytes per second.
func (d *draft) rate(path, text string) string {
	match := tcRate.FindStringSubmatch(strings.ToLower(strings.ReplaceAll(text, " ", "")))
	if match == nil {
		d.reject(path, "%q must be a rate with a unit, such as 1mbps (bytes) or 8mbit (bits)", text)
		return ""
	}

	rate, _ := strconv.ParseFloat(match[1], 64)
	base := 1000.0
	if match[3] == "i" {
		base = 1024
	}
	if match[2] != "" {
		rate *= math.Pow(base, float64(1+strings.Index("kmgt", match[2])))
	}
	if match[4] == "bit" {
		rate /= 8
	}
	return strconv.FormatFloat(rate, 'f', 0, 64)
}

// meshPeers reads the other end of the affected connections.
func (d *draft) meshPeers(spec fields) map[string]string {
	external := spec.texts("externalTargets")
	target := spec.object("target")
	if len(target.unread) == 0 {
		if len(external) == 0 {
			d.note(spec.path, "traffic with the node and the API server is not affected")
		}
		return map[string]string{"peers": d.peers(spec.at("externalTargets"), external)}
	}
	if len(external) > 0 {
		d.reject(spec.at("externalTargets"), "cannot be combined with target: split the experiment in two")
	}

	switch mode, value := target.text("mode"), target.text("value"); {
	case mode == "all", mode == "fixed-percent" && value == "100":
	case slices.Contains([]string{"one", "fixed", "fixed-percent", "random-max-percent"}, mode):
		d.widen(target.at("mode"), "peerPods includes all matching pods", "use mode all with labels that match only the intended peers")
	default:
		d.reject(target.at("mode"), "%q must be all", mode)
	}

	s := target.object("selector")
	params := map[string]string{"peer-namespace": d.peerNamespace(s)}
	labels := labelSelector(s)
	if selector, err := metav1.LabelSelectorAsSelector(labels); err != nil {
		d.reject(s.path, "invalid selector: %s", oneLine(err))
	} else if labels == nil {
		d.reject(s.path, "specify at least one label in labelSelectors or expressionSelectors")
	} else {
		params["peer-pods"] = selector.String()
	}

	s.rejectIfSet("Mooring selects peers only by label: use labelSelectors",
		"pods", "fieldSelectors", "podPhaseSelectors", "nodes", "nodeSelectors", "annotationSelectors")
	return params
}

// peerNamespace returns the namespace of a target selector, or "" if it is that of the instances.
func (d *draft) peerNamespace(s fields) string {
	namespaces := slices.Compact(slices.Sorted(slices.Values(s.texts("namespaces"))))
	namespace := cmp.Or(d.sourceNamespace, d.options.Namespace)
	if len(namespaces) > 0 {
		namespace = namespaces[0]
	}

	switch {
	case len(namespaces) > 1:
		d.reject(s.at("namespaces"), "peers must be in one namespace: write one experiment for each of %s", strings.Join(namespaces, ", "))
	case namespace == d.namespace:
		return ""
	case namespace == "":
		d.reject(s.at("namespaces"), "the namespace of the peers is unknown: specify it here or in metadata.namespace")
	}
	return namespace
}

// peers validates IP addresses and CIDR ranges, and returns them as a sorted list.
func (d *draft) peers(path string, all []string) string {
	var out []string
	for _, word := range all {
		one, err := netip.ParsePrefix(word)
		text := one.String()
		if err != nil {
			var a netip.Addr
			a, err = netip.ParseAddr(word)
			text = a.String()
		}
		if err != nil || strings.Contains(text, "%") {
			d.reject(path, "%q must be an IP address or a CIDR range: host names and ports are not supported", word)
			continue
		}
		out = append(out, text)
	}

	slices.Sort(out)
	return strings.Join(slices.Compact(out), ",")
}
