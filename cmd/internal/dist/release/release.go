package release

import (
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/cmd/internal/dist/oci"
)

const (
	plugin        = "kubectl-mooring"
	checksumsFile = "checksums.txt"
)

// Release describes one set of artifacts.
type Release struct {
	Version Version
	// Source is the root of the repository. Dir receives the artifacts.
	Source, Dir string
	// DownloadURL is where the files of Dir will be published. If empty, it is the project's release page.
	DownloadURL string
}

// Build is a directory with the compiled programs of one platform.
type Build struct {
	Platform
	Bin string
}

// Write writes all artifacts for the builds and returns their file names. It omits the images if no build is for Linux.
func (r Release) Write(builds []Build) ([]string, error) {
	if err := r.Validate(); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(r.Dir, 0o755); err != nil {
		return nil, err
	}

	var files []string
	for _, write := range []func([]Build) ([]string, error){r.writePrograms, r.WriteImages, r.writeChart, r.writeKrew} {
		written, err := write(builds)
		if err != nil {
			return nil, err
		}
		files = append(files, written...)
	}

	slices.Sort(files)
	return append(files, checksumsFile), r.writeChecksums(files)
}

// Validate checks the version and the download URL.
func (r Release) Validate() error {
	if err := r.Version.Validate(); err != nil {
		return err
	}
	_, err := r.downloadURL()
	return err
}

// Tarball returns the file name of the archive with the programs for a platform.
func (r Release) Tarball(p Platform) string { return r.archiveName("mooring", p) }

func (r Release) archiveName(prefix string, p Platform) string {
	return fmt.Sprintf("%s_%s_%s_%s.tar.gz", prefix, r.Version, p.OS, p.Arch)
}

func (r Release) license() oci.Entry {
	return oci.Entry{Name: "LICENSE", Mode: 0o644, Source: filepath.Join(r.Source, "LICENSE")}
}

func (r Release) writePrograms(builds []Build) ([]string, error) {
	var files []string
	for _, b := range builds {
		entries := []oci.Entry{r.license()}
		for _, program := range b.Programs() {
			entries = append(entries, oci.Entry{Name: program, Mode: 0o755, Source: filepath.Join(b.Bin, program)})
		}

		// kubectl finds the plugin and its shell completion by these names.
		for _, link := range []string{plugin, "kubectl_complete-mooring"} {
			entries = append(entries, oci.Entry{Name: link, Mode: fs.ModeSymlink | 0o777, Link: CLI})
		}

		file := r.Tarball(b.Platform)
		if err := r.writeTarGz(file, entries); err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	return files, nil
}

func (r Release) writeTarGz(file string, entries []oci.Entry) error {
	f, err := os.Create(filepath.Join(r.Dir, file))
	if err != nil {
		return err
	}
	z := gzip.NewWriter(f)
	if err := errors.Join(oci.WriteTar(z, entries), z.Close(), f.Close()); err != nil {
		return fmt.Errorf("write %s: %w", file, err)
	}
	return nil
}

func (r Release) writeChecksums(files []string) error {
	var text strings.Builder
	for _, file := range files {
		sum, err := r.checksum(file)
		if err != nil {
			return err
		}
		fmt.Fprintf(&text, "%s  %s\n", sum, file)
	}
	return os.WriteFile(filepath.Join(r.Dir, checksumsFile), []byte(text.String()), 0o644)
}

func (r Release) checksum(file string) (string, error) {
	f, err := os.Open(filepath.Join(r.Dir, file))
	if err != nil {
		return "", err
	}
	defer f.Close()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return "", err
	}
	return hex.EncodeToString(h.Sum(nil)), nil
}
