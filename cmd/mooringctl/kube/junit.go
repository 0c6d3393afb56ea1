package kube

import (
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/controller/report"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

const formatJUnit = "junit"

// checkJUnit rejects -o junit for commands that have no test result, before they change anything.
func checkJUnit(cmd *cobra.Command, args []string) error {
	if cmd.Name() == "run" && cmd.Parent().Name() == "chaos" {
		return nil
	}
	if cmd.Name() == "wait" && !cmd.Flags().Changed("for") {
		if n, _, err := asked(args); err == nil {
			if _, ok := n.one.(*v1alpha1.ChaosExperiment); ok {
				return nil
			}
		}
	}
	return errors.New("-o junit is supported only by chaos run, chaos report, chaos workflow report, and wait experiment without --for")
}

// The JUnit XML elements that CI systems have in common. A failure is a check that did not pass. An
// error is a check whose result is unknown.
type (
	junitSuites struct {
		XMLName xml.Name     `xml:"testsuites"`
		Suites  []junitSuite `xml:"testsuite"`
	}
	junitSuite struct {
		Name      string      `xml:"name,attr"`
		Tests     int         `xml:"tests,attr"`
		Failures  int         `xml:"failures,attr"`
		Errors    int         `xml:"errors,attr"`
		Skipped   int         `xml:"skipped,attr"`
		Seconds   string      `xml:"time,attr,omitempty"`
		Timestamp string      `xml:"timestamp,attr,omitempty"`
		Cases     []junitCase `xml:"testcase"`
		Output    string      `xml:"system-out,omitempty"`
	}
	junitCase struct {
		Name    string        `xml:"name,attr"`
		Class   string        `xml:"classname,attr"`
		Failure *junitMessage `xml:"failure"`
		Error   *junitMessage `xml:"error"`
		Skipped *junitMessage `xml:"skipped"`
		Output  string        `xml:"system-out,omitempty"`
	}
	junitMessage struct {
		Message string `xml:"message,attr"`
	}
)

type testResult int

const (
	testPassed testResult = iota
	testFailed
	testUnknown
	testSkipped
)

func newSuite(namespace, name string, began, ended time.Time) junitSuite {
	s := junitSuite{Name: namespace + "/" + name}
	if !began.IsZero() && !ended.IsZero() {
		s.Timestamp, s.Seconds = began.UTC().Format("2006-01-02T15:04:05"), fmt.Sprintf("%.3f", ended.Sub(began).Seconds())
	}
	return s
}

func (s *junitSuite) add(name string, result testResult, message string) {
	c := junitCase{Name: name, Class: s.Name}
	switch m := (&junitMessage{oneLine(message)}); result {
	case testPassed:
		c.Output = m.Message
	case testFailed:
		c.Failure, s.Failures = m, s.Failures+1
	case testUnknown:
		c.Error, s.Errors = m, s.Errors+1
	case testSkipped:
		c.Skipped, s.Skipped = m, s.Skipped+1
	}
	s.Cases, s.Tests = append(s.Cases, c), s.Tests+1
}

// addPhase checks that the fault ran as specified.
func (s *junitSuite) addPhase(phase v1alpha1.ExperimentPhase, message string) {
	result := testFailed
	switch phase {
	case v1alpha1.ExperimentRecovered, v1alpha1.ExperimentDryRun:
		result = testPassed
	case v1alpha1.ExperimentPending, v1alpha1.ExperimentActive, v1alpha1.ExperimentRecovering:
		result = testUnknown
	}
	s.add("fault", result, strings.TrimSuffix(fmt.Sprintf("phase %s: %s", phase, message), ": "))
}

// addVerdict adds the verdict and each objective. Without a canary, an unknown verdict is skipped, because it does not
// change the exit status either.
func (s *junitSuite) addVerdict(v v1alpha1.ExperimentVerdict, canary bool) {
	result := testPassed
	switch {
	case v.Outcome == v1alpha1.OutcomeFailed, v.Outcome == v1alpha1.OutcomeNotRecovered:
		result = testFailed
	case canary && v.Canary != v1alpha1.CanaryResultPassed:
		result = testUnknown
	case !canary && (v.Outcome == "" || v.Outcome == v1alpha1.OutcomeUnknown):
		result = testSkipped
	}
	s.add("verdict", result, cmp.Or(v.Message, "the experiment has no verdict"))
	if v.SplitBrain {
		s.add("split brain", testFailed, v.Message)
	}
	results := map[v1alpha1.ObjectiveResult]testResult{v1alpha1.ObjectiveMet: testPassed, v1alpha1.ObjectiveMissed: testFailed}
	for _, o := range v.Objectives {
		result, known := results[o.Result]
		if !known {
			result = testUnknown
		}
		s.add(o.Name, result, o.Message)
	}
}

func (s *junitSuite) addMeasurements(c *report.Canary) {
	var text strings.Builder
	printCanary(&text, c)
	s.Output = text.String()
}

func experimentSuite(x *v1alpha1.ChaosExperiment) junitSuite {
	var began, ended time.Time
	if x.Status.StartedAt != nil && x.Status.EndedAt != nil {
		began, ended = x.Status.StartedAt.Time, x.Status.EndedAt.Time
	}
	s, phase, message := newSuite(x.Namespace, x.Name, began, ended), experimentPhase(x), x.Status.Fault
	if phase != v1alpha1.ExperimentRecovered {
		message = experimentMessage(x)
	}
	s.addPhase(phase, message)
	if !x.Spec.DryRun {
		s.addVerdict(verdict(x), x.Spec.Canary != nil)
		s.addMeasurements(canaryOf(x))
	}
	return s
}

func reportSuite(r *report.Report) junitSuite {
	s := newSuite(r.Namespace, r.Name, r.Began, r.Ended)
	s.addPhase(v1alpha1.ExperimentPhase(r.Phase), r.Plan.Fault)
	s.addVerdict(*r.Status(), r.Canary != nil)
	s.addMeasurements(r.Canary)
	return s
}

// drillSuites returns a suite for the steps of a workflow, followed by one for each experiment.
func drillSuites(d *report.Drill) []junitSuite {
	steps := newSuite(d.Namespace, d.Name, d.Began, d.Ended)
	var experiments []junitSuite
	for _, step := range d.Steps {
		result := map[string]testResult{"": testSkipped, string(v1alpha1.StepDone): testPassed}
		r, known := result[step.State]
		if !known {
			r = testFailed
		}
		steps.add("step "+step.Name, r, cmp.Or(step.Text, step.Does))
		for _, e := range step.Experiments {
			s := newSuite(d.Namespace, e.Name, e.Began, e.Ended)
			s.addPhase(v1alpha1.ExperimentPhase(e.Phase), cmp.Or(e.Text, e.Fault))
			if e.Verdict != nil {
				s.addVerdict(*e.Verdict, e.Verdict.Canary != "")
			}
			experiments = append(experiments, s)
		}
	}
	if d.Phase != string(v1alpha1.WorkflowSucceeded) {
		steps.add("workflow", testFailed, d.Phase+": "+d.Text)
	}
	return append([]junitSuite{steps}, experiments...)
}

// showJUnit prints an experiment, or a List of experiments.
func showJUnit(out io.Writer, v any) error {
	objects := []any{v}
	if list, ok := v.(*metav1.List); ok {
		objects = nil
		for _, item := range list.Items {
			objects = append(objects, item.Object)
		}
	}
	var suites []junitSuite
	for _, o := range objects {
		if x, ok := o.(*v1alpha1.ChaosExperiment); ok {
			suites = append(suites, experimentSuite(x))
		}
	}
	return writeJUnit(out, suites)
}

func writeJUnit(out io.Writer, suites []junitSuite) error {
	text, err := xml.MarshalIndent(junitSuites{Suites: suites}, "", "  ")
	if err != nil {
		return fmt.Errorf("encode JUnit XML: %w", err)
	}
	if _, err := fmt.Fprintf(out, "%s%s\n", xml.Header, text); err != nil {
		return fmt.Errorf("print: %w", err)
	}
	return nil
}

// saveJUnit writes the suites of a stored report to a file or to standard output, and fails if any test did not pass.
func (c *command) saveJUnit(of, file string, suites ...junitSuite) error {
	var text strings.Builder
	if err := writeJUnit(&text, suites); err != nil {
		return err
	}
	if file == "" {
		fmt.Fprint(c.out, text.String())
	} else if err := os.WriteFile(file, []byte(text.String()), 0o644); err != nil {
		return failed("write report: %w", err)
	}
	if slices.ContainsFunc(suites, func(s junitSuite) bool { return s.Failures+s.Errors > 0 }) {
		return failed("%s did not pass: see the JUnit report", of)
	}
	return nil
}
