package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// fleetPage times the web UI from the start of the command, so that it has cached nothing.
func (m *measurement) fleetPage(ctx context.Context) (err error) {
	start := time.Now()
	cmd := exec.CommandContext(ctx, filepath.Join(m.bin, "mooringctl"), "kube", "ui", "-A", "--kubeconfig", m.kubeconfig)
	ui, err := rig.Start("ui", filepath.Join(filepath.Dir(m.api.Kubeconfig), "ui.log"), cmd, nil)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, ui.Kill()) }()
	address, err := ui.UIAddress(ctx)
	if err != nil {
		return err
	}

	html, err := rig.Get(ctx, address)
	if err != nil {
		return err
	}

	m.most("kubectl mooring ui -A, until the fleet page", time.Since(start).Seconds(), "s", 3)
	if !strings.Contains(html, fmt.Sprintf("<b>%d</b>instances", len(m.databases))) {
		return fmt.Errorf("the fleet page does not count all %d instances", len(m.databases))
	}
	return nil
}
