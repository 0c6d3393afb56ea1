package server

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestAccountsNeedTheDiagnoseRole(t *testing.T) {
	s := newSite(t)
	s.allowDiagnosis("db")
	var asked []v1alpha1.DiagnosticQuerySpec
	s.web.Queries[v1alpha1.QueryAudit] = func(_ context.Context, _ string, spec v1alpha1.DiagnosticQuerySpec) (any, error) {
		asked = append(asked, spec)
		return &query.Inspection{Clusters: []query.InspectedCluster{{Audit: &query.Audit{Checks: []query.AuditCheck{{
			Items: []query.AuditItem{{Object: "alice<img>", Remedy: "<img>"}},
		}}}}}}, nil
	}
	for user, want := range map[string]int{"db": http.StatusOK, "all": http.StatusForbidden, "else": http.StatusNotFound} {
		code, body, _ := s.get(user, "/inspection?namespace=db&database=pg")
		require.Equal(t, want, code, user)
		require.Equal(t, want == http.StatusOK, strings.Contains(body, "alice&lt;img&gt;"), user)
		require.NotContains(t, body, "<img>")
	}
	_, body, _ := s.get("db", "/inspection")
	require.Contains(t, body, "Choose a namespace")
	_, body, header := s.get("db", "/inspection?namespace=db&action=export")
	require.Contains(t, body, "alice")
	require.Contains(t, header.Get("Content-Disposition"), "inspection-")
	s.get("db", "/inspection?namespace=db&action=refresh")
	require.Equal(t, []v1alpha1.DiagnosticQuerySpec{
		{Type: v1alpha1.QueryAudit, Database: "pg"}, {Type: v1alpha1.QueryAudit},
		{Type: v1alpha1.QueryAudit, Refresh: true}, {Type: v1alpha1.QueryAudit}, // it leads to the page that only shows the result
	}, asked)
}
