// Package buildinfo determines the version that a program reports.
package buildinfo

import (
	"regexp"
	"runtime/debug"
	"strings"
)

const (
	// next is the number of the next release, and the appVersion of the Helm chart.
	next = "v0.10.0"
	// base is the version of a build without a tag, before its commit is appended.
	base = next + "-dev"
)

// commitLength is the length of a commit hash in Go's pseudo-versions and in the Makefile's VERSION.
const commitLength = 12

// pseudoVersion matches the module version that Go gives to a commit without a tag.
var pseudoVersion = regexp.MustCompile(`[-.]\d{14}-([0-9a-f]{12})$`)

// Version returns linked, the version that the linker has set. go build and go install leave it at "dev". The result
// is then what make would have set, so that such a CLI installs the images of the same commit.
func Version(linked string) string {
	info, _ := debug.ReadBuildInfo()
	return resolve(linked, info)
}

func resolve(linked string, info *debug.BuildInfo) string {
	if linked != "" && linked != "dev" {
		return linked
	}
	if info == nil {
		return base
	}

	var commit, suffix string
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			commit = s.Value[:min(len(s.Value), commitLength)]
		case s.Key == "vcs.modified" && s.Value == "true":
			suffix = "-dirty"
		}
	}

	module := strings.TrimSuffix(info.Main.Version, "+dirty")
	if m := pseudoVersion.FindStringSubmatch(module); m != nil {
		commit = m[1]
	} else if strings.HasPrefix(module, "v") {
		return module + suffix
	}
	if commit == "" {
		return base
	}
	return base + "-g" + commit + suffix
}
