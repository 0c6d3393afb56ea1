package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

func TestRecordTextShowsTheSplitAndGaps(t *testing.T) {
	split := &agentpb.TimeSplit{Cpu: durationpb.New(time.Second), RunQueue: durationpb.New(3 * time.Second)}
	require.Equal(t, "select ?  [abandoned, 75% waiting for a CPU, traceparent 00-a-b-01]",
		recordText(&agentpb.Record{Statement: "select ?", Abandoned: true, TimeSplit: split, Traceparent: "00-a-b-01"}))
	since := timestamppb.New(time.Date(2026, 3, 1, 12, 0, 0, 0, time.Local))
	require.Equal(t, "statements inside TLS were not audited since 12:00:00 (sampled), ongoing",
		recordText(&agentpb.Record{Kind: "gap", Since: since, Reason: "sampled", Ongoing: true}))
}
