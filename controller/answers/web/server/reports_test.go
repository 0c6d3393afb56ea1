package server

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/controller/answers/web/document"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

// drilled has the same fault on pg-1 for a minute, day after day, and a report of each. The
// token "all" may read ConfigMaps, "db" may not.
func (s *site) drilled(names ...string) {
	s.Helper()
	stored := map[string]map[string][]byte{}
	for i, name := range names {
		began := metav1.NewMicroTime(s.clock.AddDate(0, 0, i))
		ended := metav1.NewMicroTime(began.Add(time.Minute))
		e := s.experiment(func(e *v1alpha1.ChaosExperiment) {
			e.Name = name
			e.UID = ""
			e.Status = v1alpha1.ChaosExperimentStatus{
				Phase:     v1alpha1.ExperimentRecovered,
				Fault:     "net-delay delay=300ms",
				StartedAt: &began,
				EndedAt:   &ended,
				Report:    name + "-report",
				Targets: []v1alpha1.ChaosTargetStatus{
					{Pod: "pg-1", Node: "n1", StartedAt: &began, EndedAt: &ended, State: v1alpha1.ChaosEnded},
				},
			}
		})
		_, data, err := report.New(e, ended.Time, nil, func(*v1alpha1.ChaosTargetStatus) report.Memory {
			return report.Memory{Steps: []measure.Measured{
				{Start: began.Add(-time.Minute), Step: measure.Step{Seconds: 60, Figures: measure.Figures{measure.Rate: 800}}},
				{Start: began.Time, Step: measure.Step{Seconds: 60, Figures: measure.Figures{measure.Rate: 100 * float64(i+1)}}},
			}}
		}).Pack(document.WriteExperiment)
		require.NoError(s, err)
		stored[e.Status.Report] = data
	}

	s.web.auth.read = func(_ context.Context, token, namespace, name string) (map[string][]byte, error) {
		what := schema.GroupResource{Resource: "configmaps"}
		if token != "all" {
			return nil, apierrors.NewForbidden(what, name, nil)
		}
		if stored[name] == nil || namespace != "db" {
			return nil, apierrors.NewNotFound(what, name)
		}
		return stored[name], nil
	}
}

func TestReportsAreListedAndOpened(t *testing.T) {
	s := newSite(t)
	s.drilled("monday", "tuesday")
	s.experiment() // which has none yet
	gone := s.experiment(func(e *v1alpha1.ChaosExperiment) {
		e.Name = "gone"
		e.UID = ""
		e.Status.Report = "deleted"
		e.Status.ReportURL = "s3://drills/gone.html"
		e.Status.Fault = "freeze"
	})
	s.experiment(func(e *v1alpha1.ChaosExperiment) {
		e.Name = "filed"
		e.UID = ""
		e.Status.ReportURL = "s3://drills/filed.html"
	})
	for _, c := range []struct {
		token, path string
		status      int
		says, not   []string
	}{
		{
			"db", "/reports", 200, []string{
				"reports/db/monday/html", "reports/db/monday/json", "reports/db/tuesday/beside/monday", "s3://drills/gone.html",
			}, []string{"reports/db/monday/beside", "lag"},
		},
		{"else", "/reports", 200, []string{"No reports found"}, []string{"monday"}},
		{"all", "/reports/db/monday/html", 200, []string{"<!doctype html>", "net-delay delay=300ms", "<svg"}, nil},
		{
			"all", "/reports/db/tuesday/beside/monday", 200, []string{"800 → 200 (×0.25)", "800 → 100 (×0.125)", "<svg"},
			[]string{`class="live"`},
		},
		{"all", "/experiments/db/tuesday", 200, []string{"reports/db/tuesday/html", "reports/db/tuesday/beside/monday"}, nil},
		{"db", "/reports/db/monday/html", 404, []string{"you cannot get ConfigMaps in namespace db"}, []string{"net-delay"}},
		{"db", "/reports/db/tuesday/beside/monday", 404, []string{"you cannot get ConfigMaps in namespace db"}, nil},
		{"else", "/reports/db/monday/json", 404, []string{"does not exist, or you do not have permission"}, []string{"net-delay"}},
		{"", "/reports/db/monday/json", 401, nil, []string{"net-delay"}},
		{"all", "/reports/db/lag/html", 404, []string{"There is no report yet"}, nil},
		{"all", "/reports/db/" + gone.Name + "/html", 404, []string{"was deleted", "s3://drills/gone.html"}, nil},
		{"all", "/reports/db/filed/html", 404, []string{"ConfigMap for the report could not be created", "s3://drills/filed.html"}, nil},
		{"all", "/reports/db/monday/pdf", 404, nil, nil},
		{"all", "/reports/db/none/html", 404, nil, nil},
	} {
		status, body, header := s.get(c.token, c.path)
		require.Equal(t, c.status, status, "%s %s: %s", c.token, c.path, body)
		for _, text := range c.says {
			require.Contains(t, body, text, "%s %s", c.token, c.path)
		}
		for _, text := range c.not {
			require.NotContains(t, body, text, "%s %s", c.token, c.path)
		}
		require.Contains(t, header.Get("Content-Security-Policy"), "default-src 'none'")
	}

	_, body, header := s.get("all", "/reports/db/monday/json")
	var r report.Report
	require.NoError(t, json.Unmarshal([]byte(body), &r))
	require.Equal(t, "monday", r.Name)
	require.Contains(t, header.Get("Content-Security-Policy"), "sandbox", "anybody may have written it")
}

// TestReportsUseTheViewersPermissions: the controller has no right to read ConfigMaps.
func TestReportsUseTheViewersPermissions(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, in *http.Request) {
		if in.Header.Get("Authorization") != "Bearer hers" || in.URL.Path != "/api/v1/namespaces/db/configmaps/monday" {
			http.Error(out, fmt.Sprint(in.URL, in.Header), http.StatusForbidden)
			return
		}
		out.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(out).Encode(corev1.ConfigMap{
			TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"},
			BinaryData: map[string][]byte{"x": []byte("y")},
		})
	}))
	defer server.Close()
	read := reader(&rest.Config{Host: server.URL, BearerToken: "the controller's"})
	data, err := read(t.Context(), "hers", "db", "monday")
	require.NoError(t, err)
	require.Equal(t, "y", string(data["x"]))
	_, err = read(t.Context(), "his", "db", "monday")
	require.True(t, apierrors.IsForbidden(err), "%v", err)
}

func TestDrillsAreListedAndOpened(t *testing.T) {
	s := newSite(t)
	x := &v1alpha1.ChaosWorkflow{ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "payday"}}
	require.NoError(t, s.kube.Create(t.Context(), x))
	status, _, _ := s.get("all", "/drills/db/payday/html")
	require.Equal(t, http.StatusNotFound, status, "there is none yet")
	x.Status = v1alpha1.ChaosWorkflowStatus{Phase: v1alpha1.WorkflowSucceeded, Progress: "2/2", Report: "payday-report"}
	require.NoError(t, s.kube.Status().Update(t.Context(), x))
	data, err := report.NewDrill(x, s.clock, nil).Pack(document.WriteWorkflow)
	require.NoError(t, err)
	s.web.auth.read = func(_ context.Context, _, _, name string) (map[string][]byte, error) {
		require.Equal(t, "payday-report", name)
		return data, nil
	}
	_, body, _ := s.get("db", "/reports")
	require.Contains(t, body, "drills/db/payday/html")
	_, body, header := s.get("db", "/drills/db/payday/html")
	require.Contains(t, body, "Chaos workflow in namespace db")
	require.Contains(t, header.Get("Content-Security-Policy"), "sandbox")
	status, body, _ = s.get("else", "/drills/db/payday/html")
	require.Equal(t, http.StatusNotFound, status)
	require.NotContains(t, body, "Chaos workflow in namespace db")
	_, body, _ = s.get("else", "/reports")
	require.NotContains(t, body, "payday")
}
