package importer

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// ingressWarning is the warning for faults that affect outgoing packets in the original tool.
const ingressWarning = "the instance's incoming packets are affected instead of its outgoing packets"

// bladeTraffic converts the matchers that select connections, and adds them to params.
func (d *draft) bladeTraffic(m fields, params map[string]string) map[string]string {
	params["peers"] = d.peers(m.at("destination-ip"), words(m.text("destination-ip")))
	local := m.text("local-port")
	remote := m.text("remote-port")
	params["ports"] = d.ports(m.path, local+","+remote)
	if params["ports"] != "" {
		d.widen(m.path, "Mooring matches a port at either end of a connection", "select the traffic by address only")
	}

	m.rejectIfSet("exclusions are not supported: list the affected peers in destination-ip", "exclude-port", "exclude-ip")
	m.rejectIfSet("Mooring cannot restrict a fault to one protocol: remove this matcher", "protocol")
	d.onlyInterface(m.at("interface"), m.text("interface"))
	m.drop(bladeOnly, "force", "ignore-peer-port")
	if params["direction"] == "" {
		d.note(m.path, "%s", ingressWarning)
	}
	return params
}

func (d *draft) bladeLoss(m fields) {
	d.add("net-loss", d.bladeTraffic(m, map[string]string{"percent": m.text("percent"), "direction": "from"}))
}

// maxPorts is the maximum number of ports in a fault.
const maxPorts = 16

// ports expands a list of ports and port ranges, such as 8000-8003.
func (d *draft) ports(path, text string) string {
	var all []int
	for _, word := range words(text) {
		from, to, isRange := strings.Cut(word, "-")
		if !isRange {
			to = from
		}

		low, err := strconv.ParseUint(from, 10, 16)
		high, wrong := strconv.ParseUint(to, 10, 16)
		if err != nil || wrong != nil || low == 0 || high < low || high-low >= maxPorts {
			d.reject(path, "%q must be a port or a range of up to %d ports, such as 8000-8003", word, maxPorts)
			continue
		}

		for p := int(low); p <= int(high); p++ {
			all = append(all, p)
		}
	}

	slices.Sort(all)
	var out []string
	for _, p := range slices.Compact(all) {
		out = append(out, strconv.Itoa(p))
	}
	return strings.Join(out, ",")
}

// milliseconds converts a matcher in milliseconds to a duration string.
func milliseconds(m fields, name string) string {
	if s := m.text(name); s != "" {
		return s + "ms"
	}
	return ""
}

func (d *draft) bladeDelay(m fields) {
	d.add("net-delay", d.bladeTraffic(m, map[string]string{"delay": milliseconds(m, "time"), "jitter": milliseconds(m, "offset")}))
}

func (d *draft) bladeReorder(m fields) {
	d.add("net-reorder", d.bladeTraffic(m, map[string]string{"percent": m.text("percent"), "delay": milliseconds(m, "time")}))
	m.drop(uncorrelated, "correlation")
	if gap := m.text("gap"); gap != "" && gap != "0" && gap != "1" {
		d.widen(m.at("gap"), "Mooring can reorder any packet", "set gap to 1")
	}
}

// bladeDrop converts a firewall rule. The direction determines whether the peer is the source or the
// destination.
func (d *draft) bladeDrop(m fields) {
	direction := ""
	peer := ""
	self := ""
	switch way := m.text("network-traffic"); way {
	case "in":
		direction = "to"
		peer = "source"
		self = "destination"
	case "out":
		direction = "from"
		peer = "destination"
		self = "source"
	default:
		d.reject(m.at("network-traffic"), "%q must be in or out", way)
		m.skip()
		return
	}

	theirs := m.text(peer + "-port")
	own := m.text(self + "-port")
	if theirs != "" && own != "" {
		d.reject(m.at(peer+"-port"), "cannot be combined with %s-port: remove one of them", self)
	}

	m.rejectIfSet("Mooring cannot filter by the instance's own address: remove this matcher", self+"-ip")
	m.rejectIfSet("Mooring cannot filter packets by content: remove this matcher", "string-pattern")
	params := map[string]string{
		"direction": direction,
		"peers":     d.peers(m.at(peer+"-ip"), words(m.text(peer+"-ip"))),
		"ports":     d.ports(m.path, theirs+own),
	}
	if params["ports"] != "" {
		d.widen(m.path, "Mooring matches a port at either end of a connection", "select the traffic by address only")
	}
	d.add("net-partition", params)
}

func (d *draft) bladeFill(m fields) {
	if percent := m.text("percent"); percent == "100" {
		m.drop("ignored: percent takes precedence", "reserve")
		d.add("disk-fill", map[string]string{"free": "0"})
	} else {
		reserve, given := m.integer("reserve", 0, 1<<30)
		if percent != "" || !given {
			d.reject(m.path, "diskFill needs the amount of space to leave free: specify reserve, or a percent of 100")
		}
		d.add("disk-fill", map[string]string{"free": strconv.FormatInt(reserve, 10) + "Mi"})
	}

	if dir := path.Clean("/" + m.text("path")); d.options.DataDir == "" || dir != path.Clean("/"+d.options.DataDir) {
		d.reject(m.at("path"), "Mooring affects only the database's data volume: if it is mounted at %q, pass --data-dir %[1]s", dir)
	}

	m.drop("ignored: percent and reserve take precedence", "size")
	m.drop("ignored: the space is released when the fault ends", "retain-handle")
}

func (d *draft) bladeCPU(m fields) {
	cpus := m.text("cpu-count")
	// A list of CPUs takes precedence over the count, and limits the load in the same way.
	for _, name := range []string{"cpu-list", "cpu-index"} {
		if list := m.text(name); list != "" {
			cpus = strconv.Itoa(d.countCPUs(m.at(name), list))
			d.note(m.at(name), "the load is limited to %s CPUs, but is not pinned to them", cpus)
		}
	}

	d.add("cpu-burn", map[string]string{"percent": m.text("cpu-percent"), "cpu": cpus})
	d.note(m.at("cpu-percent"), "the load is a percentage of the instance's CPU limit, or of the CPU count if that is lower, "+
		"in addition to the database's usage; the instance must have a CPU limit")
	m.drop("ignored: the load starts immediately", "climb-time")
}

func (d *draft) countCPUs(path, list string) int {
	count := 0
	for _, word := range words(list) {
		from, to, _ := strings.Cut(word, "-")
		low, errLow := strconv.ParseUint(from, 10, 16)
		high, errHigh := strconv.ParseUint(cmp.Or(to, from), 10, 16)
		if errLow != nil || errHigh != nil || high < low {
			d.reject(path, "%q must be a list of CPUs, such as 0,2-3", list)
			return 0
		}
		count += int(high-low) + 1
	}
	return count
}

func (d *draft) bladeMemory(m fields) {
	params := map[string]string{"percent": m.text("mem-percent")}
	if params["percent"] == "" {
		params["percent"] = "100"
		if reserve, given := m.integer("reserve", 0, 1<<30); given {
			params["free"] = strconv.FormatInt(reserve, 10) + "Mi"
		}
	}
	d.add("memory-load", params)
	d.note(m.path, "the fault releases memory when the database needs it")
	m.drop("ignored: mem-percent takes precedence", "reserve")
	m.drop("ignored: memoryLoad has no such option", "mode", "rate", "include-buffer-cache", "avoid-being-killed")
}

func (d *draft) bladeKill(m fields) {
	number := m.text("signal")
	signal, known := map[string]string{
		"": "KILL", "1": "HUP", "2": "INT", "3": "QUIT", "4": "ILL", "6": "ABRT", "7": "BUS", "8": "FPE", "9": "KILL", "10": "USR1",
		"11": "SEGV", "12": "USR2", "13": "PIPE", "14": "ALRM", "15": "TERM", "24": "XCPU", "25": "XFSZ",
	}[number]
	if !known {
		d.reject(m.at("signal"), "%q is not a supported signal: use 1-4, 6-15, 24 or 25", number)
	}
	d.add("process-kill", map[string]string{"signal": signal})
	d.bladeProcess(m, "the signal is sent to the database server's main process")
}

func (d *draft) bladeStop(m fields) {
	d.add("freeze", map[string]string{})
	d.bladeProcess(m, "all processes of the instance are suspended")
}

// isServer reports whether a process name belongs to a database server. Redis and Valkey share an
// executable with their check-rdb tools, but never run under that name.
func isServer(name string) bool {
	return !strings.HasSuffix(name, "-check-rdb") && slices.ContainsFunc(state.Engines(), func(f state.EngineFacts) bool {
		return slices.Contains(f.Engine.Traits().Executables, name)
	})
}

// bladeProcess rejects any process other than a database server, and warns about the effect on it.
func (d *draft) bladeProcess(m fields, happens string) {
	name := cmp.Or(m.text("process"), m.text("process-cmd"))
	if !isServer(path.Base(name)) {
		d.reject(m.at("process"), "%q must be a database server, such as mysqld: Mooring affects no other process", name)
	}
	d.note(m.at("process"), "%s", happens)
	m.rejectIfSet("Mooring affects only the database server: remove this matcher", "local-port", "exclude-process", "pid")
	m.drop("ignored: Mooring finds the server process itself", "process-cmd", "count", "ignore-not-found", "signal")
}

func (d *draft) bladeDelete(m fields) {
	d.add("pod-kill", map[string]string{})
	d.note(m.at("timeout"), "%s", podKillDuration)
}
