package cluster

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/mooring-dev/mooring/cmd/internal/dist/oci"
	"github.com/mooring-dev/mooring/cmd/internal/dist/release"
	"github.com/mooring-dev/mooring/cmd/test/e2e/node"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// Registry is the prefix of all image names. No such registry exists: the images are imported into the node.
const Registry = "mooring.local"

const pauseImage = Registry + "/pause:1"

// Build says where the programs under test are.
type Build struct {
	// Bin is the directory of the compiled programs, and Source the root of their repository.
	Bin, Source string
	// Version is the version that the programs report. It determines the image tag.
	Version release.Version
}

// native describes the programs to package release: they were compiled for this machine.
func (b Build) native() release.Build {
	return release.Build{Platform: release.Platform{OS: "linux", Arch: runtime.GOARCH}, Bin: b.Bin}
}

func (b Build) release(dir string) release.Release {
	return release.Release{Version: b.Version, Source: b.Source, Dir: dir}
}

// CLIDir returns the directory in which a run unpacks the release tarball.
func CLIDir(runDir string) string { return filepath.Join(runDir, "bin") }

// imageArchive is an OCI archive and the base name that ctr imports it under.
type imageArchive struct{ file, name string }

func imageArchives(r release.Release) []imageArchive {
	var archives []imageArchive
	for _, image := range release.Images() {
		archives = append(archives, imageArchive{filepath.Join(r.Dir, r.ImageArchive(image)), Registry + "/" + image})
	}
	return archives
}

// packageRelease packages the programs like make dist, unpacks the tarball and returns the image archives.
func (b *builder) packageRelease(ctx context.Context) ([]imageArchive, error) {
	r := b.build.release(filepath.Join(b.dir, "dist"))
	native := b.build.native()
	if _, err := r.Write([]release.Build{native}); err != nil {
		return nil, fmt.Errorf("package the programs in %s: %w", b.build.Bin, err)
	}
	if err := os.MkdirAll(b.cli, 0o755); err != nil {
		return nil, err
	}
	tarball := filepath.Join(r.Dir, r.Tarball(native.Platform))
	_, err := rig.Run(exec.CommandContext(ctx, "tar", "-xzf", tarball, "-C", b.cli))
	return imageArchives(r), err
}

func (b *builder) writePauseImage() (imageArchive, error) {
	layer, err := oci.UncompressedLayer([]oci.Entry{{Name: "pause", Mode: 0o755, Source: filepath.Join(b.build.Bin, "pause")}})
	if err != nil {
		return imageArchive{}, err
	}
	image, err := nativeImage(v1.Config{User: "65534", Entrypoint: []string{"/pause"}}, layer)
	if err != nil {
		return imageArchive{}, err
	}
	file := filepath.Join(b.dir, "pause.tar")
	return imageArchive{file, Registry}, oci.WriteArchive(file, map[string]v1.ImageIndex{pauseImage: image})
}

// nativeImage returns an image for this machine's architecture.
func nativeImage(config v1.Config, layers ...v1.Layer) (v1.ImageIndex, error) {
	image, err := oci.Image(runtime.GOARCH, config, layers...)
	if err != nil {
		return nil, err
	}
	return oci.Index(image)
}

// Load builds the agent and controller images and imports them into the running node.
// Pods use them from their next start.
func Load(ctx context.Context, b Build, n *node.Client) error {
	dir, err := os.MkdirTemp("", "e2e-load-")
	if err != nil {
		return fmt.Errorf("make folder for images: %w", err)
	}
	defer os.RemoveAll(dir)
	r := b.release(dir)
	if _, err := r.WriteImages([]release.Build{b.native()}); err != nil {
		return err
	}

	for _, a := range imageArchives(r) {
		if err := a.importInto(ctx, b, n); err != nil {
			return err
		}
	}
	return nil
}

// Load is Load for this cluster.
func (c *Cluster) Load(ctx context.Context) error { return Load(ctx, c.Build, c.Node) }

func (a imageArchive) importInto(ctx context.Context, b Build, n *node.Client) error {
	f, err := os.Open(a.file)
	if err != nil {
		return fmt.Errorf("open image archive: %w", err)
	}
	defer f.Close()
	const there = node.StateDir + "/import.tar"
	if err := n.WriteFile(ctx, there, f); err != nil {
		return err
	}

	ctr := "ctr --namespace k8s.io images import --local --discard-unpacked-layers --base-name " + a.name + " " + there
	_, err = n.Must(ctx, fmt.Sprintf("set -e; if [ -S /run/docker.sock ]; then %s; else %s; fi; rm %s", a.dockerLoad(there, b), ctr, there))
	return err
}
