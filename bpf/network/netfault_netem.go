package network

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/mooring-dev/mooring/agent/api/change"
)

const (
	// netemHandle is the handle of a fault's netem qdisc.
	netemHandle uint32 = 0x6d71 << 16
	// netemLimit is the maximum number of delayed packets: 100 ms at a million packets per second.
	netemLimit = 100_000
	// maxRateBacklog is how much traffic a bandwidth limit queues, as transmission time.
	maxRateBacklog  = 100 * time.Millisecond
	packetBytes     = 1500
	minQueuePackets = 50

	// drainLimit bounds how long a removal waits for delayed packets, and drainTick is the polling
	// interval.
	drainLimit = 2 * time.Second
	drainTick  = 5 * time.Millisecond
)

// netemBand contains the options of a netem qdisc in the kernel's units.
type netemBand struct {
	latency uint32 // packet scheduler ticks
	jitter  uint32 // packet scheduler ticks
	// Probabilities, scaled to 2^32-1.
	loss, duplicate, reorder, corrupt uint32
	rate                              uint64 // bytes per second
	limit                             uint32 // maximum number of queued packets
}

// netemOptions validates a rule and converts it to netem options. perMicrosecond is the tick rate of the
// packet scheduler's clock.
func netemOptions(r change.NetRule, perMicrosecond float64) (netemBand, error) {
	switch {
	case r.Place < 0 || r.Place >= change.Places:
		return netemBand{}, fmt.Errorf("network fault: an interface has %d slots, so slot %d is invalid", change.Places, r.Place)
	case r.Delay < 0 || r.Jitter < 0:
		return netemBand{}, errors.New("network fault: delay and jitter cannot be negative")
	case r.Jitter > r.Delay:
		return netemBand{}, fmt.Errorf("network fault: jitter %v is more than delay %v", r.Jitter, r.Delay)
	case max(r.LossPPM, r.DuplicatePPM, r.ReorderPPM, r.CorruptPPM, r.SentPPM, r.SpoiltPPM) > 1_000_000:
		return netemBand{}, errors.New("network fault: a packet ratio is not in 0..1000000 ppm")
	case r.ReorderPPM > 0 && r.Delay == 0:
		return netemBand{}, errors.New("network fault: reordering requires a delay")
	case r.BytesPerSecond < 0:
		return netemBand{}, errors.New("network fault: the rate is negative")
	case (r.Sent == "") != (r.SentPPM == 0):
		return netemBand{}, errors.New("network fault: the egress action and its ratio must be set together")
	case r.SpoiltPPM != 0 && r.Statement == "":
		return netemBand{}, errors.New("network fault: error injection requires a statement")
	case !r.Holds() && r.LossPPM == 0 && r.Sent == "" && r.DNSCode == 0 && r.SpoiltPPM == 0 && !r.DNSAddress.IsValid():
		return netemBand{}, errors.New("network fault: no effect is specified")
	}

	if _, known := sentCodes[r.Sent]; !known {
		return netemBand{}, fmt.Errorf("network fault: unknown egress action %q", r.Sent)
	}
	if perMicrosecond <= 0 {
		return netemBand{}, errors.New("network fault: /proc/net/psched does not report the packet scheduler's clock")
	}

	ticks := func(d time.Duration) float64 {
		return math.Round(float64(d) / float64(time.Microsecond) * perMicrosecond)
	}
	if ticks(r.Delay) > math.MaxUint32 {
		return netemBand{}, fmt.Errorf("network fault: delay %v is too long for netem", r.Delay)
	}

	share := func(ppm uint32) uint32 { return uint32(uint64(ppm) * math.MaxUint32 / 1_000_000) }
	b := netemBand{
		latency: uint32(ticks(r.Delay)), jitter: uint32(ticks(r.Jitter)), limit: netemLimit, rate: uint64(r.BytesPerSecond),
		loss: share(r.LossPPM), duplicate: share(r.DuplicatePPM), reorder: share(r.ReorderPPM), corrupt: share(r.CorruptPPM),
	}
	if b.rate > 0 {
		// Delayed packets occupy the same queue.
		held := b.rate * uint64((maxRateBacklog+r.Delay+r.Jitter)/time.Millisecond) / 1000 / packetBytes
		b.limit = uint32(min(max(held, minQueuePackets), netemLimit))
	}
	return b, nil
}

func netemError(err error) error {
	return fmt.Errorf("add netem qdisc (kernel module sch_netem; on RHEL-based systems it is in kernel-modules-extra "+
		"and may be blacklisted in modprobe): %w", err)
}

// compare returns an error if a qdisc does not have these options.
func (b netemBand) compare(netem *netlink.Netem) error {
	got := netemBand{
		latency: netem.Latency, jitter: netem.Jitter, loss: netem.Loss, duplicate: netem.Duplicate,
		reorder: netem.ReorderProb, corrupt: netem.CorruptProb, rate: netem.Rate64, limit: netem.Limit,
	}
	if got != b {
		return fmt.Errorf("read back netem of interface %d: wrote %+v, found %+v", netem.LinkIndex, b, got)
	}
	return nil
}

// qdisc returns the root qdisc of a fault's ifb device.
func (b netemBand) qdisc(link int) *netlink.Netem {
	return &netlink.Netem{
		QdiscAttrs:  netlink.QdiscAttrs{LinkIndex: link, Handle: netemHandle, Parent: netlink.HANDLE_ROOT},
		Latency:     b.latency,
		Jitter:      b.jitter,
		Loss:        b.loss,
		Duplicate:   b.duplicate,
		CorruptProb: b.corrupt,
		Rate64:      b.rate,
		Limit:       b.limit,
		// With a gap of 1, any packet can skip the delay.
		ReorderProb: b.reorder,
		Gap:         min(b.reorder, 1),
	}
}
