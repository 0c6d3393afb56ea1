package report

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// encryptedMemory is a steady load of which 80% uses TLS. During the fault, each step has that many visible errors.
func encryptedMemory(errors uint64) Memory {
	h := &agentpb.HistoryReply{Engine: "postgresql"}
	for i := -12; i < 12; i++ {
		s := &agentpb.HistoryStep{
			Start: timestamppb.New(noon.Add(time.Duration(i) * 10 * time.Second)), Length: durationpb.New(10 * time.Second),
			Statements: true, Calls: 1000, P99: durationpb.New(time.Millisecond), Unread: &agentpb.Unread{Encrypted: 800},
		}
		if i >= 0 && i < 6 {
			s.Errors = errors
		}
		h.Steps = append(h.Steps, s)
	}
	return Memory{Begin: noon.Add(-time.Hour), Steps: measure.Steps(h)}
}

func reportOfMemory(m Memory) *Report {
	return New(experiment(), noon.Add(time.Hour), nil, func(*v1alpha1.ChaosTargetStatus) Memory { return m })
}

func TestErrorsOfUnreadTrafficAreUnknown(t *testing.T) {
	r := reportOfMemory(encryptedMemory(0))
	target := r.Targets[0]
	require.NotContains(t, target.During, measure.Errors)
	require.Equal(t, "unknown", measure.Errors.Text(target.During))
	require.Contains(t, target.ErrorsUnknown, "80% of requests (TLS); set statements.tlsText")
	require.Equal(t, "unknown", r.Verdict.Outcome)
	var titles []string
	for _, f := range target.Findings {
		titles = append(titles, f.Title)
	}
	require.Contains(t, titles, "It is unknown whether statements failed")
	require.NotContains(t, titles, "Clients were not affected")

	r = reportOfMemory(encryptedMemory(50))
	require.Equal(t, "unknown (at least 5)", measure.Errors.Text(r.Targets[0].During))
	require.Equal(t, "Statements failed", r.Targets[0].Findings[0].Title)
	require.Equal(t, "recovered", r.Verdict.Outcome)
	require.Contains(t, r.Verdict.Text, "could not read all replies")
}

func TestReportAdvisesAProbeOnlyIfThereIsNone(t *testing.T) {
	m := encryptedMemory(0)
	advice := func() string { return reportOfMemory(m).Clusters[0].DataLoss.Text }
	require.Contains(t, advice(), "set `probe`")
	m.Probed = true
	require.Equal(t, "no server reported the primary role to its active probe", advice())
	m.ProbeFailure = "read: auth: SQLSTATE 28P01"
	require.Equal(t, "the active probe of orders-1 is failing (read: auth: SQLSTATE 28P01)", advice())
}
