package rig

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"time"
)

// stopGrace is how long a program of a Group may take to shut down.
const stopGrace = 20 * time.Second

// Group is a set of processes that end together. It is not safe for concurrent use.
type Group struct {
	// Dir contains the logs.
	Dir string
	// OnExit, if set, is called when a process exits unexpectedly.
	OnExit    func(error)
	Processes []*Process
}

// Start adds a process. Processes with the same name share a log.
func (g *Group) Start(name string, cmd *exec.Cmd) (*Process, error) { return g.StartIn("", name, cmd) }

// StartIn is Start in the cgroup with that directory, unless it is empty.
func (g *Group) StartIn(cgroup, name string, cmd *exec.Cmd) (*Process, error) {
	p, err := start(name, filepath.Join(g.Dir, name+".log"), cgroup, cmd, g.OnExit)
	if err == nil {
		g.Processes = append(g.Processes, p)
	}
	return p, err
}

// Died reports the processes that have exited unexpectedly.
func (g *Group) Died() error { return g.each((*Process).Died) }

// Kill kills all processes.
func (g *Group) Kill() error { return g.each((*Process).Kill) }

// Stop shuts all processes down. It is an error if one must be killed.
func (g *Group) Stop() error {
	return g.each(func(p *Process) error {
		start := time.Now()
		if err := p.Stop(stopGrace); err != nil || time.Since(start) < stopGrace {
			return err
		}
		return fmt.Errorf("%s did not exit within %v and was killed: %s", p.Name, stopGrace, p.Tail())
	})
}

// each visits the newest process first, because it may depend on older ones.
func (g *Group) each(visit func(*Process) error) (err error) {
	for _, p := range slices.Backward(g.Processes) {
		err = errors.Join(err, visit(p))
	}
	return err
}
