package monitoring

import (
	"cmp"
	"fmt"
	"path"
	"strings"
)

// The paths of the rendered files, relative to deploy.
const (
	recordingPath  = "monitoring/rules/recording.yaml"
	alertsPath     = "monitoring/rules/alerts.yaml"
	objectPath     = "components/monitoring/rules.yaml"
	dashboardsPath = "monitoring/dashboards"
	chartPath      = "helm/mooring/files"
)

// Files renders all rules and dashboards, keyed by their paths relative to deploy.
func Files() (map[string][]byte, error) {
	files := map[string][]byte{}
	for p, groups := range map[string][]Group{recordingPath: recordings(), alertsPath: alerts(), chartPath + "/rules.yaml": Groups()} {
		b, err := ruleFile(groups)
		if err != nil {
			return nil, err
		}
		files[p] = b
	}
	object, err := ruleObject()
	if err != nil {
		return nil, err
	}
	files[objectPath] = object
	for _, d := range Dashboards() {
		b, err := d.JSON()
		if err != nil {
			return nil, err
		}
		for _, dir := range []string{dashboardsPath, chartPath + "/dashboards"} {
			files[path.Join(dir, d.UID+".json")] = b
		}
	}
	return files, nil
}

// AlertTable is the index of alerts in docs/alerts.md. Each row links to the alert's section on that page.
func AlertTable() string {
	var b strings.Builder
	b.WriteString("| Alert | Severity | Pending for |\n|---|---|---|\n")
	for _, g := range alerts() {
		for _, r := range g.Rules {
			fmt.Fprintf(&b, "| [%s](#%s) | %s | %s |\n",
				r.Alert, strings.ToLower(r.Alert), r.Labels["severity"], cmp.Or(r.For, "-"))
		}
	}
	return b.String()
}

// RecordingTable is the list of recorded series in docs/alerts.md.
func RecordingTable() string {
	var b strings.Builder
	b.WriteString("| Recorded series | Interval |\n|---|---|\n")
	for _, g := range recordings() {
		for _, r := range g.Rules {
			every := g.Interval
			if every == "" {
				every = "default"
			}
			fmt.Fprintf(&b, "| `%s` | %s |\n", r.Record, every)
		}
	}
	return b.String()
}
