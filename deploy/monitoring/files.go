package monitoring

import (
	"path"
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
