package release

import (
	"cmp"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/mooring-dev/mooring/cmd/internal/dist/oci"
)

const (
	homepage = "https://github.com/mooring-dev/mooring"
	krewFile = "mooring.yaml" // krew requires the plugin's name
)

const krewHeader = `apiVersion: krew.googlecontainertools.github.com/v1alpha2
kind: Plugin
metadata:
  name: mooring
spec:
  version: %q
  homepage: %q
  shortDescription: Place, resize, test and monitor database pods
  description: |
    Installs and operates Mooring, a node agent for database pods: NUMA placement,
    in-place resizing, fault injection and SQL latency metrics.
  platforms:
`

const krewPlatform = `  - selector:
      matchLabels: {os: %s, arch: %s}
    uri: %q
    sha256: %q
    bin: %s
`

func (r Release) downloadURL() (*url.URL, error) {
	u, err := url.Parse(cmp.Or(r.DownloadURL, homepage+"/releases/download/"+string(r.Version)))
	if err != nil || u.Host == "" || (u.Scheme != "https" && u.Scheme != "http") {
		return nil, fmt.Errorf("invalid download URL %q: use an HTTP or HTTPS URL, such as https://example.com/mooring",
			r.DownloadURL)
	}
	return u, nil
}

// writeKrew writes the krew manifest and its archives. They are separate from the other archives because
// krew rejects an archive that contains a symbolic link.
func (r Release) writeKrew(builds []Build) ([]string, error) {
	base, err := r.downloadURL()
	if err != nil {
		return nil, err
	}

	var manifest strings.Builder
	fmt.Fprintf(&manifest, krewHeader, "v"+r.Version.SemVer(), homepage)
	files := []string{krewFile}
	for _, b := range builds {
		file := r.archiveName(plugin, b.Platform)
		entries := []oci.Entry{r.license(), {Name: plugin, Mode: 0o755, Source: filepath.Join(b.Bin, CLI)}}
		if err := r.writeTarGz(file, entries); err != nil {
			return nil, err
		}
		sum, err := r.checksum(file)
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(&manifest, krewPlatform, b.OS, b.Arch, base.JoinPath(file), sum, plugin)
		files = append(files, file)
	}
	return files, os.WriteFile(filepath.Join(r.Dir, krewFile), []byte(manifest.String()), 0o644)
}
