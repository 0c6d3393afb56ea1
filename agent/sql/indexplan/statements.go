package indexplan

import (
	"k8s.io/apimachinery/pkg/util/version"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/indexddl"
)

// hidesFrom has the first version of each engine that can hide an index from its optimizer.
var hidesFrom = map[state.Engine]*version.Version{
	state.MySQL:   version.MajorMinor(8, 0),
	state.MariaDB: version.MajorMinor(10, 6),
	state.TiDB:    version.MajorMinor(5, 0),
	state.MongoDB: version.MajorMinor(4, 4),
}

// server writes statements that all members accept.
type server struct {
	indexddl.Server
	hides bool
}

func serverOf(members []Member) server {
	s := server{hides: true}
	for _, m := range members {
		if m.Survey == nil {
			continue
		}

		s.Engine = state.Engine(m.Survey.GetEngine())
		running, err := version.ParseGeneric(m.Survey.GetVersion())
		s.hides = s.hides && err == nil && hidesFrom[s.Engine] != nil && running.AtLeast(hidesFrom[s.Engine])
	}
	return s
}

func (s server) writeStatements(drop *Drop, x *agentpb.SuspectIndex) {
	index := indexddl.Existing{
		Schema:      x.GetSchema(),
		Table:       x.GetTable(),
		Name:        x.GetName(),
		Partitioned: x.GetPartitioned(),
	}

	if s.hides {
		drop.Hide = s.SetHidden(index, true)
		drop.Show = s.SetHidden(index, false)
	}
	drop.Drop = s.Remove(index)
	drop.Undo = x.GetDefinition()
	if drop.Undo == "" {
		drop.Save = s.ShowDefinition(index)
	}
}
