package oci

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
)

// refName is the annotation that names an image in an OCI image layout.
const refName = "org.opencontainers.image.ref.name"

// WriteArchive writes an OCI image layout as a tar file that Docker can also load. The keys of images are tags or
// full references.
func WriteArchive(file string, images map[string]v1.ImageIndex) error {
	var index v1.ImageIndex = empty.Index
	for _, ref := range slices.Sorted(maps.Keys(images)) {
		index = mutate.AppendManifests(index, mutate.IndexAddendum{
			Add: images[ref], Descriptor: v1.Descriptor{Annotations: map[string]string{refName: ref}},
		})
	}

	dir, err := os.MkdirTemp("", "oci-layout-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if _, err := layout.Write(dir, index); err != nil {
		return fmt.Errorf("write image layout: %w", err)
	}
	if err := writeDockerManifest(dir, images); err != nil {
		return fmt.Errorf("write manifest.json: %w", err)
	}

	entries, err := Tree(dir, func(string) bool { return true })
	if err != nil {
		return err
	}

	for i, e := range entries { // the user and the umask must not affect the archive
		entries[i] = Entry{Name: e.Name, Source: e.Source, Mode: 0o644}
		if e.Mode.IsDir() {
			entries[i].Mode = fs.ModeDir | 0o755
		}
	}

	f, err := os.Create(file)
	if err != nil {
		return err
	}
	return errors.Join(WriteTar(f, entries), f.Close())
}

// ReadArchive unpacks an archive into dir and returns the image named ref, which is valid while dir exists.
func ReadArchive(file, ref, dir string) (v1.ImageIndex, error) {
	if err := unpack(file, dir); err != nil {
		return nil, fmt.Errorf("unpack %s: %w", file, err)
	}

	index, err := layout.ImageIndexFromPath(dir)
	if err != nil {
		return nil, fmt.Errorf("%s is not an OCI image archive: %w", file, err)
	}

	manifest, err := index.IndexManifest()
	if err != nil {
		return nil, fmt.Errorf("read the index of %s: %w", file, err)
	}

	for _, d := range manifest.Manifests {
		if d.Annotations[refName] == ref {
			return index.ImageIndex(d.Digest)
		}
	}
	return nil, fmt.Errorf("%s contains no image named %q", file, ref)
}

// unpack extracts the regular files of a tar file.
func unpack(file, dir string) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	for r := tar.NewReader(f); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if h.Typeflag != tar.TypeReg {
			continue
		}

		if err := root.MkdirAll(path.Dir(h.Name), 0o755); err != nil {
			return err
		}

		out, err := root.Create(h.Name)
		if err != nil {
			return err
		}

		_, err = io.Copy(out, r)
		if err := errors.Join(err, out.Close()); err != nil {
			return err
		}
	}
}
