package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"syscall"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

var pingReply = regexp.MustCompile(`icmp_seq=(\d+) ttl=\d+ time=([\d.]+) ms`)

// ping returns the sequence numbers and the round-trip times in milliseconds of the replies from the database's address.
func (s *suite) ping(options string) (order, times []float64) {
	out, _ := bed.Output("sh", "-c", "ping -n -i 0.02 -W 2 "+options+" "+s.Orders.Address+" || true") // empty if ping fails
	for _, m := range pingReply.FindAllStringSubmatch(out, -1) {
		order = append(order, bed.Float(m[1]))
		times = append(times, bed.Float(m[2]))
	}
	return order, times
}

// injectWithBPF injects the faults whose programs have a build for Linux 4.19.
func (s *suite) injectWithBPF(ctx context.Context) error {
	const (
		pings = 20
		skew  = 10 * time.Minute
	)
	replies := func() []float64 { order, _ := s.ping(fmt.Sprint("-c ", pings)); return order }
	slowerThan := func(millis float64, options string) func() bool {
		return func() bool {
			_, times := s.ping("-c 2 " + options)
			return len(times) > 0 && slices.Min(times) >= millis
		}
	}
	connect := func() error { _, err := s.Orders.Connect(time.Second); return err }
	return s.inject(ctx, []trial{
		{bed.NewFault("net-delay", "delay=150ms", "direction=both"), slowerThan(300, "")},
		{bed.NewFault("net-bandwidth", "rate=4Ki"), slowerThan(250, "-s 1400")},
		{bed.NewFault("net-loss", "percent=50"), func() bool { n := len(replies()); return n > 0 && n < pings }},
		{bed.NewFault("net-duplicate", "percent=100"), func() bool { return len(replies()) > pings }},
		{bed.NewFault("net-reorder", "percent=50"), func() bool {
			order, _ := s.ping(fmt.Sprint("-l 10 -c ", pings))
			return !slices.IsSorted(order)
		}},
		{bed.NewFault("net-partition", "ports=5432"), func() bool { return connect() != nil && len(replies()) == pings }},
		{bed.NewFault("net-refuse"), func() bool { return errors.Is(connect(), syscall.ECONNREFUSED) }},
		{bed.NewFault("net-reset"), func() bool { _, err := s.Orders.Query(ctx, "SELECT 1"); return err != nil && connect() == nil }},
		{bed.NewFault("clock-skew", "accept=damage", "offset="+skew.String()), func() bool {
			now, _ := s.QueryNumber(ctx, s.Orders, "SELECT extract(epoch FROM clock_timestamp())") // 0 after an error
			return time.Until(time.Unix(int64(now), 0)) > skew/2
		}},
	}...)
}
