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

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// runTutorial runs the commands of a tutorial, and keeps their output under the name of its first page.
func (s *stage) runTutorial(ctx context.Context, pages []string) error {
	blocks, err := tutorialBlocks(s.Build.Source, pages)
	if err != nil {
		return err
	}

	var transcript bytes.Buffer
	cmd := s.userCommand(ctx, "bash", "-c", transcriptScript(blocks, cluster.Timeout))
	cmd.Stdout = io.MultiWriter(os.Stdout, &transcript)
	cmd.Stderr = cmd.Stdout
	runErr := cmd.Run()

	name := strings.TrimSuffix(filepath.Base(pages[0]), ".md") + ".txt"
	keepErr := s.keep(name, transcript.Bytes())

	err = errors.Join(runErr, keepErr)
	if err != nil {
		return fmt.Errorf("run the commands of %s: %w", strings.Join(pages, " and "), err)
	}
	return nil
}

// followGuide goes from an empty cluster to a diagnosis and a report with the commands of the tutorials.
func (s *stage) followGuide(ctx context.Context) error {
	start := time.Now()
	err := s.runTutorial(ctx, firstSteps)
	if err != nil {
		return err
	}
	s.figures.Noted("getting started: empty cluster to report", "s", time.Since(start).Seconds())
	if err := s.checkGuideResult(ctx); err != nil {
		return err
	}
	_, err = s.Kubectl(ctx, "delete", "chaosexperiments,databasepolicies", "--all", "-n", cluster.Namespace, timeoutFlag())
	return err
}

func (s *stage) checkGuideResult(ctx context.Context) error {
	c, err := s.mooring()
	if err != nil {
		return err
	}

	var policies v1alpha1.DatabasePolicyList
	var experiments v1alpha1.ChaosExperimentList
	shop := client.InNamespace(cluster.Namespace)
	if err := errors.Join(c.List(ctx, &policies, shop), c.List(ctx, &experiments, shop)); err != nil {
		return err
	}
	if len(policies.Items) != 1 || len(experiments.Items) != 1 {
		return fmt.Errorf("the tutorials created %d policies and %d experiments, not one of each",
			len(policies.Items), len(experiments.Items))
	}

	e := &experiments.Items[0]
	for _, format := range []string{"html", "json"} {
		report, err := s.program(ctx, s.ctl(), "chaos", "report", e.Name, "-n", e.Namespace, "-o", format)
		if err := errors.Join(err, s.keep("report."+format, []byte(report))); err != nil {
			return err
		}
		s.figures.Equal("the "+format+" report names its target", truth(strings.Contains(report, e.Status.Targets[0].Pod)), "", 1)
	}

	verdict, err := s.awaitVerdict(ctx, e.Name)
	if err != nil {
		return err
	}

	s.figures.Equal("the tutorial's report is inconclusive", truth(strings.Contains(verdict.Message, "inconclusive")), "", 0)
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
