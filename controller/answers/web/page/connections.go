package page

import (
	"cmp"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// connections lists how the connections of each client have ended, with the failures first.
func (p *instancePage) connections() dataTable {
	t := dataTable{
		title:   "Connections",
		columns: []string{"Client", "Result", "Stage", "Ended by", "Last error", "Connections"},
		note:    "These TCP connections ended in the period. Health checks and port scans are unused, which is no failure.",
	}
	engine := p.reply.GetExplain().GetEngine()
	for _, c := range p.reply.GetEnded().GetClients() {
		t.add(textCell(joined(c.GetWorkload(), c.GetClient())), textCell(state.ConnectionResult(c.GetResult()).Text()),
			textCell(c.GetStage()), textCell(c.GetEndedBy()), textCell(errorText(engine, c.GetCode())),
			numberCell(float64(c.GetCount())))
	}
	return t
}

func errorText(engine, code string) string { return joined(code, errorName(engine, code)) }

// errorName also finds the errors that a gateway passes on. Without an engine, it names a code that only one has.
func errorName(engine, code string) string {
	own := state.Engine(engine)
	var names []string
	for _, behind := range []state.Engine{state.PostgreSQL, state.MySQL, state.MongoDB, state.Redis} {
		name := behind.ErrorCode(code).Name
		if name != "" && (engine == "" || behind.Wire() == own.Wire()) {
			names = append(names, name)
		}
	}

	if len(names) != 1 {
		return own.ErrorCode(code).Name
	}
	return cmp.Or(own.ErrorCode(code).Name, names[0])
}
