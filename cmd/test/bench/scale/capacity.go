package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// numaNodes are those of each simulated node.
var numaNodes = []*agentpb.NumaNode{
	{Id: 0, Cpus: "0-31", TotalBytes: nodeMemory / 2},
	{Id: 1, Cpus: "32-63", TotalBytes: nodeMemory / 2},
}

// addUsage adds a week in which everything grows. Each resource then has dates, which gives the largest reply.
func addUsage(in *agentpb.Instance) {
	const days = 8

	volume := in.Volumes[0]
	volume.UsedBytes = volume.SizeBytes - volume.AvailableBytes
	volume.Device = rand.Uint64()

	in.NumaNode = new(rand.Int32N(2))
	in.Profile = &agentpb.UsageProfile{
		KnownHours:        168,
		PeakMillicores:    500 + rand.Int64N(2000),
		PeakMemoryBytes:   7<<30 + rand.Int64N(4<<30),
		AdvisedMillicores: 100 * rand.Int64N(30),
		LoadType:          "mixed",
	}

	busy := rand.IntN(24)
	for hour := range 168 {
		millicores := uint32(in.Profile.PeakMillicores)
		if hour%24 != busy {
			millicores = rand.Uint32N(millicores / 2)
		}

		in.WeeklyMillicores = append(in.WeeklyMillicores, millicores)
	}

	today := int32(time.Now().Unix() / (24 * 3600))
	percent := 1 + rand.Int64N(3)

	for ago := int64(days - 1); ago >= 0; ago-- {
		then := func(now int64) int64 { return now * (100 - percent*ago) / 100 }
		in.Profile.Days = append(in.Profile.Days, &agentpb.UsageDay{
			Day:           today - int32(ago),
			CpuMillicores: then(in.Profile.PeakMillicores),
			MemoryBytes:   then(in.Profile.PeakMemoryBytes),
			VolumeBytes:   map[string]int64{"data": then(volume.UsedBytes)},
		})
	}
}

// capacity times the overview of all namespaces, until it has all forecasts. The slowest run counts.
func (m *measurement) capacity(ctx context.Context) error {
	var slowest time.Duration
	err := until(ctx, patience, func(ctx context.Context) error {
		start := time.Now()

		result, err := m.readCapacity(ctx)
		if err != nil {
			return err
		}

		slowest = max(slowest, time.Since(start))

		rows := len(result.Instances) + len(result.Volumes) + result.Omitted
		if len(result.Nodes) != len(m.nodes) || rows != 2*len(m.databases) || result.Unknown() > 0 {
			incomplete := fmt.Errorf("the capacity has %d nodes, %d other rows and %d unknown resources", len(result.Nodes), rows,
				result.Unknown())

			return errors.Join(incomplete, rest(ctx, 20*time.Second))
		}

		return nil
	})
	if err != nil {
		return err
	}

	m.most("kubectl mooring capacity -A", slowest.Seconds(), "s", 3)
	return nil
}

// capacityMemory measures how far one overview raises the resident memory of the leader.
func (m *measurement) capacityMemory(ctx context.Context) error {
	err := forgetHighest(m.leader.PID())
	if err != nil {
		return err
	}

	before, err := highest(m.leader.PID())
	if err != nil {
		return err
	}

	result, err := m.readCapacity(ctx)
	if err != nil {
		return err
	}
	if len(result.Nodes) != len(m.nodes) {
		return fmt.Errorf("the capacity has %d nodes", len(result.Nodes))
	}

	peak, err := highest(m.leader.PID())
	if err != nil {
		return err
	}

	m.note("peak memory at a start", m.starts[0].peakBytes/mebibyte, "MiB")
	m.most("memory that one capacity -A adds", (peak-before)/mebibyte, "MiB", 100)
	return nil
}

func (m *measurement) readCapacity(ctx context.Context) (*query.Capacity, error) {
	out, err := rig.Run(exec.CommandContext(ctx, filepath.Join(m.bin, "mooringctl"),
		"kube", "capacity", "-A", "-o", "json", "--kubeconfig", m.kubeconfig))
	if err != nil {
		return nil, err
	}

	result := &query.Capacity{}
	err = json.Unmarshal([]byte(out), result)
	if err != nil {
		return nil, fmt.Errorf("decode the capacity: %w", err)
	}

	return result, nil
}
