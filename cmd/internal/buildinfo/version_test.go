package buildinfo

import (
	"os"
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestVersionFallsBackToBuildInfo(t *testing.T) {
	build := func(module string, settings ...debug.BuildSetting) *debug.BuildInfo {
		return &debug.BuildInfo{Main: debug.Module{Version: module}, Settings: settings}
	}
	revision := debug.BuildSetting{Key: "vcs.revision", Value: "0123456789abcdef0123456789abcdef01234567"}
	clean := debug.BuildSetting{Key: "vcs.modified", Value: "false"}
	dirty := debug.BuildSetting{Key: "vcs.modified", Value: "true"}
	for _, tc := range []struct {
		name, linked string
		info         *debug.BuildInfo
		want         string
	}{
		{"linker version wins", "v1.2.3", build("v0.9.0", revision), "v1.2.3"},
		{"module version", "dev", build("v0.9.0", revision), "v0.9.0"},
		{"empty linker version", "", build("v0.9.0"), "v0.9.0"},
		{"revision", "dev", build("(devel)", revision, clean), base + "-g0123456789ab"},
		{"modified tree", "dev", build("", dirty, revision), base + "-g0123456789ab-dirty"},
		{"modified tag", "dev", build("v0.9.0+dirty", dirty, revision), "v0.9.0-dirty"},
		{"installed commit", "dev", build("v0.0.0-20260301120000-0123456789ab"), base + "-g0123456789ab"},
		{"after a tag", "dev", build("v0.5.1-0.20260301120000-0123456789ab+dirty", dirty), base + "-g0123456789ab-dirty"},
		{"no revision", "dev", build("(devel)"), base},
		{"no build info", "dev", nil, base},
	} {
		t.Run(tc.name, func(t *testing.T) {
			require.Equal(t, tc.want, resolve(tc.linked, tc.info))
		})
	}
}

func TestChartHasTheSameVersion(t *testing.T) {
	chart, err := os.ReadFile("../../../deploy/helm/mooring/Chart.yaml")
	require.NoError(t, err)
	require.Contains(t, string(chart), "\nversion: "+next[1:]+"\nappVersion: "+next+"\n")
}
