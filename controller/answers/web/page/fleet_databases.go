package page

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	// maxDatabaseTiles keeps the instances on the first screen.
	maxDatabaseTiles = 8
	// databasePeriod is shorter than the default, because every member's agent reads it.
	databasePeriod = 15 * time.Minute
)

type databaseKey struct{ namespace, name string }

// databaseTile has the members of one database.
type databaseTile struct {
	databaseKey
	members []*query.InstanceState
	// shard is the state of the shard that matters the most.
	shard query.ShardState
}

// isShardDown reports whether a shard cannot be written or reached. A database that has failed over is not down.
func isShardDown(s query.ShardState) bool {
	down := []string{string(v1alpha1.ShardNoPrimary), string(v1alpha1.ShardNoMembers), v1alpha1.KindUnreachable}
	return s.Severity != "" && slices.Contains(down, s.Is)
}

func isShardCritical(s query.ShardState) bool { return s.Severity == agentpb.HealthCritical }

// shardRank is higher for a state that matters more.
func shardRank(s query.ShardState) int {
	words, known := stateWords[v1alpha1.ShardState(s.Is)]
	for i, holds := range []bool{
		isShardDown(s), isShardCritical(s), words.level == agentpb.HealthUnknown, s.Severity != "", !known,
		s.Is == string(v1alpha1.ShardNoSpareCopy), s.Is == string(v1alpha1.ShardWritable),
	} {
		if holds {
			return -i
		}
	}
	return math.MinInt
}

// databases shows the first databases above the instances.
func (f Fleet) databases() g.Node {
	tiles := f.databaseTiles()
	if len(tiles) == 0 || f.By == ByDatabase {
		return nil
	}

	shown := g.Map(tiles[:min(len(tiles), maxDatabaseTiles)], f.drawTile)
	all := h.P(h.A(h.Href(f.viewURL(ByDatabase, f.Host)), g.Textf("All %d databases", len(tiles))))
	return card("Databases", h.Div(h.Class("databases"), shown), g.If(len(tiles) > maxDatabaseTiles, all))
}

func (f Fleet) byDatabase() g.Node {
	shown, links := pageOf(f.request, f.databaseTiles(), rowsPerPage)
	if len(shown) == 0 {
		return empty("No database with several instances was found.")
	}
	return g.Group{h.Div(h.Class("databases"), g.Map(shown, f.drawTile)), links}
}

// databaseTiles returns the databases with several members, of which the filters match at least one.
func (f Fleet) databaseTiles() []databaseTile {
	members := map[databaseKey][]*query.InstanceState{}
	for i := range f.unfiltered {
		if x := &f.unfiltered[i]; x.Database != "" {
			key := databaseKey{x.Namespace, x.Database}
			members[key] = append(members[key], x)
		}
	}

	var tiles []databaseTile
	for i := range f.Instances { // the sickest come first
		key := databaseKey{f.Instances[i].Namespace, f.Instances[i].Database}
		if len(members[key]) > 1 {
			tiles = append(tiles, newDatabaseTile(key, members[key]))
		}
		delete(members, key)
	}

	slices.SortStableFunc(tiles, func(a, b databaseTile) int {
		if isShardCritical(a.shard) || isShardCritical(b.shard) {
			return cmp.Compare(shardRank(b.shard), shardRank(a.shard))
		}
		return query.CompareHealth(a.health(), b.health())
	})
	return tiles
}

func newDatabaseTile(key databaseKey, members []*query.InstanceState) databaseTile {
	t := databaseTile{databaseKey: key, members: members}
	copies := slices.DeleteFunc(slices.Clone(members), func(m *query.InstanceState) bool { return m.Gateway })
	if len(copies) > 0 {
		byRank := func(a, b *query.InstanceState) int {
			return cmp.Compare(shardRank(a.ShardState), shardRank(b.ShardState))
		}
		t.shard = slices.MaxFunc(copies, byRank).ShardState
	}
	return t
}

func (t databaseTile) worst() *query.InstanceState {
	return slices.MinFunc(t.members, func(a, b *query.InstanceState) int { return query.CompareHealth(healthOf(a), healthOf(b)) })
}

func (t databaseTile) health() string {
	ofShard := cmp.Or(t.shard.Severity, stateWords[v1alpha1.ShardState(t.shard.Is)].level)
	if ofShard == "" {
		return healthOf(t.worst())
	}
	return query.WorstHealth(healthOf(t.worst()), ofShard)
}

func (t databaseTile) size() string {
	shards := map[string]bool{}
	for _, m := range t.members {
		if !m.Gateway {
			shards[m.Shard] = true
		}
	}
	size := fmt.Sprint(len(t.members), " instances")
	if len(shards) > 1 && !shards[""] {
		size = fmt.Sprint(len(shards), " shards, ", size)
	}
	return size
}

// drawTile fills the tile of a database whose shard is down or diverges. Any other says whether its shards have primaries.
func (f Fleet) drawTile(t databaseTile) g.Node {
	class := "member"
	state := badge(t.health())
	if isShardCritical(t.shard) {
		class = "member outage critical"
		state = stateBadge(t.shard.Is, t.shard.Severity)
	}
	if isShardDown(t.shard) {
		state = h.Span(h.Class("badge critical"), g.Text("Down"))
	}

	writable := !slices.ContainsFunc(t.members, func(m *query.InstanceState) bool {
		is := v1alpha1.ShardState(m.ShardState.Is)
		return !m.Gateway && is != v1alpha1.ShardWritable && is != v1alpha1.ShardNoSpareCopy && is != v1alpha1.ShardEmpty
	}) && t.shard.Is != ""
	v := view{namespace: t.namespace, database: t.name}.last(databasePeriod)
	return h.Div(h.Class(class),
		v.link(g.If(f.Namespace == "", text(t.namespace+"/")), text(t.name)), state,
		h.Small(text(t.size())),
		g.If(writable && t.health() != agentpb.HealthOK, h.Small(h.B(h.Class("serving ok"), g.Text("Every shard has a primary")))),
		g.If(t.trouble() != "", h.Small(text(capitalized(t.trouble())))))
}

// trouble starts with the shard's incident, unless a finding shows that clients are harmed.
func (t databaseTile) trouble() string {
	worst := t.worst()
	if !isShardCritical(t.shard) && worst.Finding && healthOf(worst) == agentpb.HealthCritical {
		return t.causeOf(worst).Trouble
	}
	return cmp.Or(t.shard.Title, t.causeOf(worst).Trouble)
}

// causeOf returns the data node with the worst finding if x is a gateway that may only pass that on, and otherwise x.
func (t databaseTile) causeOf(x *query.InstanceState) *query.InstanceState {
	behind := slices.DeleteFunc(slices.Clone(t.members), func(m *query.InstanceState) bool { return m.Gateway || !m.Finding })
	if !x.Gateway || !explain.IsGatewaySymptom(x.Kind) || len(behind) == 0 {
		return x
	}
	return databaseTile{members: behind}.worst()
}
