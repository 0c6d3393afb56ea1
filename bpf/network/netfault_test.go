package network

import (
	"math"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// usualTicks is what /proc/net/psched says everywhere: a tick of 64 ns.
const usualTicks = 15.625

func TestNetemOptions(t *testing.T) {
	for name, tc := range map[string]struct {
		rule change.NetRule
		want netemBand
	}{
		"a delay": {change.NetRule{Delay: 50 * time.Millisecond}, netemBand{latency: 781_250, limit: netemLimit}},
		"a delay with jitter": {
			change.NetRule{Delay: time.Second, Jitter: 64 * time.Nanosecond}, netemBand{latency: 15_625_000, jitter: 1, limit: netemLimit},
		},
		"a whole loss":      {change.NetRule{LossPPM: 1_000_000}, netemBand{loss: math.MaxUint32, limit: netemLimit}},
		"a quarter loss":    {change.NetRule{LossPPM: 250_000}, netemBand{loss: math.MaxUint32 / 4, limit: netemLimit}},
		"the smallest loss": {change.NetRule{LossPPM: 1}, netemBand{loss: 4294, limit: netemLimit}},
		"the longest delay": {change.NetRule{Delay: math.MaxUint32 * 64}, netemBand{latency: math.MaxUint32, limit: netemLimit}},
		"duplicates, corruption": {
			change.NetRule{DuplicatePPM: 1_000_000, CorruptPPM: 1}, netemBand{duplicate: math.MaxUint32, corrupt: 4294, limit: netemLimit},
		},
		"another order": {
			change.NetRule{Delay: 64 * time.Nanosecond, ReorderPPM: 250_000},
			netemBand{latency: 1, reorder: math.MaxUint32 / 4, limit: netemLimit},
		},
		"a slow line":      {change.NetRule{BytesPerSecond: 3_000_000}, netemBand{rate: 3_000_000, limit: 200}},
		"a very slow line": {change.NetRule{BytesPerSecond: 1024}, netemBand{rate: 1024, limit: minQueuePackets}},
		"a slow and late line": {
			change.NetRule{BytesPerSecond: 3_000_000, Delay: time.Second, Jitter: 400 * time.Millisecond},
			netemBand{rate: 3_000_000, latency: 15_625_000, jitter: 6_250_000, limit: 3000},
		},
		"sent packets alone": {change.NetRule{Sent: change.Drop, SentPPM: 1}, netemBand{limit: netemLimit}},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := netemOptions(tc.rule, usualTicks)
			require.NoError(t, err)
			require.Equal(t, tc.want, got)
		})
	}

	for name, tc := range map[string]struct {
		rule  change.NetRule
		ticks float64
		want  string
	}{
		"nothing asked for":        {change.NetRule{}, usualTicks, "no effect is specified"},
		"jitter without delay":     {change.NetRule{Jitter: 1, LossPPM: 1}, usualTicks, "jitter 1ns is more than delay 0s"},
		"a negative delay":         {change.NetRule{Delay: -1}, usualTicks, "cannot be negative"},
		"a negative jitter":        {change.NetRule{Delay: 1, Jitter: -1}, usualTicks, "cannot be negative"},
		"more than whole loss":     {change.NetRule{LossPPM: 1_000_001}, usualTicks, "not in 0..1000000 ppm"},
		"a delay beyond netem":     {change.NetRule{Delay: 5 * time.Minute}, usualTicks, "too long for netem"},
		"an order without delay":   {change.NetRule{ReorderPPM: 1}, usualTicks, "reordering requires a delay"},
		"a place too many":         {change.NetRule{Place: change.Places, LossPPM: 1}, usualTicks, "slot 4 is invalid"},
		"a negative rate":          {change.NetRule{BytesPerSecond: -1}, usualTicks, "rate is negative"},
		"sent packets, none":       {change.NetRule{Sent: change.Drop}, usualTicks, "set together"},
		"sent packets, unknown":    {change.NetRule{Sent: "eat", SentPPM: 1}, usualTicks, `"eat"`},
		"a scheduler not readable": {change.NetRule{Delay: time.Second}, 0, "/proc/net/psched"},
	} {
		t.Run(name+" is refused", func(t *testing.T) {
			_, err := netemOptions(tc.rule, tc.ticks)
			require.ErrorContains(t, err, tc.want)
		})
	}
}

func TestAddressesInTheKernelsForm(t *testing.T) {
	for text, want := range map[string]netfaultNetAddress{
		"10.1.2.3/32": {Prefix: 128, Bytes: [16]byte{10: 0xff, 11: 0xff, 12: 10, 13: 1, 14: 2, 15: 3}},
		"10.1.2.3/8":  {Prefix: 104, Bytes: [16]byte{10: 0xff, 11: 0xff, 12: 10}},
		"0.0.0.0/0":   {Prefix: 96, Bytes: [16]byte{10: 0xff, 11: 0xff}},
		"fd00::1/8":   {Prefix: 8, Bytes: [16]byte{0: 0xfd}},
		"::/0":        {},
	} {
		require.Equal(t, want, addressKey(netip.MustParsePrefix(text)), text)
	}
}
