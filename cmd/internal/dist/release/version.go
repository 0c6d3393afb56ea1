package release

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/Masterminds/semver/v3"
)

// Version is the version of a release: a git tag, or the next number and a commit, as in v1.2.0-dev-g0123456789ab.
type Version string

var (
	validVersion = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.+-]{0,127}$`)
	separators   = strings.NewReplacer(".", "-", "_", "-", "+", "-")
)

// Validate checks that the version can be part of a file name and of an image tag.
func (v Version) Validate() error {
	if !validVersion.MatchString(string(v)) {
		return fmt.Errorf("invalid version %q: use up to 128 letters, digits and the characters . _ + -, such as v1.2.3", v)
	}
	return nil
}

// Tag returns the image tag. Tags cannot contain "+".
func (v Version) Tag() string { return strings.ReplaceAll(string(v), "+", "_") }

// SemVer returns the semantic version that Helm and krew require, without a leading "v".
// A version that is not semantic, such as a commit hash, becomes a prerelease of 0.0.0.
func (v Version) SemVer() string {
	plain := strings.TrimPrefix(string(v), "v")
	if _, err := semver.StrictNewVersion(plain); err == nil {
		return plain
	}
	// The prefix keeps a hash such as 01234567 from being a number with a leading zero.
	return "0.0.0-dev-" + separators.Replace(string(v))
}
