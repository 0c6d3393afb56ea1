package page

import "github.com/mooring-dev/mooring/agent/api/state"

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

// errorText adds the name of an error to its code. A gateway passes on the errors of the engine behind it.
func errorText(engine, code string) string {
	name := state.Engine(engine).ErrorCode(code).Name
	for _, behind := range []state.Engine{state.PostgreSQL, state.MySQL, state.MongoDB, state.Redis} {
		if behind.Wire() == state.Engine(engine).Wire() {
			name = or(name, behind.ErrorCode(code).Name)
		}
	}
	return joined(code, name)
}
