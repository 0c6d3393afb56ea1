package server

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/controller/answers"
	"github.com/mooring-dev/mooring/controller/api/query"
)

func TestAccountsNeedTheDiagnoseRole(t *testing.T) {
	s := newSite(t)
	s.allowDiagnosis("db")
	var asked []query.AuditRequest
	answers.Bind(s.table, query.KindAudit, func(_ context.Context, _ string, spec query.AuditRequest) (*query.Inspection, error) {
		asked = append(asked, spec)
		return &query.Inspection{Clusters: []query.InspectedCluster{{Audit: &query.Audit{Checks: []query.AuditCheck{{
			Items: []query.AuditItem{{Object: "alice<img>", Remedy: "<img>"}},
		}}}}}}, nil
	})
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
	require.Equal(t, []query.AuditRequest{
		{Database: "pg"}, {},
		{Refresh: true}, {}, // it leads to the page that only shows the result
	}, asked)
}
