package oci

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"path"
	"path/filepath"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// Layer returns a gzip-compressed layer with the entries.
func Layer(entries []Entry) (v1.Layer, error) {
	var b bytes.Buffer
	if err := WriteTar(&b, entries); err != nil {
		return nil, err
	}
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(b.Bytes())), nil }
	return tarball.LayerFromOpener(open, tarball.WithMediaType(types.OCILayer), tarball.WithCompressedCaching)
}

// UncompressedLayer is like Layer, for large images that never leave the machine.
func UncompressedLayer(entries []Entry) (v1.Layer, error) {
	var b bytes.Buffer
	if err := WriteTar(&b, entries); err != nil {
		return nil, err
	}
	return static.NewLayer(b.Bytes(), types.OCIUncompressedLayer), nil
}

// Image returns a Linux image for an architecture, such as "amd64". The lowest layer comes first.
func Image(arch string, config v1.Config, layers ...v1.Layer) (v1.Image, error) {
	base := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	base, err := mutate.ConfigFile(base, &v1.ConfigFile{
		OS: "linux", Architecture: arch, Created: v1.Time{Time: fixedTime()},
		Config: config, RootFS: v1.RootFS{Type: "layers"},
	})
	if err != nil {
		return nil, fmt.Errorf("configure image: %w", err)
	}
	return mutate.AppendLayers(base, layers...)
}

// Index combines images for different architectures into one multi-architecture image.
func Index(images ...v1.Image) (v1.ImageIndex, error) {
	var index v1.ImageIndex = empty.Index
	for _, image := range images {
		config, err := image.ConfigFile()
		if err != nil {
			return nil, fmt.Errorf("read image configuration: %w", err)
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{
			Add: image, Descriptor: v1.Descriptor{Platform: config.Platform()},
		})
	}
	return index, nil
}

// Image builds the stage for an architecture. The directory bin replaces /out of the Dockerfile's build stage.
func (s Stage) Image(arch, bin string) (v1.Image, error) {
	var entries []Entry
	seen := map[string]bool{"/": true}
	for _, c := range s.Copies {
		name, ok := strings.CutPrefix(path.Clean(c.Source), "/out/")
		if !ok {
			return nil, fmt.Errorf("COPY %s: only files below /out of stage %s are supported", c.Source, c.From)
		}
		for dir := path.Dir(c.Target); !seen[dir]; dir = path.Dir(dir) {
			seen[dir] = true
			entries = append(entries, Entry{Name: dir[1:], Mode: fs.ModeDir | 0o755})
		}
		entries = append(entries, Entry{Name: c.Target[1:], Mode: 0o755, Source: filepath.Join(bin, name)})
	}

	layer, err := Layer(entries)
	if err != nil {
		return nil, err
	}
	return Image(arch, s.Config, layer)
}
