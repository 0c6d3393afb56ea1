package monitor

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// An empty list expects everyone, so these stand for a list that expects nobody.
const (
	noUser    = "\n"
	noNetwork = "0.0.0.0/32"
)

// sessionsPolicyOf returns the session settings of an instance.
func (mo *Monitor) sessionsPolicyOf(in *state.Instance) state.SessionsPolicy {
	if in.Declared != nil && in.Declared.Sessions.Set {
		return mo.resolveSessions(in.Declared.Sessions)
	}

	all := mo.undeclared[in.ID].Sessions
	if len(all) == 0 {
		return mo.activity.defaults
	}

	p := mo.resolveSessions(all[0])
	for _, other := range all[1:] {
		other = mo.resolveSessions(other)
		p = withExpectedAccess(p, other)
		p.LongTransaction = shorterThreshold(p.LongTransaction, other.LongTransaction)
		p.LoadMetrics = strings.Join(commonLines(p.LoadMetrics, other.LoadMetrics), "\n")
	}
	return p
}

// resolveSessions combines a policy with the agent's flags.
func (mo *Monitor) resolveSessions(p state.SessionsPolicy) state.SessionsPolicy {
	node := mo.activity.defaults
	if p.LongTransactionOmitted {
		p.LongTransaction = node.LongTransaction
	}
	if p.LoadMetricsOmitted {
		p.LoadMetrics = node.LoadMetrics
	}

	if p.CheckAccess && mo.defaults.Relaxable {
		return p
	}
	return withExpectedAccess(p, node)
}

// withExpectedAccess makes p expect only the logins that other expects too.
func withExpectedAccess(p, other state.SessionsPolicy) state.SessionsPolicy {
	p.CheckAccess = p.CheckAccess || other.CheckAccess
	p.ExpectedUsers = bothExpect(p.ExpectedUsers, other.ExpectedUsers, commonLines, noUser)
	p.ExpectedNetworks = bothExpect(p.ExpectedNetworks, other.ExpectedNetworks, commonNetworks, noNetwork)
	return p
}

func bothExpect(a, b string, common func(a, b string) []string, nobody string) string {
	if a == "" || b == "" {
		return cmp.Or(a, b)
	}
	return cmp.Or(strings.Join(common(a, b), "\n"), nobody)
}

func commonLines(a, b string) []string {
	others := strings.Split(b, "\n")
	return slices.DeleteFunc(strings.Split(a, "\n"), func(line string) bool { return !slices.Contains(others, line) })
}

// commonNetworks relies on this: of two networks that overlap, the smaller is part of the larger.
func commonNetworks(a, b string) (common []string) {
	others := parseNetworks(b)
	for _, x := range parseNetworks(a) {
		for _, y := range others {
			switch {
			case !x.Overlaps(y):
			case x.Bits() > y.Bits():
				common = append(common, x.String())
			default:
				common = append(common, y.String())
			}
		}
	}
	return common
}

func parseNetworks(lines string) (networks []netip.Prefix) {
	for text := range strings.FieldsSeq(lines) {
		network, _ := netip.ParsePrefix(text) // the policy is validated
		networks = append(networks, network)
	}
	return networks
}
