package release

import (
	"fmt"
	"path"
	"path/filepath"

	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/cmd/internal/dist/oci"
)

// writeChart packages the Helm chart. Helm's own writer is not used because it records the current time.
func (r Release) writeChart([]Build) ([]string, error) {
	chart, err := loader.LoadDir(filepath.Join(r.Source, "deploy", "helm", "mooring"))
	if err != nil {
		return nil, fmt.Errorf("load the Helm chart: %w", err)
	}

	// The templates use appVersion as the default image tag.
	chart.Metadata.Version = r.Version.SemVer()
	chart.Metadata.AppVersion = r.Version.Tag()
	var entries []oci.Entry
	for _, f := range chart.Raw {
		content := f.Data
		if f.Name == "Chart.yaml" {
			content, err = yaml.Marshal(chart.Metadata)
			if err != nil {
				return nil, fmt.Errorf("encode Chart.yaml: %w", err)
			}
		}
		entries = append(entries, oci.Entry{Name: path.Join(chart.Name(), f.Name), Mode: 0o644, Content: content})
	}

	file := fmt.Sprintf("%s-%s.tgz", chart.Name(), chart.Metadata.Version)
	return []string{file}, r.writeTarGz(file, entries)
}
