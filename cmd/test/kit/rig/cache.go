package rig

import (
	"cmp"
	"os"
	"path/filepath"
)

// Cached returns a path in the directory that cmd/test/setup.sh fills.
func Cached(path ...string) string {
	base := cmp.Or(os.Getenv("XDG_CACHE_HOME"), filepath.Join(os.Getenv("HOME"), ".cache"))
	return filepath.Join(cmp.Or(os.Getenv("MOORING_CACHE"), filepath.Join(base, "mooring")), filepath.Join(path...))
}

// Kubernetes returns the path of a program of a release such as "1.24", or of the current release for "".
// MOORING_TEST_APISERVER replaces the current release's API server.
func Kubernetes(release, program string) string {
	if other := os.Getenv("MOORING_TEST_APISERVER"); other != "" && release == "" && program == "kube-apiserver" {
		return other
	}
	if release == "" {
		return Cached("kube/bin", program)
	}
	return Cached("kubernetes", release, "bin", program)
}
