package release

import (
	"path/filepath"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/validate"
	"github.com/stretchr/testify/require"
)

func TestImageArchivesAreAlsoDockerArchives(t *testing.T) {
	for platforms, tags := range map[string]map[string]string{
		"linux/arm64": {"v1.2.3": "arm64"},
		AllPlatforms:  {"v1.2.3-amd64": "amd64", "v1.2.3-arm64": "arm64"},
	} {
		r, _ := write(t, "v1.2.3", platforms)
		for tag, arch := range tags {
			ref, err := name.NewTag(Agent + ":" + tag)
			require.NoError(t, err)
			image, err := tarball.ImageFromPath(filepath.Join(r.Dir, r.ImageArchive(Agent)), &ref)
			require.NoError(t, err)
			require.NoError(t, validate.Image(image))
			require.Contains(t, listTar(t, mutate.Extract(image))[Agent], "linux/"+arch)
		}
	}
}
