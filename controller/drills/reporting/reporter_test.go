package reporting

import (
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/answers/web/document"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/drills/archive"
	"github.com/mooring-dev/mooring/controller/report"
)

func TestReportQueueIsBounded(t *testing.T) {
	var f reportFiles
	now := time.Now()
	for i := range 100 {
		f.retain(fixture.Pod(i).UID, &packedReport{made: now})
	}
	require.Len(t, f.unstored, maxUnstored)
	f.retain(fixture.ExperimentUID, &packedReport{made: now.Add(2 * reportUntil)})
	require.Len(t, f.unstored, 1)
}

func TestNameOfAReport(t *testing.T) {
	for name, want := range map[string]string{
		"a": "a-report-01234567", strings.Repeat("a", 199) + ".b": strings.Repeat("a", 199) + "-report-01234567",
	} {
		e := &v1alpha1.ChaosExperiment{ObjectMeta: metav1.ObjectMeta{Name: name, UID: types.UID("01234567-89ab")}}
		require.Equal(t, want, reportName(e))
	}
}

func TestFilesHoldWhatAConfigMapHasNoRoomFor(t *testing.T) {
	dir := t.TempDir()
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	to, err := archive.Open(dir)
	require.NoError(t, err)
	e := fixture.Experiment(now)
	e.Status.Phase = v1alpha1.ExperimentRecovered
	e.Status.EndedAt = kube.MicroTime(now.Add(-10 * time.Minute))
	e.Status.Targets = []v1alpha1.ChaosTargetStatus{{Pod: "pg-1", UID: "pod", FaultUID: lifecycle.FaultUID(e.UID, "pod")}}
	c := fixture.Client(e)
	r := New(c, nil, nil, Pages{}, to, prometheus.NewRegistry(), slog.New(slog.DiscardHandler), func() time.Time { return now })
	pack := func(targets int) map[string][]byte {
		data, _, err := (&report.Report{Name: "lag", Targets: make([]report.Target, targets)}).Pack(document.WriteExperiment)
		require.NoError(t, err)
		return data
	}
	r.files.retain(fixture.ExperimentUID, &packedReport{made: now, whole: pack(2), fits: pack(1)})
	again, err := r.ReportExperiment(t.Context(), e)
	require.NoError(t, err)
	require.Zero(t, again)
	require.Empty(t, r.files.unstored, "a stored report is not kept in memory")

	var m corev1.ConfigMap
	require.NoError(t, c.Get(t.Context(), types.NamespacedName{Namespace: "db", Name: reportName(e)}, &m))
	stored, err := report.Read(m.BinaryData)
	require.NoError(t, err)
	require.Len(t, stored.Targets, 1)
	text, err := os.ReadFile(filepath.Join(dir, "db", reportName(e)+".json"))
	require.NoError(t, err)
	var written report.Report
	require.NoError(t, json.Unmarshal(text, &written))
	require.Len(t, written.Targets, 2)
}
