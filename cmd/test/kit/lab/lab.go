package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// inside names the folder of a process that has a mount namespace to itself.
const inside = "MOORING_LAB"

// Run runs the calling program again in a mount namespace of its own. There it
// calls measure with a folder that is empty and will be gone, and prints the
// figures, those before an error too. It returns the exit status: 0 when all goals
// are met.
func Run(ctx context.Context, name string, measure func(ctx context.Context, dir string, figures *Figures) error) int {
	dir := os.Getenv(inside)
	if dir == "" {
		status, err := enter(ctx)
		if err != nil {
			fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
		}
		return status
	}

	var figures Figures
	err := unix.Mount("", "/", "", unix.MS_PRIVATE|unix.MS_REC, "")
	if err == nil {
		err = measure(ctx, dir, &figures)
	}

	fmt.Println()
	if err := errors.Join(err, figures.Print(os.Stdout)); err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
		return 1
	}
	if !figures.OK() {
		return 1
	}
	return 0
}

func enter(ctx context.Context) (status int, err error) {
	if os.Geteuid() != 0 {
		return 1, errors.New("run as root: BPF programs are loaded, and the databases' tree is mounted")
	}

	dir, err := os.MkdirTemp("", "mooring-lab")
	if err != nil {
		return 1, fmt.Errorf("make folder: %w", err)
	}
	defer os.RemoveAll(dir)
	cmd := exec.CommandContext(ctx, "/proc/self/exe", os.Args[1:]...)
	cmd.Env = append(os.Environ(), inside+"="+dir)
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: unix.CLONE_NEWNS, Pdeathsig: syscall.SIGTERM}
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	err = cmd.Run()
	var x *exec.ExitError
	if errors.As(err, &x) {
		return max(1, x.ExitCode()), nil // it has said why
	}

	if err != nil {
		return 1, fmt.Errorf("enter a mount namespace: %w", err)
	}
	return 0, nil
}

// Tree mounts the cached Debian tree below dir, writable in memory only, and
// returns its path. The mounts end with the mount namespace.
func Tree(dir string) (string, error) {
	lower, err := dbserver.Tree("bookworm")
	if err != nil {
		return "", err
	}

	root := filepath.Join(dir, "root")
	work := filepath.Join(dir, "work")
	for _, m := range []struct{ source, target, kind, data string }{
		{"tmpfs", work, "tmpfs", "size=4g"},
		{"overlay", root, "overlay", fmt.Sprintf("lowerdir=%s,upperdir=%s/u,workdir=%s/w", lower, work, work)},
		{"proc", filepath.Join(root, "proc"), "proc", ""},
		{"/dev", filepath.Join(root, "dev"), "", ""},
	} {
		var flags uintptr
		if m.kind == "" {
			flags = unix.MS_BIND | unix.MS_REC
		}
		if err := os.MkdirAll(m.target, 0o755); err != nil {
			return "", fmt.Errorf("make mount point: %w", err)
		}
		if err := unix.Mount(m.source, m.target, m.kind, flags, m.data); err != nil {
			return "", fmt.Errorf("mount %s: %w", m.target, err)
		}

		if m.target == work {
			if err := errors.Join(os.Mkdir(work+"/u", 0o755), os.Mkdir(work+"/w", 0o755)); err != nil {
				return "", fmt.Errorf("make overlay directories: %w", err)
			}
		}
	}
	return root, nil
}
