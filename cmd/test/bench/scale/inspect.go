package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// withMeasurements adds what an inspection and the fleet page read. The values vary, so that a reply compresses
// as a real one would.
func withMeasurements(in *agentpb.Instance) *agentpb.Instance {
	in.LocalShare = new(1 - rand.Float64()/4)
	in.Diagnosis = &agentpb.Diagnosis{}
	in.Recent = &agentpb.Recent{
		Length: durationpb.New(10 * time.Minute), ThrottledShare: new(rand.Float64() / 9),
		Requests: rand.Uint64N(1e7), Unread: &agentpb.Unread{}, OldestTransaction: durationpb.New(rand.N(time.Minute)),
	}
	for usual := 8 * rand.Float32(); len(in.Recent.Trend) < 20; {
		in.Recent.Trend = append(in.Recent.Trend, usual*(1+rand.Float32()))
	}

	in.Recent.ShardLoad = shardLoad()
	available := rand.Int64N(1 << 40)
	in.Volumes = []*agentpb.Volume{{
		Directory: "data", SizeBytes: 1 << 40, UsedBytes: 1<<40 - available, AvailableBytes: available,
		Observed: durationpb.New(6 * time.Hour), FullIn: durationpb.New(rand.N(8000 * time.Hour)),
	}}
	addUsage(in)
	return in
}

// shardLoad is the largest summary that an agent sends. The clusters of a policy are its shards, and none stands out.
func shardLoad() *agentpb.ShardLoad {
	const (
		digests     = 25
		waitClasses = 7
		seconds     = 30
	)
	about := func(v float32) float32 { return v * (1 + rand.Float32()/2) }
	l := &agentpb.ShardLoad{Length: seconds, CallsPerSecond: about(1000), RowsPerCall: make([]float32, digests)}
	for range waitClasses {
		l.Waits = append(l.Waits, about(0.0002))
	}

	for digest := range uint64(digests) {
		l.Digests = append(l.Digests, digest)
		l.Calls = append(l.Calls, l.CallsPerSecond*seconds/digests)
		l.Means = append(l.Means, about(0.0014))
	}
	return l
}

// inspect times the plugin's inspection of all clusters, and checks that their scores are exported.
func (m *measurement) inspect(ctx context.Context) error {
	start := time.Now()
	out, err := rig.Run(exec.CommandContext(ctx, filepath.Join(m.bin, "mooringctl"),
		"kube", "inspect", "-A", "-o", "json", "--kubeconfig", m.kubeconfig))
	if err != nil {
		return err
	}

	m.most("kubectl mooring inspect -A", time.Since(start).Seconds(), "s", 10)
	var result query.Inspection
	if err := json.Unmarshal([]byte(out), &result); err != nil {
		return fmt.Errorf("decode the inspection: %w", err)
	}

	measured := 0
	for _, c := range result.Clusters {
		if strings.Contains(c.ChecksWith(query.CheckPassed), "limits") {
			measured++
		}
	}

	want := len(m.databases) / clusterSize
	if measured != want {
		return fmt.Errorf("only %d of %d clusters were inspected with measurements", measured, want)
	}

	return until(ctx, patience, func(ctx context.Context) error {
		metrics, err := scrape(ctx, m.leader.metrics)
		if n := strings.Count(metrics, "\nmooring_controller_inspection_score{"); err == nil && n != want {
			return errors.Join(fmt.Errorf("%d of %d scores are exported", n, want), rest(ctx, time.Second))
		}
		return err
	})
}
