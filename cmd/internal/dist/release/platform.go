package release

import (
	"fmt"
	"slices"
	"strings"
)

// AllPlatforms lists the supported platforms in the format of ParsePlatforms.
const AllPlatforms = "linux/amd64,linux/arm64,darwin/amd64,darwin/arm64"

// Names of the shipped programs.
const (
	Agent      = "mooring-agent"
	Controller = "mooring-controller"
	CLI        = "mooringctl"
)

// Platform is a GOOS and a GOARCH.
type Platform struct{ OS, Arch string }

func (p Platform) String() string { return p.OS + "/" + p.Arch }

// Programs returns the programs that are shipped for the platform.
func (p Platform) Programs() []string {
	if p.OS == "linux" {
		return []string{Agent, Controller, CLI}
	}
	return []string{CLI}
}

// ParsePlatforms parses a comma-separated list such as "linux/amd64,darwin/arm64" and removes duplicates.
func ParsePlatforms(list string) ([]Platform, error) {
	var platforms []Platform
	for item := range strings.SplitSeq(list, ",") {
		if !slices.Contains(strings.Split(AllPlatforms, ","), item) {
			return nil, fmt.Errorf("unsupported platform %q: choose from %s", item, AllPlatforms)
		}
		goos, arch, _ := strings.Cut(item, "/")
		if p := (Platform{goos, arch}); !slices.Contains(platforms, p) {
			platforms = append(platforms, p)
		}
	}
	return platforms, nil
}
