package change

import (
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestNetworkRuleOverlap has pairs of rules on one interface.
func TestNetworkRuleOverlap(t *testing.T) {
	to := func(peers ...string) NetRule {
		r := NetRule{Delay: time.Millisecond}
		for _, p := range peers {
			r.Peers = append(r.Peers, netip.MustParsePrefix(p))
		}
		return r
	}
	on := func(r NetRule, ports ...uint16) NetRule { r.Ports = ports; return r }
	with := func(statement string) NetRule { r := to(); r.Statement = statement; return r }
	for name, tt := range map[string]struct {
		a, b   NetRule
		before bool // whether a is asked first
		meet   bool
	}{
		"two for all":                        {a: to(), b: NetRule{BytesPerSecond: 1}, meet: true},
		"a loss and a delay for all":         {a: NetRule{LossPPM: 1}, b: to(), before: true},
		"a partition, and a delay of a peer": {a: NetRule{LossPPM: 1_000_000}, b: to("10.0.0.1/32"), before: true},
		"two losses":                         {a: NetRule{LossPPM: 1}, b: NetRule{LossPPM: 2}, meet: true},
		"a loss of all, and of a peer":       {a: NetRule{LossPPM: 1}, b: NetRule{LossPPM: 2, Peers: to("10.0.0.1/32").Peers}},
		"a loss in a queue, and a loss":      {a: NetRule{LossPPM: 1}, b: NetRule{LossPPM: 2, Delay: 1}, before: true},
		"a loss, and what is changed":        {a: NetRule{LossPPM: 999_999}, b: NetRule{DNSCode: 3}, before: true},
		"nothing arrives, and an error":      {a: NetRule{LossPPM: 1_000_000}, b: NetRule{DNSCode: 3}, before: true, meet: true},
		"nothing is asked, and an address": {
			a:    NetRule{Sent: Drop, SentPPM: 1_000_000},
			b:    NetRule{DNSAddress: netip.IPv6Loopback()},
			meet: true,
		},
		"a lost name server, and an address": {
			a:      NetRule{LossPPM: 1_000_000, Ports: []uint16{53}, Peers: to("10.0.0.1/32").Peers},
			b:      NetRule{DNSAddress: netip.IPv6Loopback()},
			before: true,
			meet:   true,
		},
		"a lost peer, and an error of it": {
			a:      NetRule{LossPPM: 1_000_000, Peers: to("10.0.0.1/32").Peers},
			b:      NetRule{DNSCode: 3, Peers: to("10.0.0.1/32").Peers},
			before: true,
			meet:   true,
		},
		"a lost peer, and an error": {
			a:      NetRule{LossPPM: 1_000_000, Peers: to("10.0.0.1/32").Peers},
			b:      NetRule{DNSCode: 3},
			before: true,
		},
		"a lost port, and an error": {
			a:      NetRule{LossPPM: 1_000_000, Ports: []uint16{5432}},
			b:      NetRule{DNSCode: 3},
			before: true,
		},
		"one that changes packets": {a: NetRule{DNSCode: 3}, b: to(), before: true},
		"two that change the same": {a: NetRule{DNSCode: 3}, b: NetRule{DNSCode: 2}, meet: true},
		"an error and an address":  {a: NetRule{DNSCode: 3}, b: NetRule{DNSAddress: netip.IPv6Loopback()}, meet: true},
		"an error and an address elsewhere": {
			a: NetRule{DNSCode: 3, Peers: to("10.0.0.1/32").Peers},
			b: NetRule{DNSAddress: netip.IPv6Loopback(), Peers: to("10.0.0.2/32").Peers},
		},
		"addresses of two families": {
			a: NetRule{DNSAddress: netip.MustParseAddr("127.0.0.1")},
			b: NetRule{DNSAddress: netip.IPv6Loopback()},
		},
		"two that spoil a statement each": {
			a: NetRule{SpoiltPPM: 1, Statement: "begin"},
			b: NetRule{SpoiltPPM: 1, Statement: "commit"},
		},
		"two for what is sent":       {a: NetRule{Sent: Drop, SentPPM: 1}, b: NetRule{Sent: Refuse, SentPPM: 1}},
		"two that lose what is sent": {a: NetRule{Sent: Drop, SentPPM: 1}, b: NetRule{Sent: Drop, SentPPM: 2}, meet: true},
		"a loss both ways of a peer and all": {
			a: NetRule{LossPPM: 1, Sent: Drop, SentPPM: 1, Peers: to("10.0.0.1/32").Peers},
			b: NetRule{LossPPM: 1, Sent: Drop, SentPPM: 1},
		},
		"a partition, and a refusal": {
			a:    NetRule{Sent: Drop, SentPPM: 1_000_000},
			b:    NetRule{Sent: Refuse, SentPPM: 1},
			meet: true,
		},
		"nothing arrives, and a refusal": {
			a:      NetRule{LossPPM: 1_000_000},
			b:      NetRule{Sent: Refuse, SentPPM: 1},
			before: true,
			meet:   true,
		},
		"a refusal, and a queue that loses all": {
			a:      NetRule{Sent: Refuse, SentPPM: 1},
			b:      NetRule{LossPPM: 1_000_000, Delay: 1},
			before: true,
			meet:   true,
		},
		"nothing arrives, and a reset": {a: NetRule{LossPPM: 1_000_000}, b: NetRule{Sent: Reset, SentPPM: 1}, before: true},
		"a partition, and a refusal elsewhere": {
			a: NetRule{Sent: Drop, SentPPM: 1_000_000, Ports: []uint16{1}},
			b: NetRule{Sent: Refuse, SentPPM: 1, Ports: []uint16{2}},
		},
		"a peer and all":                     {a: to("10.0.0.1/32"), b: to(), before: true},
		"a peer, and a longer delay for all": {a: to("10.0.0.1/32"), b: NetRule{Delay: time.Second}, before: true, meet: true},
		"a peer, and a delay that varies": {
			a:      to("10.0.0.1/32"),
			b:      NetRule{Delay: time.Millisecond, Jitter: time.Millisecond},
			before: true,
		},
		"a peer, and a longer one that does": {
			a:      to("10.0.0.1/32"),
			b:      NetRule{Delay: 2 * time.Millisecond, Jitter: time.Millisecond},
			before: true,
			meet:   true,
		},
		"a late peer, and a narrow line": {a: to("10.0.0.1/32"), b: NetRule{BytesPerSecond: 1}, before: true, meet: true},
		"a narrow line, and a narrower one": {
			a:      NetRule{BytesPerSecond: 1, Ports: []uint16{1}},
			b:      NetRule{BytesPerSecond: 2},
			before: true,
			meet:   true,
		},
		"a late peer, and some that overtake": {
			a:      to("10.0.0.1/32"),
			b:      NetRule{Delay: time.Millisecond, ReorderPPM: 1},
			before: true,
			meet:   true,
		},
		"a peer and a port":                {a: to("10.0.0.1/32"), b: on(to(), 53), before: true},
		"a port and all":                   {a: on(to(), 53), b: to(), before: true},
		"two peers":                        {a: to("10.0.0.1/32"), b: to("10.0.0.2/32", "fd00::/8")},
		"a network and a peer in it":       {a: to("10.0.0.0/8"), b: to("10.0.0.2/32"), meet: true},
		"two ports":                        {a: on(to(), 53), b: on(to(), 5432)},
		"a port and the same among others": {a: on(to(), 53), b: on(to(), 53, 5432), meet: true},
		"two ports of one peer":            {a: on(to("10.0.0.1/32"), 53), b: on(to("10.0.0.1/32"), 5432)},
		"a port of a peer, and the peer":   {a: on(to("10.0.0.1/32"), 53), b: to("10.0.0.1/32"), meet: true},
		"a statement and a peer":           {a: with("select ?"), b: to("10.0.0.1/32"), before: true},
		"a statement, and a longer delay":  {a: with("select ?"), b: NetRule{Delay: time.Second}, before: true, meet: true},
		"a statement that is spoilt and late": {
			a:      NetRule{SpoiltPPM: 1, Statement: "commit"},
			b:      with("commit"),
			before: true,
			meet:   true,
		},
		"one spoilt, another late":            {a: NetRule{SpoiltPPM: 1, Statement: "commit"}, b: with("begin"), before: true},
		"two statements":                      {a: with("select a from t"), b: with("select a from t2")},
		"one statement twice":                 {a: with("select ?"), b: with("select ?"), meet: true},
		"a statement and its beginning":       {a: with("select a from t"), b: with("select a..."), meet: true},
		"two beginnings":                      {a: with("select a from …"), b: with("select..."), meet: true},
		"a statement and another beginning":   {a: with("select a from t"), b: with("update...")},
		"a statement that has dots within it": {a: with("select '...' from t"), b: with("select '")},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, tt.before, tt.a.Turn() < tt.b.Turn())
			require.LessOrEqual(t, tt.a.Turn(), tt.b.Turn())
			require.Equal(t, tt.meet, tt.a.Meets(&tt.b))
			require.Equal(t, tt.meet, tt.b.Meets(&tt.a))
		})
	}
}

// TestOldNetworkRecordUsesTheFirstSlot has a record of a release that knew one rule on an interface.
func TestOldNetworkRecordUsesTheFirstSlot(t *testing.T) {
	op, err := Decode([]byte(`{"id":"x","bootId":"b","changes":[{"class":"net","net":{"link":7,"name":"v","delay":5}}]}`))
	require.NoError(t, err)
	require.Zero(t, op.Changes[0].Net.Place)
	require.Equal(t, "interface 7", op.Changes[0].Target())
	op.Changes[0].Net.Place = 1
	require.Equal(t, "rule 1 of interface 7", op.Changes[0].Target())
}

func TestEgressOnlyRulesIgnoreIngress(t *testing.T) {
	require.False(t, (&NetRule{Sent: Reset, SentPPM: 1_000_000}).Received())
	for _, r := range []NetRule{
		{Delay: time.Second}, {LossPPM: 1, Sent: Drop, SentPPM: 1}, {SpoiltPPM: 1}, {DNSCode: 3}, {DNSAddress: netip.IPv4Unspecified()},
	} {
		require.True(t, r.Received(), "%+v", r)
	}
}
