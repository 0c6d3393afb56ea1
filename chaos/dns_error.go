package chaos

import "github.com/mooring-dev/mooring/agent/api/change"

// The response codes of RFC 1035, section 4.1.1.
var dnsCodes = map[string]uint8{"servfail": 2, "nxdomain": 3, "refused": 5}

func dnsError() Kind {
	return Kind{
		Name:        "dns-error",
		Help:        "Makes the instance's DNS queries fail or time out.",
		Family:      Net,
		Symptom:     FailedLogins,
		actions:     []action{answerDNS},
		Needs:       "net-loss",
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		Params: []Param{
			{
				Name:    "code",
				Help:    "error to return: servfail, nxdomain or refused, or timeout for no response",
				Default: "servfail",
				Example: "nxdomain",
			},
			{Name: "peers", Help: "comma-separated addresses of DNS servers, or any", Default: anyTraffic, Example: "10.96.0.10"},
		},
		plan: func(p *params) build {
			r := change.NetRule{Peers: p.peers("peers")}
			if code := p.choice("code", "servfail", "nxdomain", "refused", "timeout"); code == "timeout" {
				r.LossPPM = 1_000_000
				r.Ports = []uint16{dnsPort}
			} else {
				r.DNSCode = dnsCodes[code]
			}
			return netRuleForAll(r)
		},
	}
}
