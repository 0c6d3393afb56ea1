package chaos

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// anyTraffic selects all connections.
	anyTraffic = "any"
	// maxPeers and maxPorts are large enough for any hand-written list.
	maxPeers = 64
	maxPorts = 16
)

// trafficParams are the parameters of every network fault that narrow it to some
// connections.
func trafficParams() []Param {
	return []Param{
		{
			Name:    "peers",
			Help:    "comma-separated peer addresses and CIDR ranges, or any",
			Default: anyTraffic,
			Example: "10.1.0.0/16,10.2.3.4",
		},
		{Name: "ports", Help: "comma-separated source or destination ports, or any", Default: anyTraffic, Example: "5432"},
	}
}

// netRule returns a builder that applies r to the target's traffic, limited by the peers and ports
// parameters.
func netRule(p *params, r change.NetRule) build {
	r.Peers = p.peers("peers")
	r.Ports = p.ports("ports")
	return netRuleForAll(r)
}

func netRuleForAll(r change.NetRule) build {
	return func(t Target, deadline time.Duration) ([]change.Change, error) {
		if err := checkProxy(t, r); err != nil {
			return nil, err
		}
		return []change.Change{netChange(r, t.Instance, deadline)}, nil
	}
}

// netChange applies a rule to the traffic of one instance.
func netChange(r change.NetRule, in state.Instance, deadline time.Duration) change.Change {
	r.Deadline = deadline
	r.Namespace = &change.NetNamespace{Inode: in.NetNS, PID: in.MainPID, Started: in.MainStarted}
	if in.HostNetwork {
		r.Sockets = &change.NetSockets{Version: in.Cgroup.Version, Path: in.Cgroup.Path, CgroupID: in.Cgroup.ID}
	}
	return change.Change{Class: change.Net, Net: &r}
}

// identifiesTraffic rejects an instance for which discovery has not found what netChange needs.
func identifiesTraffic(in state.Instance) error {
	switch {
	case in.NetNS == 0:
		return fmt.Errorf("the network namespace of instance %q is unknown: retry after the next discovery scan", in.ID)
	case in.HostNetwork && in.Cgroup.Shared != "":
		return fmt.Errorf("instance %q uses the host network and shares its cgroup (%s), so its traffic cannot be "+
			"selected: run it in its own container or service", in.ID, in.Cgroup.Shared)
	case in.HostNetwork && in.Cgroup.ID == 0:
		return fmt.Errorf("instance %q uses the host network and its cgroup ID is unknown: "+
			"retry after the next discovery scan", in.ID)
	}
	return checkMainProcess(in)
}

// peers parses addresses and CIDR ranges. It returns nil for all peers.
func (p *params) peers(name string) []netip.Prefix {
	value, ok := p.values[name]
	if !ok || value == anyTraffic {
		return nil
	}

	var out []netip.Prefix
	for word := range strings.SplitSeq(value, ",") {
		one, err := netip.ParsePrefix(word)
		if a, wrong := netip.ParseAddr(word); wrong == nil && a.Zone() == "" {
			a = a.Unmap()
			one = netip.PrefixFrom(a, a.BitLen())
			err = nil
		}
		if err != nil || one.Addr().Is4In6() || len(out) == maxPeers {
			p.malformed(name, "up to 64 addresses or CIDR ranges, such as 10.1.0.0/16,10.2.3.4, or any")
			return nil
		}
		out = append(out, one.Masked())
	}
	return out
}

// ports parses and sorts port numbers. It returns nil for all ports.
func (p *params) ports(name string) []uint16 {
	value, ok := p.values[name]
	if !ok || value == anyTraffic {
		return nil
	}

	var out []uint16
	for word := range strings.SplitSeq(value, ",") {
		n, err := strconv.ParseUint(word, 10, 16)
		if err != nil || n == 0 || len(out) == maxPorts {
			p.malformed(name, "up to 16 port numbers, such as 5432,5433, or any")
			return nil
		}
		out = append(out, uint16(n))
	}

	slices.Sort(out)
	return slices.Compact(out)
}
