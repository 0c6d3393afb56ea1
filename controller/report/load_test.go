package report

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// splitReport is the report of a fault during which each step has that time split.
func splitReport(during *agentpb.TimeSplit) *Report {
	h := &agentpb.HistoryReply{}
	for i := -12; i < 15; i++ {
		s := &agentpb.HistoryStep{
			Start: timestamppb.New(noon.Add(time.Duration(i) * 10 * time.Second)), Length: durationpb.New(10 * time.Second),
			Statements: true, Calls: 1000, P99: durationpb.New(time.Millisecond), Unread: &agentpb.Unread{},
			TimeSplit: &agentpb.TimeSplit{Cpu: durationpb.New(time.Second)},
		}
		if i >= 0 && i < 6 {
			s.P99 = durationpb.New(time.Second)
			s.TimeSplit = during
			s.Abandoned = 5
		}
		h.Steps = append(h.Steps, s)
	}

	return New(experiment(), noon.Add(3*time.Minute), nil, func(*v1alpha1.ChaosTargetStatus) Memory {
		return Memory{Steps: measure.Steps(h)}
	})
}

func TestAReportShowsWhereTheTimeWent(t *testing.T) {
	r := splitReport(&agentpb.TimeSplit{Cpu: durationpb.New(time.Second), Disk: durationpb.New(19 * time.Second)})
	target := r.Targets[0]
	require.InDelta(t, 1.9, target.During[measure.Load+"disk"], 1e-9)
	require.InDelta(t, 0.5, target.During[measure.Abandoned], 1e-9)
	require.Contains(t, fmt.Sprint(target.Findings), "Statement latency increased: waiting for disk")
	require.Contains(t, fmt.Sprint(target.Findings), "Clients gave up on statements")

	var page strings.Builder
	require.NoError(t, Pages.Experiment(r, &page))
	require.Contains(t, page.String(), "<th>active statements: waiting for disk</th><td>0</td><td>1.9</td><td>0</td>")
	require.Regexp(t, `class="area disk" d="M[\d.]+ 122V8H`, page.String(), "it lies on top of the time on CPU")

	page.Reset()
	require.NoError(t, Pages.Experiment(sample(), &page))
	require.NotContains(t, page.String(), "Load by wait class", "an older agent has no split")
}

func TestAReportDoesNotBlameUnattributedTime(t *testing.T) {
	findings := fmt.Sprint(splitReport(&agentpb.TimeSplit{Unattributed: durationpb.New(time.Minute)}).Targets[0].Findings)
	require.Contains(t, findings, "100% of the added time per statement: unattributed")
	require.NotContains(t, findings, "Statement latency increased:")
}
