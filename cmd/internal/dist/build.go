package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/mooring-dev/mooring/cmd/internal/dist/release"
)

// build compiles the programs for each platform and packages them.
func build(ctx context.Context, r release.Release, platformList string, out io.Writer) error {
	// Compiling takes minutes, so reject bad input first.
	if err := r.Validate(); err != nil {
		return err
	}

	platforms, err := release.ParsePlatforms(platformList)
	if err != nil {
		return err
	}

	work, err := os.MkdirTemp("", "mooring-dist-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	var builds []release.Build
	for i, p := range platforms {
		fmt.Fprintf(out, "[%d/%d] Compiling for %s (several minutes the first time)\n", i+1, len(platforms), p)
		b := release.Build{Platform: p, Bin: filepath.Join(work, p.OS+"_"+p.Arch)}
		if err := compile(ctx, r, b); err != nil {
			return err
		}
		builds = append(builds, b)
	}

	files, err := r.Write(builds)
	if err != nil {
		return err
	}

	for _, file := range files {
		fmt.Fprintln(out, filepath.Join(r.Dir, file))
	}
	return nil
}

// buildFlags returns the flags of go build. They must match deploy/Dockerfile.
func buildFlags(v release.Version) []string {
	return []string{"-trimpath", "-tags", "grpcnotrace", "-ldflags", "-s -w -X main.version=" + string(v)}
}

func compile(ctx context.Context, r release.Release, b release.Build) error {
	// Without VCS stamps, a clone and a source archive give the same programs.
	args := append([]string{"build", "-buildvcs=false", "-o", b.Bin + "/"}, buildFlags(r.Version)...)
	for _, program := range b.Programs() {
		args = append(args, "./cmd/"+program)
	}
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir = r.Source
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS="+b.OS, "GOARCH="+b.Arch)
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("compile for %s: %w\n%s", b.Platform, err, output)
	}
	return nil
}
