package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/mooring-dev/mooring/controller/api/query"
)

// losses times the loss of each node in turn.
func (m *measurement) losses(ctx context.Context) error {
	start := time.Now()

	// The command fails unless every loss is survived.
	out, failure := exec.CommandContext(ctx, filepath.Join(m.bin, "mooringctl"),
		"kube", "capacity", "-A", "--without", "each", "-o", "json", "--kubeconfig", m.kubeconfig).Output()
	took := time.Since(start)

	var result query.Losses

	err := json.Unmarshal(out, &result)
	if err != nil {
		return errors.Join(failure, fmt.Errorf("decode the losses: %w", err))
	}

	pods := 0
	for _, loss := range result.Losses {
		pods += len(loss.Pods)
	}

	if result.Checked != len(m.nodes) || pods != len(m.databases) {
		return fmt.Errorf("the losses cover %d nodes and %d pods", result.Checked, pods)
	}

	m.most("kubectl mooring capacity -A --without each", took.Seconds(), "s", 10)

	return nil
}
