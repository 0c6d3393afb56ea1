package oci

import (
	"encoding/json"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// writeDockerManifest adds manifest.json to an image layout. Docker's classic image store reads only that file.
func writeDockerManifest(dir string, images map[string]v1.ImageIndex) error {
	var all tarball.Manifest
	for _, ref := range slices.Sorted(maps.Keys(images)) {
		index, err := images[ref].IndexManifest()
		if err != nil {
			return err
		}

		for _, d := range index.Manifests {
			image, err := images[ref].Image(d.Digest)
			if err != nil {
				return err
			}

			tag := ref
			if len(index.Manifests) > 1 { // that store has one architecture per tag
				tag += "-" + d.Platform.Architecture
			}

			entry, err := dockerEntry(image, tag)
			if err != nil {
				return err
			}
			all = append(all, entry)
		}
	}

	data, err := json.Marshal(all)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "manifest.json"), data, 0o644)
}

// dockerEntry names the image after its title if ref is only a tag.
func dockerEntry(image v1.Image, ref string) (tarball.Descriptor, error) {
	manifest, err := image.Manifest()
	if err != nil {
		return tarball.Descriptor{}, err
	}

	config, err := image.ConfigFile()
	if err != nil {
		return tarball.Descriptor{}, err
	}
	if !strings.Contains(ref, ":") {
		ref = config.Config.Labels["org.opencontainers.image.title"] + ":" + ref
	}

	blob := func(d v1.Descriptor) string { return path.Join("blobs", d.Digest.Algorithm, d.Digest.Hex) }
	entry := tarball.Descriptor{Config: blob(manifest.Config), RepoTags: []string{ref}}
	for _, layer := range manifest.Layers {
		entry.Layers = append(entry.Layers, blob(layer))
	}
	return entry, nil
}
