package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/cilium/ebpf/link"
)

//go:generate go tool bpf2go -target bpfel floor floor.bpf.c -- -O2 -g -Wall -Wextra -Werror -idirafter /usr/include/x86_64-linux-gnu -idirafter /usr/include/aarch64-linux-gnu

// floorProfile profiles a server under the least probe that has exact counts by statement. No agent may be running.
func (b *bench) floorProfile(ctx context.Context, l hookLoad) (p profile, err error) {
	spec, err := loadFloor()
	if err != nil {
		return nil, err
	}

	var programs floorObjects
	err = errors.Join(spec.Variables["server_port"].Set(uint16(l.server.Port)), spec.Variables["is_redis"].Set(l.server == b.redis))
	if err == nil {
		err = spec.LoadAndAssign(&programs, nil)
	}
	if err != nil {
		return nil, fmt.Errorf("load the floor, which needs the socket tracepoints of Linux 6.3: %w", err)
	}
	defer programs.Close()
	for _, hook := range []link.TracingOptions{{Program: programs.OnReceived}, {Program: programs.OnSent}} {
		attached, err := link.AttachTracing(hook)
		if err != nil {
			return nil, fmt.Errorf("attach the floor: %w", err)
		}
		defer attached.Close()
	}

	return b.profileUnder(ctx, l, func(least int) error {
		var digest uint32
		var cpus []floorTotals
		calls := 0
		all := programs.Digests.Iterate()
		for all.Next(&digest, &cpus) {
			for _, t := range cpus {
				calls += int(t.Calls)
			}
		}

		if all.Err() == nil && calls < least {
			return fmt.Errorf("the floor has counted %d statements, and the client has sent at least %d", calls, least)
		}
		return all.Err()
	})
}
