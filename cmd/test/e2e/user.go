package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// workDir is the user's working directory in a run. It starts empty and is outside the checkout.
func workDir(runDir string) string { return filepath.Join(runDir, "work") }

// userEnv is the environment of a user who has unpacked the release tarball and pushed its images.
func userEnv(runDir string) []string {
	return []string{
		"PATH=" + cluster.CLIDir(runDir) + ":/usr/local/bin:/usr/bin:/bin",
		"KUBECONFIG=" + kubeconfig(runDir),
		"REGISTRY=" + cluster.Registry,
		"NO_PROXY=*", "no_proxy=*",
	}
}

// prepareUser creates the working directory and puts kubectl on the user's PATH.
func (s *stage) prepareUser() error {
	if err := os.Mkdir(workDir(s.Dir), 0o755); err != nil {
		return fmt.Errorf("create the working directory: %w", err)
	}
	return os.Symlink(rig.Kubernetes(s.Profile.Kubernetes, "kubectl"), s.packaged("kubectl"))
}

// packaged returns the path of a program from the release tarball.
func (s *stage) packaged(program string) string {
	return filepath.Join(cluster.CLIDir(s.Dir), program)
}

// userCommand returns a command that runs with the user's environment and working directory.
func (s *stage) userCommand(ctx context.Context, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = workDir(s.Dir)
	cmd.Env = append(userEnv(s.Dir), "HOME="+s.Dir)
	// Cancel the whole process group: a script has children.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = time.Minute
	return cmd
}

// plugin runs kubectl mooring and prints its output.
func (s *stage) plugin(ctx context.Context, args ...string) (string, error) {
	args = append([]string{"mooring"}, args...)
	out, err := s.program(ctx, s.packaged("kubectl"), args...)
	s.show("kubectl "+strings.Join(args, " "), out)
	return out, err
}
