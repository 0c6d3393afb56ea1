package lab

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// patience is how long a program may take to end when it is told to.
const patience = 20 * time.Second

// Programs are those that were started here. Each writes to a log in Dir, and is
// stopped by its pid.
type Programs struct {
	Dir  string
	runs []*Program
}

// Program is one of them.
type Program struct {
	// PID is its process.
	PID  int
	name string
	cmd  *exec.Cmd
	log  string
	done chan struct{}
}

// Start starts a program. One of the same name goes on with the same log.
func (p *Programs) Start(name string, cmd *exec.Cmd) (*Program, error) {
	r := &Program{name: name, cmd: cmd, log: filepath.Join(p.Dir, name+".log"), done: make(chan struct{})}
	log, err := os.OpenFile(r.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, fmt.Errorf("make log: %w", err)
	}
	defer log.Close() // the program has its own descriptor
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	r.PID = cmd.Process.Pid
	p.runs = append(p.runs, r)
	go func() {
		defer close(r.done)
		_ = cmd.Wait() // why it ended is in its log
	}()
	return r, nil
}

// Died says which of them ended without having been told to.
func (p *Programs) Died() error {
	var errs []error
	for _, r := range p.runs {
		errs = append(errs, r.Died())
	}
	return errors.Join(errs...)
}

// Stop stops all of them, the last one first.
func (p *Programs) Stop() error {
	var errs []error
	for len(p.runs) > 0 {
		errs = append(errs, p.End(p.runs[len(p.runs)-1]))
	}
	return errors.Join(errs...)
}

// End stops one of them and waits for its end.
func (p *Programs) End(r *Program) error {
	for i := range p.runs {
		if p.runs[i] == r {
			p.runs = append(p.runs[:i], p.runs[i+1:]...)
			break
		}
	}
	if err := r.cmd.Process.Signal(syscall.SIGTERM); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("stop %s: %w", r.name, err)
	}
	select {
	case <-r.done:
		return nil
	case <-time.After(patience):
	}
	if err := r.cmd.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("kill %s: %w", r.name, err)
	}
	<-r.done
	return fmt.Errorf("%s did not end within %v and was killed: %s", r.name, patience, r.tail())
}

// Died returns an error with the end of the log once the program has ended.
func (r *Program) Died() error {
	select {
	case <-r.done:
		return fmt.Errorf("%s ended: %s", r.name, r.tail())
	default:
		return nil
	}
}

func (r *Program) tail() string {
	b, err := os.ReadFile(r.log)
	if err != nil {
		return err.Error()
	}
	return strings.TrimSpace(string(b[max(0, len(b)-2048):]))
}
