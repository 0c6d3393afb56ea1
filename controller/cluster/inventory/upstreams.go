package inventory

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// resolveUpstreams finds the pod at the address that each replica reports. It leaves an ambiguous one unresolved.
func resolveUpstreams(cluster []*Member) {
	if !slices.ContainsFunc(cluster, func(m *Member) bool { return m.replication.GetUpstream() != "" }) {
		return
	}

	hosts := indexHosts(cluster)
	for _, m := range cluster {
		host, port, err := net.SplitHostPort(m.replication.GetUpstream())
		if err != nil {
			continue
		}
		found := slices.DeleteFunc(hosts.at(host, port, m.Pod.Namespace), func(o *Member) bool { return o == m })
		if len(found) == 1 {
			m.Upstream = found[0].Pod.Name
		}
	}
}

// hostIndex has members by each of their IP addresses, and by the name of their pod.
type hostIndex map[string][]*Member

func indexHosts(members []*Member) hostIndex {
	index := hostIndex{}
	for _, m := range members {
		for _, host := range append(kube.AllPodIPs(m.Pod), m.Pod.Name) {
			index[host] = append(index[host], m)
		}
	}
	return index
}

// at returns the members at an address. Pods on the host's network differ only in their ports. "0" is any port.
func (index hostIndex) at(host, port, namespace string) []*Member {
	isPort := func(n uint32) bool { return port == "0" || strconv.Itoa(int(n)) == port }
	return slices.DeleteFunc(slices.Clone(index[shortHost(host, namespace)]), func(m *Member) bool {
		return len(m.ports) > 0 && !slices.ContainsFunc(m.ports, isPort)
	})
}

// standby returns the member that a primary's standby is, or nil. Operators name a standby after its pod.
func (index hostIndex) standby(s *agentpb.Standby, namespace string) *Member {
	for _, found := range [][]*Member{index[s.GetName()], index.at(s.GetHost(), fmt.Sprint(s.GetPort()), namespace)} {
		if len(found) == 1 {
			return found[0]
		}
	}
	return nil
}

// shortHost reduces POD.SERVICE and POD.SERVICE.NAMESPACE.DOMAIN to the pod's name.
func shortHost(host, namespace string) string {
	parts := strings.Split(host, ".")
	if net.ParseIP(host) == nil && (len(parts) <= 2 || parts[2] == namespace) {
		return parts[0]
	}
	return host
}

// replicaSets groups the members that upstreams and replication groups connect. Each set starts with its source.
func replicaSets(cluster []*Member) (sets [][]*Member) {
	parent := map[string]string{}
	root := func(name string) string {
		for parent[name] != "" {
			name = parent[name]
		}
		return name
	}
	for _, m := range cluster {
		for _, other := range []string{m.Upstream, qualified("group ", m.replication.GetGroup())} {
			if own := root(m.Pod.Name); other != "" && own != root(other) {
				parent[own] = root(other)
			}
		}
	}

	sorted := slices.SortedFunc(slices.Values(cluster), func(a, b *Member) int {
		return cmp.Or(cmp.Compare(RoleOrder(b.ReportedRole), RoleOrder(a.ReportedRole)), cmp.Compare(a.Pod.Name, b.Pod.Name))
	})
	index := map[string]int{}
	for _, m := range sorted {
		key := root(m.Pod.Name)
		if _, ok := index[key]; !ok {
			index[key] = len(sets)
			sets = append(sets, nil)
		}
		sets[index[key]] = append(sets[index[key]], m)
	}
	return sets
}

// nameReplicaSets gives each set a shard. A set keeps the shard that its members had, so a member that is down or
// deposed stays with its copies. A new shard is named after its first primary.
func nameReplicaSets(cluster []*Member) {
	if !slices.ContainsFunc(cluster, func(m *Member) bool { return m.replication != nil }) {
		return
	}

	sets := replicaSets(cluster)
	names := shardNames{used: map[string]bool{}, led: map[string]bool{}, followed: map[string]bool{}}
	for _, m := range cluster {
		if m.shardSource == shardProbed {
			names.used[m.Shard] = true
			names.led[m.Shard] = names.led[m.Shard] || m.ReportedRole == v1alpha1.Primary
		}
	}

	for _, set := range sets {
		name := names.choose(set)
		if name == "" {
			continue
		}
		for _, m := range set {
			m.Shard = name
			m.shardSource = shardProbed
		}
	}

	// Only a cluster's single shard has the cluster's name, which assumeOneShard restores.
	renamed := ""
	for _, m := range slices.Concat(sets...) {
		if m.shardSource == shardProbed && m.Shard == m.Cluster {
			renamed = cmp.Or(renamed, names.unused(m.Pod.Name))
			m.Shard = renamed
		}
	}
}

// shardNames tracks the shards of a cluster: all of them, those with a primary, and those whose primary has replicas.
type shardNames struct{ used, led, followed map[string]bool }

// choose returns the shard of a replica set, or "" if it is unknown.
func (n shardNames) choose(set []*Member) string {
	source := set[0]
	leads := source.ReportedRole == v1alpha1.Primary && source.replication != nil
	followed := leads && len(set) > 1
	for _, m := range set {
		moved := m != source && leads && n.led[m.Shard] && m.ReportedRole != v1alpha1.Primary
		split := followed && n.followed[m.Shard]
		if m.shardSource == shardProbed && !moved && !split {
			n.followed[m.Shard] = n.followed[m.Shard] || followed
			return m.Shard
		}
	}

	// Replicas alone can be part of any shard.
	if !leads && source.replication.GetGroup() == "" {
		return ""
	}

	name := n.unused(source.Pod.Name)
	n.used[name] = true
	return name
}

func (n shardNames) unused(pod string) string {
	name := pod
	for i := 2; n.used[name]; i++ {
		name = fmt.Sprint(pod, ".", i)
	}
	return name
}
