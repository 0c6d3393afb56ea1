package chaos

import (
	"net/netip"

	"github.com/mooring-dev/mooring/agent/api/change"
)

func dnsWrong() Kind {
	return Kind{
		Name:        "dns-wrong",
		Help:        "Answers all of the instance's DNS queries with the same incorrect address.",
		Family:      Net,
		Symptom:     FailedLogins,
		actions:     []action{answerDNS},
		Needs:       "net-loss",
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		Params: []Param{
			{
				Name:    "address",
				Help:    "address to return; an IPv4 address replaces all A records, an IPv6 address all AAAA records",
				Default: "192.0.2.1",
				Example: "10.1.2.3",
			},
			{Name: "peers", Help: "comma-separated addresses of DNS servers, or any", Default: anyTraffic, Example: "10.96.0.10"},
		},
		plan: func(p *params) build {
			return netRuleForAll(change.NetRule{DNSAddress: p.address("address"), Peers: p.peers("peers")})
		},
	}
}

// address reads one address.
func (p *params) address(name string) netip.Addr {
	value, ok := p.values[name]
	if !ok {
		return netip.Addr{}
	}
	a, err := netip.ParseAddr(value)
	if err != nil || a.Zone() != "" || a.Is4In6() {
		p.malformed(name, "an address such as 10.1.2.3 or 2001:db8::1")
	}
	return a
}
