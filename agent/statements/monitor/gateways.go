package monitor

import (
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/bpf/probe"
)

// otherSocket returns the default name of an engine's unix socket for another protocol, or "".
func otherSocket(e state.Engine) string {
	switch {
	case e == state.OceanBase:
		return "lua.sock"
	case e == state.Pgpool:
		return ".s.PGSQL.9898"
	case e == state.ProxySQL:
		return "proxysql_admin.sock"
	case e.Wire() == state.WireMySQL:
		return "mysqlx.sock"
	}
	return ""
}

// withoutGateways leaves the processes of the gateways in a database's cgroup to those gateways. The database is
// then watched by its remaining processes.
func withoutGateways(w probe.Watched, in *state.Instance, all []state.Instance) probe.Watched {
	for i := range all {
		if g := &all[i]; g.ID != in.ID && g.Engine.Gateway() && slices.Contains(w.PIDs, g.MainPID) {
			w.CgroupID = 0
			w.PIDs = slices.DeleteFunc(slices.Clone(w.PIDs), func(pid int) bool { return slices.Contains(g.PIDs, pid) })
		}
	}
	return w
}

// hideGatewayTexts keeps a gateway from showing texts that its database's policy hides. Unless the controller has
// sent that policy's settings, the agent knows them only for a sidecar.
func hideGatewayTexts(p state.StatementsPolicy, in *state.Instance, all []state.Instance) state.StatementsPolicy {
	if t := in.GatewayTexts; t != nil {
		p.NoText = p.NoText || t.NoText
		p.DigestsOff = p.DigestsOff || t.DigestsOff
		return p
	}
	if !in.MonitoredOnly() || in.Pod == "" && !strings.Contains(in.Cgroup.Path, "kubepods") {
		return p
	}

	hidden := state.StatementsPolicy{NoText: true}
	for i := range all {
		if db := &all[i]; db.Declared != nil && db.Namespace == in.Namespace && db.Pod == in.Pod {
			hidden = db.Declared.Statements
		}
	}

	p.NoText = p.NoText || hidden.NoText
	p.DigestsOff = p.DigestsOff || hidden.DigestsOff
	p.TLSTextByDefault = p.TLSTextByDefault && (!hidden.Set || hidden.TLSTextByDefault)
	return p
}
