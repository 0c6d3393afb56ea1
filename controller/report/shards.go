package report

import (
	"fmt"
	"slices"
)

// Title names the database cluster, and the shard if it has another name.
func (c *Cluster) Title() string {
	if c.Shard == "" || c.Shard == c.Name {
		return c.Name
	}
	return fmt.Sprintf("%s (shard %s)", c.Name, c.Shard)
}

// addShard adds a targeted shard to the report, once.
func (r *Report) addShard(cluster, shard string) {
	same := func(c Cluster) bool { return c.Name == cluster && c.Shard == shard }
	if cluster != "" && !slices.ContainsFunc(r.Clusters, same) {
		r.Clusters = append(r.Clusters, Cluster{Name: cluster, Shard: shard})
	}
}

// addMember adds an instance to each targeted shard to which it may belong.
func (r *Report) addMember(m Member) {
	for i := range r.Clusters {
		c := &r.Clusters[i]
		if c.Name == m.cluster && (c.Shard == m.shard || c.Shard == "" || m.shard == "") {
			c.Members = append(c.Members, m)
		}
	}
}

// mixedShards explains why a responding primary may not hold the target's data, or returns "".
func (c *Cluster) mixedShards() string {
	const remedy = "set `shardLabel` in the DatabasePolicy, or check its probe"
	var primaries []string
	known := true
	inGroup := false
	unchanged := false
	unheard := ""
	for _, m := range c.Members {
		switch role := m.initialRole(); {
		case role == Primary:
			primaries = append(primaries, m.Pod)
			unchanged = m.Roles[len(m.Roles)-1].At <= 0
		case role == Untold && m.target:
			unheard = m.Pod
		}
		known = known && m.shard != ""
		inGroup = inGroup || m.inGroup
	}

	switch {
	case len(primaries) > 1 && !(known && inGroup):
		return fmt.Sprintf("%s and %s were both primaries before the fault, and may belong to different shards: %s",
			primaries[0], primaries[1], remedy)
	case unchanged && !known && unheard != "":
		return fmt.Sprintf("it is unknown whether %s belongs to the shard of %s: %s", unheard, primaries[0], remedy)
	}
	return ""
}

// initialRole returns a member's role when the fault started.
func (m *Member) initialRole() Role {
	role := Untold
	for _, s := range m.Roles {
		if s.At <= 0 {
			role = s.Role
		}
	}
	return role
}
