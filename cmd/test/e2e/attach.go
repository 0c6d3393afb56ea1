package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/mooring-dev/mooring/cmd/internal/dist/release"
	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
	"github.com/mooring-dev/mooring/cmd/test/e2e/node"
	"golang.org/x/sys/unix"
)

// attach runs a command on a cluster that is up, from within its network
// namespace.
func attach(ctx context.Context, o options) (int, error) {
	cache, err := cluster.OpenCache()
	if err != nil {
		return 1, err
	}
	defer cache.Close()
	dir, err := living(filepath.Join(cache.Dir, "runs"), o.run)
	if err != nil {
		return 1, err
	}

	if o.command == "env" {
		for _, variable := range userEnv(dir) {
			name, value, _ := strings.Cut(variable, "=")
			if name == "PATH" {
				value = cluster.CLIDir(dir) + ":$PATH"
			}
			fmt.Printf("export %s=\"%s\"\n", name, value)
		}
		fmt.Printf("# ip netns exec %s COMMAND\n", filepath.Base(dir))
		return 0, nil
	}
	return 1, again(dir, o)
}

func kubeconfig(dir string) string { return filepath.Join(dir, "control", "admin.conf") }

// attachedCommand is how attach starts this program again within the network
// namespace: of a program with many threads, only one would be in it. Its
// arguments are the folder of the run, the command and that one's arguments.
const attachedCommand = "attached"

// again enters the namespace and becomes this program anew. It returns only an error.
func again(dir string, o options) error {
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find own program: %w", err)
	}
	runtime.LockOSThread()
	if err := enter(filepath.Join(netnsDir, filepath.Base(dir))); err != nil {
		return err
	}
	args := append([]string{self, "-profile", o.profile.Name, "-logs", o.logs, "--", attachedCommand, dir, o.command}, o.args...)
	return fmt.Errorf("start again in the network namespace: %w", unix.Exec(self, args, os.Environ()))
}

// attached runs a command within the network namespace.
func attached(ctx context.Context, o options) (int, error) {
	if len(o.args) < 2 {
		return 2, errors.New("attached is what the other commands start: see e2e -h")
	}

	dir := o.args[0]
	args := o.args[2:]
	switch o.args[1] {
	case "kubectl", "shell":
		cmd := exec.CommandContext(ctx, filepath.Join(cluster.CLIDir(dir), "kubectl"), args...)
		if o.args[1] == "shell" {
			// No context: Ctrl-C must stop only the command that runs in the shell.
			cmd = exec.Command("bash", append([]string{"--norc"}, args...)...)
			cmd.Dir = workDir(dir)
		}
		cmd.Env = append(os.Environ(), userEnv(dir)...)
		cmd.Stdin = os.Stdin
		cmd.Stdout = os.Stdout
		cmd.Stderr = os.Stderr
		return status(cmd.Run())
	case "sh":
		r, err := node.NewClient(node.Address).Run(ctx, strings.Join(args, " "))
		fmt.Fprint(os.Stdout, r.Stdout)
		fmt.Fprint(os.Stderr, r.Stderr)
		return r.Exit, err
	case "load":
		b, err := build(ctx)
		if err != nil {
			return 1, err
		}
		for _, m := range o.profile.Members() {
			err = errors.Join(err, cluster.Load(ctx, b, node.NewClient(m.Address())))
		}
		return 0, err
	case "drill":
		return 0, attachedDrills(ctx, dir, o.logs, strings.Join(args, ","))
	}
	return 2, fmt.Errorf("no command %q: see e2e -h", o.args[1])
}

func enter(netns string) error {
	f, err := os.Open(netns)
	if err != nil {
		return fmt.Errorf("open network namespace: %w", err)
	}
	defer f.Close()
	if err := unix.Setns(int(f.Fd()), unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("enter network namespace: %w", err)
	}
	return nil
}

func status(err error) (int, error) {
	var ended *exec.ExitError
	if errors.As(err, &ended) {
		return ended.ExitCode(), nil
	}
	return 0, err
}

// build finds the programs under test: beside this one.
func build(ctx context.Context) (cluster.Build, error) {
	self, err := os.Executable()
	if err != nil {
		return cluster.Build{}, fmt.Errorf("find own program: %w", err)
	}
	bin := filepath.Dir(self)
	out, err := command(ctx, bin, filepath.Join(bin, release.CLI), "--version")
	if err != nil {
		return cluster.Build{}, fmt.Errorf("%w: run make build", err)
	}
	version := out[strings.LastIndexByte(out, ' ')+1:]
	return cluster.Build{Bin: bin, Source: filepath.Dir(bin), Version: release.Version(version)}, nil
}
