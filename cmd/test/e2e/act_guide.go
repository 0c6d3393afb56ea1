package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/test/e2e/testbed"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// guidePage is the page whose sh blocks the test runs. Blocks marked bash are not run.
const guidePage = "docs/getting-started.md"

// shellBlocks returns the contents of the sh code blocks of a Markdown page.
func shellBlocks(page string) ([]string, error) {
	var blocks []string
	var block strings.Builder
	inside, language := false, ""
	for line := range strings.Lines(page) {
		info, fence := strings.CutPrefix(strings.TrimSpace(line), "```")
		switch {
		case fence && !inside:
			inside, language = true, info
			block.Reset()
		case fence:
			inside = false
			if language == "sh" {
				blocks = append(blocks, block.String())
			}
		case inside:
			block.WriteString(line)
		}
	}
	switch {
	case inside:
		return nil, errors.New("a code block is not closed")
	case len(blocks) == 0:
		return nil, errors.New("the page has no sh code block")
	}
	return blocks, nil
}

// transcriptScript returns a bash script that prints each block and then runs it. It stops at the first failure.
func transcriptScript(blocks []string) string {
	var script strings.Builder
	script.WriteString("set -eu -o pipefail\n")
	for _, block := range blocks {
		fmt.Fprintf(&script, "printf '\\n$ %%s' '%s'\n%s", strings.ReplaceAll(block, "'", `'\''`), block)
	}
	return script.String()
}

// followGuide goes from an empty cluster to a finished experiment with the commands of the getting-started page.
func (s *stage) followGuide(ctx context.Context) error {
	page, err := os.ReadFile(filepath.Join(s.Build.Source, guidePage))
	if err != nil {
		return err
	}
	blocks, err := shellBlocks(string(page))
	if err != nil {
		return fmt.Errorf("%s: %w", guidePage, err)
	}
	start := time.Now()
	var transcript bytes.Buffer
	cmd := s.userCommand(ctx, "bash", "-c", transcriptScript(blocks))
	cmd.Stdout = io.MultiWriter(os.Stdout, &transcript)
	cmd.Stderr = cmd.Stdout
	if err := errors.Join(cmd.Run(), s.keep("getting-started.txt", transcript.Bytes())); err != nil {
		return fmt.Errorf("run the commands of %s: %w", guidePage, err)
	}
	s.figures.Noted("getting started: empty cluster to report", "s", time.Since(start).Seconds())
	if err := s.checkGuideResult(ctx); err != nil {
		return err
	}
	_, err = s.Kubectl(ctx, "delete", "chaosexperiments,databasepolicies", "--all", "-n", testbed.Namespace, timeoutFlag())
	return err
}

func (s *stage) checkGuideResult(ctx context.Context) error {
	c, err := s.mooring()
	if err != nil {
		return err
	}
	var policies v1alpha1.DatabasePolicyList
	var experiments v1alpha1.ChaosExperimentList
	shop := client.InNamespace(testbed.Namespace)
	if err := errors.Join(c.List(ctx, &policies, shop), c.List(ctx, &experiments, shop)); err != nil {
		return err
	}
	if len(policies.Items) != 1 || len(experiments.Items) != 1 {
		return fmt.Errorf("%s created %d policies and %d experiments, not one of each",
			guidePage, len(policies.Items), len(experiments.Items))
	}
	e := &experiments.Items[0]
	for _, format := range []string{"html", "json"} {
		report, err := s.program(ctx, s.ctl(), "chaos", "report", e.Name, "-n", e.Namespace, "-o", format)
		if err := errors.Join(err, s.keep("report."+format, []byte(report))); err != nil {
			return err
		}
		s.figures.Equal("the "+format+" report names its target", truth(strings.Contains(report, e.Status.Targets[0].Pod)), "", 1)
	}
	return s.recovered(ctx, e)
}

// keep saves a file in the directory of -logs, if there is one.
func (s *stage) keep(name string, content []byte) error {
	if s.logs == "" {
		return nil
	}
	if err := os.MkdirAll(s.logs, 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(s.logs, name), content, 0o644)
}
