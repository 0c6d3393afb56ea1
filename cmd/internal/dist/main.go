// Command dist builds the artifacts of a release and uploads its images, without Docker.
// Run it from the root of the repository, usually through make dist and make push:
//
//	dist build -version v1.2.3 [-platforms linux/amd64] [-download-url URL] [-dir dist]
//	dist push -version v1.2.3 -registry registry.example.com/mooring [-ca FILE | -plain-http] [-dir dist]
//
// Package release lists the artifacts.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/mooring-dev/mooring/cmd/internal/dist/release"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:], os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "dist:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string, out io.Writer) error {
	if len(args) == 0 || (args[0] != "build" && args[0] != "push") {
		return errors.New("specify a command: build or push")
	}

	r := release.Release{Source: "."}
	var platforms string
	var registry release.Registry
	flags := flag.NewFlagSet("dist "+args[0], flag.ExitOnError)
	flags.StringVar((*string)(&r.Version), "version", "", "version of the release, such as v1.2.3")
	flags.StringVar(&r.Dir, "dir", "dist", "directory of the artifacts")
	if args[0] == "build" {
		flags.StringVar(&platforms, "platforms", release.AllPlatforms, "comma-separated platforms to build for")
		flags.StringVar(&r.DownloadURL, "download-url", "",
			"URL of the directory from which krew downloads the archives (default: the project's release page)")
	} else {
		flags.StringVar(&registry.Path, "registry", "", "registry and path, such as registry.example.com/mooring")
		flags.StringVar(&registry.CAFile, "ca", "", "PEM file with the CA of the registry's certificate")
		flags.BoolVar(&registry.PlainHTTP, "plain-http", false, "allow a registry without TLS")
	}

	if err := flags.Parse(args[1:]); err != nil {
		return err
	}
	if flags.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q: see dist %s -h", flags.Arg(0), args[0])
	}
	if args[0] == "build" {
		return build(ctx, r, platforms, out)
	}
	return push(ctx, r, registry, out)
}

func push(ctx context.Context, r release.Release, registry release.Registry, out io.Writer) error {
	if registry.Path == "" {
		return errors.New("no registry specified: run make push REGISTRY=registry.example.com/mooring")
	}
	pushed, err := r.Push(ctx, registry)
	for _, ref := range pushed {
		fmt.Fprintln(out, "Pushed", ref)
	}
	if err == nil {
		fmt.Fprintln(out, "To install, run: kubectl mooring install --registry", registry.Path)
	}
	return err
}
