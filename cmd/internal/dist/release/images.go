package release

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/mooring-dev/mooring/cmd/internal/dist/oci"
)

// Images returns the names of the images. Each is named after its program.
func Images() []string { return []string{Agent, Controller} }

// ImageArchive returns the file name of the OCI archive of an image.
func (r Release) ImageArchive(image string) string {
	return fmt.Sprintf("%s_%s.oci.tar", image, r.Version)
}

// WriteImages builds the final stages of deploy/Dockerfile for the Linux builds and returns the archives' file names.
func (r Release) WriteImages(builds []Build) ([]string, error) {
	builds = slices.DeleteFunc(slices.Clone(builds), func(b Build) bool { return b.OS != "linux" })
	if len(builds) == 0 {
		return nil, nil
	}

	var files []string
	for _, image := range Images() {
		index, err := r.buildImage(image, builds)
		if err != nil {
			return nil, fmt.Errorf("build image %s: %w", image, err)
		}
		file := r.ImageArchive(image)
		tagged := map[string]v1.ImageIndex{r.Version.Tag(): index}
		if err := oci.WriteArchive(filepath.Join(r.Dir, file), tagged); err != nil {
			return nil, fmt.Errorf("write %s: %w", file, err)
		}
		files = append(files, file)
	}
	return files, nil
}

func (r Release) buildImage(image string, builds []Build) (v1.ImageIndex, error) {
	dockerfile, err := os.ReadFile(filepath.Join(r.Source, "deploy", "Dockerfile"))
	if err != nil {
		return nil, err
	}

	stage, err := oci.ParseStage(bytes.NewReader(dockerfile), strings.TrimPrefix(image, "mooring-"))
	if err != nil {
		return nil, err
	}

	images := make([]v1.Image, len(builds))
	for i, b := range builds {
		images[i], err = stage.Image(b.Arch, b.Bin)
		if err != nil {
			return nil, err
		}
	}
	return oci.Index(images...)
}
