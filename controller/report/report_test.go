package report

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

var update = flag.Bool("update", false, "rewrite the golden files")

var noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func micro(t time.Time) *metav1.MicroTime { m := metav1.NewMicroTime(t); return &m }

// experiment is one that delayed two replicas for a minute.
func experiment() *v1alpha1.ChaosExperiment {
	two := intstr.FromInt32(2)
	began := micro(noon)
	ended := micro(noon.Add(time.Minute))
	target := func(i int) v1alpha1.ChaosTargetStatus {
		return v1alpha1.ChaosTargetStatus{
			Pod:       fmt.Sprintf("orders-%d", i),
			Node:      fmt.Sprintf("n%d", i),
			Cluster:   "orders",
			Role:      "replica",
			State:     v1alpha1.ChaosEnded,
			Reason:    "deadline",
			StartedAt: began,
			EndedAt:   ended,
			Hits:      4711,
			Recovered: true,
			Changes:   []string{"netem delay 50ms"},
		}
	}
	return &v1alpha1.ChaosExperiment{
		ObjectMeta: metav1.ObjectMeta{
			Namespace:         "shop",
			Name:              "slow-replicas",
			UID:               "u-1",
			CreationTimestamp: metav1.NewTime(noon.Add(-time.Second)),
		},
		Spec: v1alpha1.ChaosExperimentSpec{
			Target:             v1alpha1.ChaosTarget{Policy: "orders", Role: v1alpha1.Replica, Count: &two},
			Duration:           metav1.Duration{Duration: time.Minute},
			OnControlLoss:      v1alpha1.Recover,
			OnAgentRestart:     v1alpha1.End,
			OnContainerRestart: v1alpha1.End,
			Scenario: &v1alpha1.Scenario{Template: "network-slow", Guidance: v1alpha1.Guidance{
				Proves: "The application bears slow replicas.", Expect: "Statements take longer and succeed.",
				Emergency: []string{"End the fault: `kubectl mooring chaos abort NAME`.", "Read from the primary."},
			}},
		},
		Status: v1alpha1.ChaosExperimentStatus{
			Phase:       v1alpha1.ExperimentRecovered,
			Fault:       "net-delay delay=50ms",
			RequestedBy: "ChaosWorkflow payday of alice",
			ApprovedBy:  []string{"bob (step look)"},
			StartedAt:   began,
			EndedAt:     ended,
			Hits:        9422,
			Targets:     []v1alpha1.ChaosTargetStatus{target(1), target(2)},
			Guards:      []crdtypes.GuardStatus{{Pod: "orders-0", Figure: crdtypes.GuardP99, Limit: "30ms", Worst: "11.2ms"}},
			Conditions: []metav1.Condition{
				{
					Type:               v1alpha1.RecoveryVerified,
					Status:             metav1.ConditionTrue,
					Message:            "everything reads as it did before",
					LastTransitionTime: metav1.NewTime(noon.Add(time.Minute)),
				},
			},
		},
	}
}

// slowed is the memory of an instance that was slow from noon on for a minute, and
// for so many steps of ten seconds after that.
func slowed(more int) Memory {
	m := Memory{Begin: noon.Add(-time.Hour)}
	for i := -12; i < 12; i++ {
		wave := float64((i*i+40)%7) / 100
		s := measure.Step{Seconds: 10, Figures: measure.Figures{
			measure.Rate:               800 * (1 + wave),
			measure.P50:                0.0012,
			measure.P99:                0.0091 * (1 + wave),
			measure.Errors:             0,
			measure.Lag:                0.2,
			measure.CPU:                0.8 + wave,
			measure.MemoryInUse:        3.1e9 * (1 + wave/5),
			measure.Connections:        40,
			measure.Waiting + "client": 0.01,
			measure.Waiting + "io":     0.1,
		}}
		if i >= 0 && i < 6+more {
			f := s.Figures
			f[measure.Rate] = 210 * (1 + wave)
			f[measure.P50] = 0.051
			f[measure.P99] = 0.118 * (1 + wave)
			f[measure.Errors] = 2.5 + wave*10
			f[measure.Lag] = 3.5 + float64(i)/2
			f[measure.CPU] = 0.3
			f[measure.Waiting+"client"] = 1.7
			s.Codes = map[string]uint64{"57014": 25}
		}
		m.Steps = append(m.Steps, measure.Measured{Start: noon.Add(time.Duration(i)*10*time.Second + 3*time.Second), Step: s})
	}
	return m
}

// turns are what a server said from so many seconds after noon on; it was asked every five.
func turns(all ...any) (out []Turn) {
	for i := 0; i < len(all); i += 2 {
		t := Turn{Since: noon.Add(time.Duration(all[i].(int)) * time.Second), Role: all[i+1].(Role)}
		if i > 0 {
			t.After = t.Since.Add(-5 * time.Second)
		}
		out = append(out, t)
	}
	return out
}

func sample() *Report {
	return New(experiment(), noon.Add(2*time.Minute), nil, func(x *v1alpha1.ChaosTargetStatus) Memory {
		if x.Pod == "orders-2" {
			return Memory{Missing: "no agent runs on node \"n2\""}
		}

		m := slowed(2)
		m.Roles = turns(-3000, Replica, 23, Primary)
		m.Findings = []Diagnosed{
			{
				Finding: Finding{
					Severity: notice,
					Title:    "Digest 0123456789abcdef is new",
					Evidence: []string{"SELECT * FROM orders WHERE id = ?"},
					Next:     "see who sends it",
				},
			},
		}
		return m
	}, Bystander{
		Pod:     "orders-0",
		Node:    "n0",
		Cluster: "orders",
		Memory:  Memory{Begin: noon.Add(-time.Hour), Roles: turns(-3000, Primary, 6, Silent, 71, Replica)},
	})
}

func TestGolden(t *testing.T) {
	const file = "testdata/report.json"
	got, err := json.MarshalIndent(sample(), "", "  ")
	require.NoError(t, err)
	if *update {
		require.NoError(t, os.WriteFile(file, append(got, '\n'), 0o644))
	}
	want, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, string(want), string(got)+"\n", "run `go test ./controller/report -update` and read what changed")
}

func TestReportRoundTrip(t *testing.T) {
	r := sample()
	_, data, err := r.Pack(Pages.Experiment)
	require.NoError(t, err)
	back, err := Read(data)
	require.NoError(t, err)
	require.Equal(t, r, back)
	page, err := Unpack(data, HTMLKey)
	require.NoError(t, err)
	require.Contains(t, string(page), "slow-replicas")
	t.Logf("packed: JSON %d bytes, page %d of %d", len(data[JSONKey]), len(data[HTMLKey]), len(page))
}

func TestOversizedReportIsMarkedTruncated(t *testing.T) {
	e := experiment()
	noise := rand.NewChaCha8([32]byte{1})
	one := e.Status.Targets[0]
	e.Status.Targets = nil
	for i := range 128 {
		x := one
		x.Pod = fmt.Sprintf("pod-%d", i)
		for range 32 {
			b := make([]byte, 1000)
			for j := range b {
				b[j] = byte(' ' + noise.Uint64()%94)
			}
			x.Residue = append(x.Residue, string(b))
			x.Changes = append(x.Changes, string(b[500:]))
		}
		e.Status.Targets = append(e.Status.Targets, x)
	}

	r := New(e, noon, nil, func(*v1alpha1.ChaosTargetStatus) Memory { return slowed(1) })
	require.Len(t, r.Targets, 128)
	require.NotEmpty(t, r.Targets[maxCurves-1].Steps)
	require.Empty(t, r.Targets[maxCurves].Steps)
	require.NotEmpty(t, r.Targets[maxCurves].During)
	whole, data, err := r.Pack(Pages.Experiment)
	require.NoError(t, err)
	all, err := Read(whole)
	require.NoError(t, err)
	require.Len(t, all.Targets, 128)
	require.NotContains(t, strings.Join(all.Missing, "\n"), "of 128 targets")
	require.Less(t, len(data[JSONKey])+len(data[HTMLKey]), 1<<20)
	back, err := Read(data)
	require.NoError(t, err)
	require.Less(t, len(back.Targets), 128)
	require.Contains(t, strings.Join(back.Missing, "\n"), "of 128 targets")
}

func TestOversizedTargetLosesItsCharts(t *testing.T) {
	e := experiment()
	e.Status.Targets = e.Status.Targets[:1]
	noise := rand.NewChaCha8([32]byte{1})
	m := slowed(1)
	for i := range 5000 {
		codes := map[string]uint64{}
		for range 30 {
			codes[fmt.Sprintf("%x", noise.Uint64())] = noise.Uint64()
		}
		m.Steps = append(m.Steps,
			measure.Measured{Start: noon.Add(time.Duration(i) * time.Second), Step: measure.Step{Seconds: 1, Codes: codes}})
	}

	_, data, err := New(e, noon, nil, func(*v1alpha1.ChaosTargetStatus) Memory { return m }).Pack(Pages.Experiment)
	require.NoError(t, err)
	back, err := Read(data)
	require.NoError(t, err)
	require.Empty(t, back.Targets[0].Steps)
	require.Contains(t, back.Missing[0], "Charts of orders-1")
}

func TestInvalidReportIsRejected(t *testing.T) {
	_, err := Read(nil)
	require.ErrorContains(t, err, JSONKey)
	_, err = Read(map[string][]byte{JSONKey: []byte("no")})
	require.ErrorContains(t, err, "unpack")
	bomb, err := zip(gzip.NewWriter(nil), func(w io.Writer) error {
		_, err := w.Write(bytes.Repeat([]byte(" "), maxUnpacked+1))
		return err
	})
	require.NoError(t, err)
	_, err = Read(map[string][]byte{JSONKey: bomb})
	require.ErrorContains(t, err, "larger")
	bomb, err = zip(gzip.NewWriter(nil), func(w io.Writer) error {
		_, err := fmt.Fprintf(w, `{"targets":[{}%s]}`, strings.Repeat(",{}", maxParts+1))
		return err
	})
	require.NoError(t, err)
	_, err = Read(map[string][]byte{JSONKey: bomb})
	require.ErrorContains(t, err, "parts", "a megabyte would be a hundred in memory")
	r := sample()
	r.Version = version + 1
	_, data, err := r.Pack(Pages.Experiment)
	require.NoError(t, err)
	_, err = Read(data)
	require.ErrorContains(t, err, "upgrade it")
}
