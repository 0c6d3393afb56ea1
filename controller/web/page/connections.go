package page

import "github.com/mooring-dev/mooring/agent/api/state"

// connections lists how the connections of each client have ended, with the failures first.
func (p *instancePage) connections() dataTable {
	t := dataTable{
		title:   "Connections",
		columns: []string{"Client", "Result", "Stage", "Ended by", "Last error", "Connections"},
		note:    "These TCP connections ended in the period. Health checks and port scans are unused, which is no failure.",
	}
	engine := state.Engine(p.reply.GetExplain().GetEngine())
	for _, c := range p.reply.GetEnded().GetClients() {
		t.add(textCell(joined(c.GetWorkload(), c.GetClient())), textCell(state.ConnectionResult(c.GetResult()).Text()),
			textCell(c.GetStage()), textCell(c.GetEndedBy()), textCell(joined(c.GetCode(), engine.ErrorCode(c.GetCode()).Name)),
			numberCell(float64(c.GetCount())))
	}
	return t
}
