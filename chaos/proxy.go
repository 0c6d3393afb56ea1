package chaos

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// checkProxy rejects a rule that would miss the clients behind a proxy in the target's network namespace. Faults skip
// loopback, and on the other interfaces those clients can be encrypted or use the proxy's port.
func checkProxy(t Target, r change.NetRule) error {
	selected := func(port uint16) bool { return slices.Contains(r.Ports, port) }
	if t.ProxyPorts == nil || r.Statement == "" && !slices.ContainsFunc(t.Instance.ClientPorts(), selected) {
		return nil
	}

	ports, err := t.ProxyPorts(r.Peers)
	if err != nil {
		return fmt.Errorf("list the connections of instance %q: %w", t.Instance.ID, err)
	}

	advice := "use a network fault without ports, such as net-delay, or connect the clients directly"
	if r.Statement == "" {
		ports = slices.DeleteFunc(ports, selected)
		advice = "remove ports, or add those of the proxy"
	}
	if len(ports) == 0 {
		return nil
	}

	list := strings.ReplaceAll(strings.Trim(fmt.Sprint(ports), "[]"), " ", ", ")
	return fmt.Errorf("clients appear to reach instance %q over loopback, through a service mesh or local proxy (port %s), "+
		"so the fault could miss them: %s", t.Instance.ID, list, advice)
}
