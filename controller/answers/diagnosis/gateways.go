package diagnosis

import (
	"cmp"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

// declaredLinks returns the names of the data nodes of each compared gateway. A sidecar has none, because it may
// serve more than its own pod.
func declaredLinks(compared, all []inventory.Server) map[string][]string {
	links := map[string][]string{}
	for _, g := range compared {
		if !g.Gateway() {
			continue
		}
		for _, x := range all {
			if g.Serves(x) && g.Pod.Name != x.Pod.Name {
				links[g.Name] = append(links[g.Name], x.Name)
			}
		}
	}
	return links
}

// hidesTexts reports whether the history of a server that has ended must omit its texts. The links of a gateway end
// with it, so it follows every policy with its protocol.
func (p period) hidesTexts(x inventory.Server) bool {
	// Without a policy, the ID of a gateway ends in :ENGINE:PORT.
	_, suffix, _ := strings.Cut(x.Instance.GetId(), ":")
	name, _, _ := strings.Cut(suffix, ":")
	engine := cmp.Or(p.engines[x.Policy], state.Engine(name), inventory.GatewayLinkOf(nil, x.Pod).Engine)
	for policy := range p.noText {
		if policy == x.Policy || engine.Gateway() && engine.Wire() == p.engines[policy].Wire() {
			return true
		}
	}
	return false
}
