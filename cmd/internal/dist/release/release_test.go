package release

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"sigs.k8s.io/yaml"
)

const repository = "../../../.."

// standIns returns builds whose programs contain their own name and platform.
func standIns(t *testing.T, list string) []Build {
	t.Helper()
	platforms, err := ParsePlatforms(list)
	require.NoError(t, err)
	var builds []Build
	for _, p := range platforms {
		b := Build{p, t.TempDir()}
		for _, program := range p.Programs() {
			require.NoError(t, os.WriteFile(filepath.Join(b.Bin, program), []byte(program+" "+p.String()), 0o700))
		}
		builds = append(builds, b)
	}
	return builds
}

func write(t *testing.T, version Version, platforms string) (Release, []string) {
	t.Helper()
	r := Release{Version: version, Source: repository, Dir: filepath.Join(t.TempDir(), "dist")}
	files, err := r.Write(standIns(t, platforms))
	require.NoError(t, err)
	return r, files
}

func read(t *testing.T, elem ...string) []byte {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(elem...))
	require.NoError(t, err)
	return b
}

// listTar describes each entry by its mode and its content or link target.
func listTar(t *testing.T, in io.Reader) map[string]string {
	t.Helper()
	entries := map[string]string{}
	for r := tar.NewReader(in); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return entries
		}
		require.NoError(t, err)
		content, err := io.ReadAll(r)
		require.NoError(t, err)
		entries[h.Name] = fmt.Sprintf("%v %s%s", h.FileInfo().Mode(), h.Linkname, content)
	}
}

func listTarGz(t *testing.T, r Release, file string) map[string]string {
	t.Helper()
	z, err := gzip.NewReader(bytes.NewReader(read(t, r.Dir, file)))
	require.NoError(t, err)
	return listTar(t, z)
}

func TestWriteCreatesAllArtifactsWithChecksums(t *testing.T) {
	r, files := write(t, "v1.2.3", AllPlatforms)
	require.Equal(t, []string{
		"kubectl-mooring_v1.2.3_darwin_amd64.tar.gz", "kubectl-mooring_v1.2.3_darwin_arm64.tar.gz",
		"kubectl-mooring_v1.2.3_linux_amd64.tar.gz", "kubectl-mooring_v1.2.3_linux_arm64.tar.gz",
		"mooring-1.2.3.tgz", "mooring-agent_v1.2.3.oci.tar", "mooring-controller_v1.2.3.oci.tar", "mooring.yaml",
		"mooring_v1.2.3_darwin_amd64.tar.gz", "mooring_v1.2.3_darwin_arm64.tar.gz",
		"mooring_v1.2.3_linux_amd64.tar.gz", "mooring_v1.2.3_linux_arm64.tar.gz", "checksums.txt",
	}, files)
	onDisk, err := os.ReadDir(r.Dir)
	require.NoError(t, err)
	require.Len(t, onDisk, len(files))
	var want strings.Builder
	for _, file := range files[:len(files)-1] {
		fmt.Fprintf(&want, "%x  %s\n", sha256.Sum256(read(t, r.Dir, file)), file)
	}
	require.Equal(t, want.String(), string(read(t, r.Dir, "checksums.txt")))
}

func TestTarballsContainProgramsAndLinks(t *testing.T) {
	r, _ := write(t, "v1.2.3", AllPlatforms)
	want := map[string]string{
		"LICENSE":                  "-rw-r--r-- " + string(read(t, repository, "LICENSE")),
		"mooringctl":               "-rwxr-xr-x mooringctl darwin/amd64",
		"kubectl-mooring":          "Lrwxrwxrwx mooringctl",
		"kubectl_complete-mooring": "Lrwxrwxrwx mooringctl",
	}
	require.Equal(t, want, listTarGz(t, r, "mooring_v1.2.3_darwin_amd64.tar.gz"))
	for _, program := range []string{"mooringctl", "mooring-agent", "mooring-controller"} {
		want[program] = "-rwxr-xr-x " + program + " linux/arm64"
	}
	require.Equal(t, want, listTarGz(t, r, "mooring_v1.2.3_linux_arm64.tar.gz"))
}

func TestArtifactsAreReproducible(t *testing.T) {
	first, _ := write(t, "v1.2.3", AllPlatforms)
	time.Sleep(time.Second) // the resolution of timestamps in tar and gzip
	defer syscall.Umask(syscall.Umask(0o077))
	second, _ := write(t, "v1.2.3", AllPlatforms)
	require.Equal(t, string(read(t, first.Dir, checksumsFile)), string(read(t, second.Dir, checksumsFile)))
}

func TestImagesAreOmittedWithoutLinux(t *testing.T) {
	_, files := write(t, "v1.2.3", "darwin/arm64,darwin/arm64")
	require.Equal(t, []string{
		"kubectl-mooring_v1.2.3_darwin_arm64.tar.gz", "mooring-1.2.3.tgz", "mooring.yaml",
		"mooring_v1.2.3_darwin_arm64.tar.gz", "checksums.txt",
	}, files)
}

func TestChartHasASemanticVersionAndTheImageTag(t *testing.T) {
	source, err := loader.LoadDir(filepath.Join(repository, "deploy", "helm", "mooring"))
	require.NoError(t, err)
	for _, c := range []struct{ version, chart, tag string }{
		{"v1.2.3", "1.2.3", "v1.2.3"},
		{"v1.2.3+bank.1", "1.2.3+bank.1", "v1.2.3_bank.1"},
		{"v1.2.3-4-g0123abc-dirty", "1.2.3-4-g0123abc-dirty", "v1.2.3-4-g0123abc-dirty"},
		{"01234567", "0.0.0-dev-01234567", "01234567"},
		{"1234e567", "0.0.0-dev-1234e567", "1234e567"},
		{"v1.02", "0.0.0-dev-v1-02", "v1.02"},
	} {
		r, _ := write(t, Version(c.version), "linux/amd64")
		chart, err := loader.Load(filepath.Join(r.Dir, "mooring-"+c.chart+".tgz"))
		require.NoError(t, err)
		require.Equal(t, c.chart, chart.Metadata.Version)
		require.Equal(t, c.tag, chart.Metadata.AppVersion)
		require.Equal(t, source.Metadata.KubeVersion, chart.Metadata.KubeVersion)
		require.Equal(t, source.Values, chart.Values)
		require.Equal(t, contents(source.Templates), contents(chart.Templates))
		require.Equal(t, contents(source.Files), contents(chart.Files))
	}
}

// contents omits the times of the files, which a release does not keep.
func contents(files []*common.File) map[string]string {
	byName := map[string]string{}
	for _, f := range files {
		byName[f.Name] = string(f.Data)
	}
	return byName
}

func TestKrewManifestMatchesItsArchives(t *testing.T) {
	r := Release{Version: "4051edf6", Source: repository, Dir: t.TempDir(), DownloadURL: "https://example.com/tools/"}
	_, err := r.Write(standIns(t, AllPlatforms))
	require.NoError(t, err)
	var manifest struct {
		Spec struct {
			Version   string
			Platforms []struct {
				Selector         struct{ MatchLabels Platform }
				URI, SHA256, Bin string
			}
		}
	}
	require.NoError(t, yaml.Unmarshal(read(t, r.Dir, "mooring.yaml"), &manifest))
	require.Equal(t, "v0.0.0-dev-4051edf6", manifest.Spec.Version)
	require.Len(t, manifest.Spec.Platforms, 4)
	for _, p := range manifest.Spec.Platforms {
		file := path.Base(p.URI)
		require.Equal(t, "https://example.com/tools/"+file, p.URI)
		require.Equal(t, fmt.Sprintf("%x", sha256.Sum256(read(t, r.Dir, file))), p.SHA256)
		require.Equal(t, map[string]string{
			"LICENSE": "-rw-r--r-- " + string(read(t, repository, "LICENSE")),
			p.Bin:     "-rwxr-xr-x mooringctl " + p.Selector.MatchLabels.String(),
		}, listTarGz(t, r, file), "krew accepts no symbolic links")
	}
}

func TestWriteReportsAMissingProgram(t *testing.T) {
	builds := standIns(t, "linux/amd64")
	require.NoError(t, os.Remove(filepath.Join(builds[0].Bin, Controller)))
	r := Release{Version: "v1.2.3", Source: repository, Dir: t.TempDir()}
	_, err := r.Write(builds)
	require.ErrorContains(t, err, Controller)
	require.NoFileExists(t, filepath.Join(r.Dir, checksumsFile))
}
