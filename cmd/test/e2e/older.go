package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
)

// olderDir is the folder in that of a run with the sources of the release that is upgraded
// from, and its programs in bin as in any clone.
const olderDir = "older"

// buildOlder takes a revision from the history of a clone, and builds its agent and its
// controller below dir. The clone is left as it is.
func buildOlder(ctx context.Context, clone, revision, dir string) error {
	commit, err := command(ctx, clone, "git", "rev-parse", "--verify", "--end-of-options", revision+"^{commit}")
	if err != nil {
		return fmt.Errorf("find revision %q, which a clone with a part of the history may lack: %w", revision, err)
	}

	version, err := command(ctx, clone, "git", "describe", "--tags", "--always", commit)
	if err != nil {
		return err
	}

	fmt.Printf("== agent and controller of %s are built\n", version)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("make folder of the older release: %w", err)
	}

	archive := filepath.Join(dir, "sources.tar")
	for _, c := range [][]string{
		{clone, "git", "archive", "--format=tar", "--output=" + archive, commit},
		{dir, "tar", "-xf", archive},
		{dir, "go", "build", "-trimpath", "-tags", "grpcnotrace", "-ldflags", "-s -w -X main.version=" + version, "-o", "bin/",
			"./cmd/mooring-agent", "./cmd/mooring-controller"},
	} {
		if _, err := command(ctx, c[0], c[1], c[2:]...); err != nil {
			return err
		}
	}
	return os.Remove(archive)
}

// command runs a program of this machine in a folder and returns what it printed.
func command(ctx context.Context, dir, name string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	out, err := cmd.Output()
	var failed *exec.ExitError
	if errors.As(err, &failed) {
		err = fmt.Errorf("%w: %s", err, strings.TrimSpace(string(failed.Stderr)))
	}
	if err != nil {
		return "", fmt.Errorf("%s %s: %w", name, args[0], err)
	}
	return strings.TrimSpace(string(out)), nil
}

// manifests is the kustomization that installs the programs just built, or the older ones.
func (s *stage) manifests(older bool) string {
	if older {
		return filepath.Join(s.Dir, olderDir, "install")
	}
	return filepath.Join(s.Dir, "install")
}

// overlayFormat is a Kustomize overlay as an administrator writes it. Its arguments are the registry,
// the image tag, a JSON patch for the agent and further components.
const overlayFormat = `apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../deploy/overlays/self-signed]
components: [../deploy/components/record-users, ../deploy/components/webhook, ../deploy/components/node-faults,
  ../deploy/components/page%[4]s]
images:
  - {name: mooring-agent, newName: %[1]s/mooring-agent, newTag: %[2]q}
  - {name: mooring-controller, newName: %[1]s/mooring-controller, newTag: %[2]q}
patches:
  - target: {kind: DaemonSet, name: mooring-agent}
    patch: %[3]q
`

// prepareKustomizations writes the overlays of the older and the current release, with the same certificates.
func (s *stage) prepareKustomizations(ctx context.Context) error {
	const certs = "deploy/overlays/self-signed/certs"
	older := filepath.Join(s.Dir, olderDir)
	if err := os.CopyFS(filepath.Join(s.Dir, "deploy"), os.DirFS(filepath.Join(s.Build.Source, "deploy"))); err != nil {
		return fmt.Errorf("copy the manifests: %w", err)
	}
	if err := os.RemoveAll(filepath.Join(s.Dir, certs)); err != nil { // the developer's own, if any
		return err
	}
	if _, err := s.program(ctx, s.packaged("mooringctl"), "certs", "--out", filepath.Join(older, certs)); err != nil {
		return err
	}

	if err := os.CopyFS(filepath.Join(s.Dir, certs), os.DirFS(filepath.Join(older, certs))); err != nil {
		return fmt.Errorf("copy the certificates: %w", err)
	}

	components := ""
	if !s.Profile.AdmissionPolicies() {
		components = ", ../deploy/components/before-1.30, ../deploy/components/before-1.30/controller"
	}

	for dir, tag := range map[string]string{s.manifests(true): olderDir, s.manifests(false): s.Build.Version.Tag()} {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
		overlay := fmt.Appendf(nil, overlayFormat, cluster.Registry, tag, agentTuning, components)
		if err := os.WriteFile(filepath.Join(dir, "kustomization.yaml"), overlay, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// loadOlder brings the older programs onto the node.
func (s *stage) loadOlder(ctx context.Context) error {
	dir := filepath.Join(s.Dir, olderDir)
	return cluster.Load(ctx, cluster.Build{Bin: filepath.Join(dir, "bin"), Source: dir, Version: olderDir}, s.Node)
}
