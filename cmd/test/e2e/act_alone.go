package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// withoutResources runs a controller on a cluster that has none of Mooring's
// resources yet, and with an API server that does not answer: it is to wait and
// to say what for.
func (s *stage) withoutResources(ctx context.Context) error {
	if err := s.Control.Process.Freeze(ctx); err != nil {
		return err
	}
	c, err := s.startController(ctx)
	if err != nil {
		return errors.Join(err, s.Control.Process.Thaw())
	}
	defer c.end()
	gone := s.readiness(ctx, "API server")
	s.say("with an API server that does not answer, /readyz says %q", gone)
	s.figures.Equal("a controller waits for an API server that does not answer", truth(strings.Contains(gone, "API server")), "", 1)
	if err := s.Control.Process.Thaw(); err != nil {
		return err
	}
	missing := s.readiness(ctx, "ChaosExperiment")
	s.say("without the custom resources, /readyz says %q", missing)
	s.figures.Equal("a controller names the custom resources that are missing", truth(strings.Contains(missing, "ChaosExperiment")), "", 1)
	return nil
}

// controllerProcess is a controller outside of the cluster.
type controllerProcess struct {
	cmd  *exec.Cmd
	done chan struct{}
}

const ownReady = "http://127.0.0.1:19752/readyz"

func (s *stage) startController(ctx context.Context) (*controllerProcess, error) {
	certs := filepath.Join(s.Dir, "certs-outside")
	if _, err := s.program(ctx, s.packaged("mooringctl"), "certs", "--out", certs); err != nil {
		return nil, err
	}
	log, err := os.Create(filepath.Join(s.Dir, "controller-outside.log"))
	if err != nil {
		return nil, fmt.Errorf("make log: %w", err)
	}
	defer log.Close()
	c := &controllerProcess{done: make(chan struct{})}
	c.cmd = exec.CommandContext(ctx, s.packaged("mooring-controller"), "--kubeconfig", s.Kubeconfig(),
		"--tls-dir", filepath.Join(certs, "controller"), "--metrics", "127.0.0.1:19752", "--namespace", "default", "--identity", "outside")
	c.cmd.Stdout, c.cmd.Stderr = log, log
	c.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := c.cmd.Start(); err != nil {
		return nil, fmt.Errorf("start controller: %w", err)
	}
	go func() {
		_ = c.cmd.Wait() // it is killed
		close(c.done)
	}()
	return c, nil
}

func (c *controllerProcess) end() {
	_ = c.cmd.Process.Kill() // ended by itself already, at worst
	<-c.done
}

// readiness returns what the controller says of itself once it mentions words,
// else the last it said.
func (s *stage) readiness(ctx context.Context, words string) (said string) {
	_ = s.Eventually(ctx, "readiness", func(ctx context.Context) error {
		text, err := page(ctx, ownReady)
		if err != nil {
			return err
		}
		said = text
		if !strings.Contains(text, words) {
			return errors.New(text)
		}
		return nil
	})
	return said
}

// page returns the body behind a URL, whatever its status.
func page(ctx context.Context, url string) (string, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	return strings.TrimSpace(string(b)), err
}
