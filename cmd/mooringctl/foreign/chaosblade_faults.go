package foreign

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"
)

// received is said where the other tool delays what is sent.
const received = "it is what the instance receives that is disturbed, not what it sends"

// bladeTraffic reads which connections are meant, and adds that to the parameters.
func (d *draft) bladeTraffic(m fields, params map[string]string) map[string]string {
	params["peers"] = d.peers(m.at("destination-ip"), words(m.text("destination-ip")))
	local, remote := m.text("local-port"), m.text("remote-port")
	params["ports"] = d.ports(m.path, local+","+remote)
	if params["ports"] != "" {
		d.note(m.path, "ports count at either end of a connection")
	}
	m.spare("Mooring has no exceptions: say with destination-ip and local-port which connections are meant", "exclude-port", "exclude-ip")
	m.spare("Mooring does not tell protocols apart: leave it out", "protocol")
	d.onlyInterface(m.at("interface"), m.text("interface"))
	m.drop("left out, as it is about ChaosBlade itself", "force", "ignore-peer-port")
	if params["direction"] == "" {
		d.note(m.path, "%s", received)
	}
	return params
}

func (d *draft) bladeLoss(m fields) {
	d.add("net-loss", d.bladeTraffic(m, map[string]string{"percent": m.text("percent"), "direction": "from"}))
}

// maxPorts is how many a fault can name.
const maxPorts = 16

// ports reads numbers and ranges such as 8000-8003.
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
			d.refuse(path, "%q must be a port or up to %d of them such as 8000-8003", word, maxPorts)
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

// milliseconds reads a time in them.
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
	m.drop("left out: each packet is a new draw", "correlation")
	if gap := m.text("gap"); gap != "" && gap != "0" && gap != "1" {
		d.refuse(m.at("gap"), "%s spares packets, which Mooring cannot: leave it out", gap)
	}
}

// bladeDrop reads rules of a firewall, in which source and destination change sides with the
// direction.
func (d *draft) bladeDrop(m fields) {
	direction, peer, self := "", "", ""
	switch way := m.text("network-traffic"); way {
	case "in":
		direction, peer, self = "to", "source", "destination"
	case "out":
		direction, peer, self = "from", "destination", "source"
	default:
		d.refuse(m.at("network-traffic"), "%q must be in or out, so that it is clear who is at the other end", way)
		return
	}
	theirs, own := m.text(peer+"-port"), m.text(self+"-port")
	if theirs != "" && own != "" {
		d.refuse(m.at(peer+"-port"), "Mooring knows ports at either end and not at both: leave out this one or %s-port", self)
	}
	m.spare("that is the instance itself: leave it out", self+"-ip")
	m.spare("Mooring does not look for words in packets: leave it out", "string-pattern")
	params := map[string]string{"direction": direction, "peers": d.peers(m.at(peer+"-ip"), words(m.text(peer+"-ip"))), "ports": d.ports(m.path, theirs+own)}
	if params["ports"] != "" {
		d.note(m.path, "ports count at either end of a connection")
	}
	d.add("net-partition", params)
}

func (d *draft) bladeFill(m fields) {
	if percent := m.text("percent"); percent == "100" {
		m.drop("left out, as percent comes first", "reserve")
		d.add("disk-fill", map[string]string{"free": "0"})
	} else {
		reserve, given := m.whole("reserve", 0, 1<<30)
		if percent != "" || !given {
			d.refuse(m.path, "Mooring fills a file system up to what is left free: give reserve, or a percent of 100, and neither size nor another percent")
		}
		d.add("disk-fill", map[string]string{"free": strconv.FormatInt(reserve, 10) + "Mi"})
	}
	d.onData(m.at("path"), m.text("path"))
	m.drop("left out, as percent and reserve come first", "size")
	m.drop("left out: the file has no name and ends with the fault", "retain-handle")
}

func (d *draft) bladeCPU(m fields) {
	d.add("cpu-burn", map[string]string{"percent": m.text("cpu-percent"), "cpu": m.text("cpu-count")})
	d.note(m.at("cpu-percent"), "it is a share of the instance's CPU limit, or of cpu-count cores where that is less, on top of what the database uses; there must be a limit")
	m.drop("left out: the load is on all CPUs, and at once", "cpu-list", "cpu-index", "climb-time")
}

func (d *draft) bladeMemory(m fields) {
	params := map[string]string{"percent": m.text("mem-percent")}
	if params["percent"] == "" {
		params["percent"] = "100"
		if reserve, given := m.whole("reserve", 0, 1<<30); given {
			params["free"] = strconv.FormatInt(reserve, 10) + "Mi"
		}
	}
	d.add("memory-load", params)
	d.note(m.path, "memory is given back when the database needs it")
	m.drop("left out, as mem-percent comes first", "reserve")
	m.drop("left out", "mode", "rate", "include-buffer-cache", "avoid-being-killed")
}

func (d *draft) bladeKill(m fields) {
	number := m.text("signal")
	signal, known := map[string]string{
		"": "KILL", "1": "HUP", "2": "INT", "3": "QUIT", "4": "ILL", "6": "ABRT", "7": "BUS", "8": "FPE", "9": "KILL", "10": "USR1",
		"11": "SEGV", "12": "USR2", "13": "PIPE", "14": "ALRM", "15": "TERM", "24": "XCPU", "25": "XFSZ",
	}[number]
	if !known {
		d.refuse(m.at("signal"), "%q is no signal that Mooring sends: they are those that end a server or ask something of it, by number", number)
	}
	d.add("process-kill", map[string]string{"signal": signal})
	d.bladeProcess(m, "the signal goes to the first process of the database server")
}

func (d *draft) bladeStop(m fields) {
	d.add("freeze", map[string]string{})
	d.bladeProcess(m, "all processes of the instance stand still")
}

// servers are how the programs of databases are called.
func servers() []string {
	return []string{"postgres", "postmaster", "gaussdb", "kingbase", "mysqld", "mariadbd", "tidb-server", "tikv-server", "observer", "redis-server", "valkey-server", "mongod", "ferretdb"}
}

// bladeProcess makes sure that it is the database server that is meant, and says what happens
// to it.
func (d *draft) bladeProcess(m fields, happens string) {
	name := cmp.Or(m.text("process"), m.text("process-cmd"))
	if !slices.Contains(servers(), path.Base(name)) {
		d.refuse(m.at("process"), "%q is no database server, and Mooring touches no other process: it must be one such as mysqld", name)
	}
	d.note(m.at("process"), "%s", happens)
	m.spare("Mooring touches the database server alone: leave it out", "local-port", "exclude-process")
	m.drop("left out", "process-cmd", "count", "ignore-not-found", "signal")
}

func (d *draft) bladeDelete(m fields) {
	d.add("pod-kill", map[string]string{})
	d.note(m.at("timeout"), "that is how long another pod is waited for")
}
