//go:build browser

package page_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/cmd/test/kit/browser"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestDrillsShowTheirVerdictInABrowser(t *testing.T) {
	d := drills(t)
	d.addRun(t, "replaced-failure", 8, v1alpha1.OutcomeFailed)
	d.addRun(t, "open-failure", 9, v1alpha1.OutcomeNotRecovered)
	d.experiments[len(d.experiments)-1].Spec.Target.Policy = "orders"

	scheduled := planned(t, "tonight", noon)
	scheduled.Status.Conditions = []metav1.Condition{
		{Type: v1alpha1.TargetsResolved, Status: metav1.ConditionUnknown, Message: "waiting until 2026-03-01T23:00:00Z"},
	}
	rejected := planned(t, "rejected", noon)
	rejected.Status.Phase = v1alpha1.ExperimentRefused
	rejected.Status.Conditions = []metav1.Condition{
		{Type: v1alpha1.TargetsResolved, Status: metav1.ConditionFalse, Message: "no spare copy"},
	}
	d.experiments = append(d.experiments, scheduled, rejected)

	source := bankSite(t)
	source.Drills = d
	site := serve(t, source, noon)
	tab := browser.NewTab(t)
	tab.Open(site.url + "/experiments")

	const planned = `\s+net-delay delay=300ms\s+policy ledger: any one instance with role replica`
	require.Regexp(t, `(?s)tonight\s+Waiting until Mar 1, 2026, 23:00:00 UTC\s+Pending`+planned+
		`.*slow-42.*rejected\s+Not run\s+No spare copy\s+Refused`+planned+
		`.*open-failure\s+Not recovered.*slow-41\s+Recovered.*replaced-failure\s+Failed`, tab.Text(".drills"))

	tab.Click(".drills a", "open-failure")
	require.Regexp(t, `Verdict: Not recovered\s+The outcome is NotRecovered`, tab.Text(".answer.critical"))

	tab.Open(site.url + "/reports")
	require.Regexp(t, `(?s)payday-drill\s+Failed.*slow-41\s+Recovered.*open-failure\s+Not recovered`, tab.Text("main"))
}

func TestTwoRunsWithLongNamesInABrowser(t *testing.T) {
	d := drills(t)
	name := strings.Repeat("x", 62)
	d.addRun(t, name+"1", 1, v1alpha1.OutcomeRecovered)
	d.addRun(t, name+"2", 2, v1alpha1.OutcomeRecovered)

	source := bankSite(t)
	source.Drills = d
	tab := browser.NewTab(t)
	tab.Open(serve(t, source, noon).url + fmt.Sprintf("/reports/core-banking/%s1/beside/%[1]s2", name))

	require.Equal(t, "0", tab.Await(`String(all("figure").filter(e => e.scrollWidth > e.clientWidth).length)`))
	require.Equal(t, "0", tab.Await(`String(all("figure svg").filter(e => !/first run.*second run/.test(e.ariaLabel)).length)`))
	require.Equal(t, "Statements per second; first run at most 1200; second run at most 1200", tab.Await(`one("figure svg").ariaLabel`))
}
