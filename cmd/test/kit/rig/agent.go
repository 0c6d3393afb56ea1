package rig

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// Agent is a mooring-agent outside Kubernetes. It can be started again after it has exited.
type Agent struct {
	// Process is the latest process, or nil.
	*Process
	Program, StateDir, Socket, MetricsAddress, LogFile string
	Args                                               []string
	// Cgroup, if set, is the directory of the cgroup to create and start in.
	Cgroup     string
	Attributes syscall.SysProcAttr
}

// NewAgent describes an agent that keeps all its files in dir.
func NewAgent(program, dir string, args ...string) (*Agent, error) {
	port, err := FreePort()
	return &Agent{
		Program: program, StateDir: dir + "/state", Socket: dir + "/sock", LogFile: dir + "/agent.log",
		MetricsAddress: fmt.Sprint("127.0.0.1:", port), Args: args,
	}, err
}

// Launch starts the agent with flags that Args can override. It does not wait until the agent is ready.
func (a *Agent) Launch(flags ...string) (err error) {
	cmd := exec.Command(a.Program, "--state-dir", a.StateDir, "--socket", a.Socket, "--metrics", a.MetricsAddress)
	cmd.Args = slices.Concat(cmd.Args, flags, a.Args)
	cmd.SysProcAttr = new(a.Attributes)
	cmd.Args[0] = "mooring-agent" // a test binary acts as the agent under this name
	a.Process, err = start("agent", a.LogFile, a.Cgroup, cmd, nil)
	return err
}

// Scrape returns the agent's metrics.
func (a *Agent) Scrape(ctx context.Context, accept ...string) (string, error) {
	return Get(ctx, "http://"+a.MetricsAddress+"/metrics", accept...)
}

// Ctl runs the mooringctl beside Program, and returns its standard output.
func (a *Agent) Ctl(ctx context.Context, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, filepath.Dir(a.Program)+"/mooringctl", append([]string{"--socket", a.Socket}, args...)...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("mooringctl %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(stderr.String()))
	}
	return string(out), err
}
