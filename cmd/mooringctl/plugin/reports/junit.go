package reports

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/verdict"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

// FormatJUnit is the value of -o that selects JUnit XML.
const FormatJUnit = "junit"

// The JUnit XML elements that CI systems have in common. A failure is a check that did not pass. An
// error is a check whose result is unknown.
type (
	JunitSuites struct {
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

type testResult string

const (
	testPassed  testResult = "passed"
	testFailed  testResult = "failed"
	testUnknown testResult = "unknown"
	testSkipped testResult = "skipped"
)

func newSuite(namespace, name string, started, ended time.Time) junitSuite {
	s := junitSuite{Name: namespace + "/" + name}
	if !started.IsZero() && !ended.IsZero() {
		s.Timestamp = started.UTC().Format("2006-01-02T15:04:05")
		s.Seconds = fmt.Sprintf("%.3f", ended.Sub(started).Seconds())
	}
	return s
}

func (s *junitSuite) add(name string, result testResult, message string) {
	c := junitCase{Name: name, Class: s.Name}
	switch m := (&junitMessage{screen.OneLine(message)}); result {
	case testPassed:
		c.Output = m.Message
	case testFailed:
		c.Failure = m
		s.Failures = s.Failures + 1
	case testUnknown:
		c.Error = m
		s.Errors = s.Errors + 1
	case testSkipped:
		s.Skipped = s.Skipped + 1
		c.Skipped = m
	}

	s.Cases = append(s.Cases, c)
	s.Tests = s.Tests + 1
}

// addPhase checks that the fault ran as specified.
func (s *junitSuite) addPhase(phase v1alpha1.ExperimentPhase, message, cutShort string, interrupted bool) {
	result := testFailed
	switch phase {
	case v1alpha1.ExperimentRecovered, v1alpha1.ExperimentDryRun:
		result = testPassed
	case v1alpha1.ExperimentPending, v1alpha1.ExperimentActive, v1alpha1.ExperimentRecovering:
		result = testUnknown
	}
	if result == testPassed && cutShort != "" {
		message = "cut short: " + cutShort
		if interrupted {
			result = testFailed
		}
	}
	s.add("fault", result, strings.TrimSuffix(fmt.Sprintf("phase %s: %s", phase, message), ": "))
}

// addVerdict adds the verdict and each objective.
func (s *junitSuite) addVerdict(v v1alpha1.ExperimentVerdict, canary bool) {
	results := verdict.Words[testResult]{Good: testPassed, Unknown: testUnknown, Bad: testFailed}
	result := results.Of(report.Conclude(s.Name, &v, canary))
	s.add("verdict", result, cmp.Or(v.Message, "the experiment has no verdict"))
	if v.SplitBrain {
		s.add("split brain", testFailed, v.Message)
	}

	ofObjectives := map[v1alpha1.ObjectiveResult]testResult{v1alpha1.ObjectiveMet: testPassed, v1alpha1.ObjectiveMissed: testFailed}
	for _, o := range v.Objectives {
		result, known := ofObjectives[o.Result]
		if !known {
			result = testUnknown
		}
		s.add(o.Name, result, o.Message)
	}
}

func (s *junitSuite) addMeasurements(c *report.Canary) {
	var text strings.Builder
	PrintCanary(&text, c)
	s.Output = text.String()
}

func experimentSuite(x *v1alpha1.ChaosExperiment) junitSuite {
	var started, ended time.Time
	if x.Status.StartedAt != nil && x.Status.EndedAt != nil {
		started = x.Status.StartedAt.Time
		ended = x.Status.EndedAt.Time
	}

	s := newSuite(x.Namespace, x.Name, started, ended)
	phase := resources.ExperimentPhase(x)
	message := x.Status.Fault
	if phase != v1alpha1.ExperimentRecovered {
		message = resources.ExperimentMessage(x)
	}

	s.addPhase(phase, message, resources.CutShort(x), report.Interrupted(x))
	if !x.Spec.DryRun {
		s.addVerdict(resources.Verdict(x), x.Spec.Canary != nil)
		s.addMeasurements(CanaryOf(x))
	}
	return s
}

// Suite converts the report of an experiment to a JUnit test suite.
func Suite(r *report.Report) junitSuite {
	s := newSuite(r.Namespace, r.Name, r.Began, r.Ended)
	s.addPhase(v1alpha1.ExperimentPhase(r.Phase), r.Plan.Fault, r.CutShort, r.Interrupted)
	s.addVerdict(*r.Status(), r.Canary != nil)
	s.addMeasurements(r.Canary)
	return s
}

// WorkflowSuites returns a suite for the steps of a workflow, followed by one for each experiment.
func WorkflowSuites(d *report.Drill) []junitSuite {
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
			s.addPhase(v1alpha1.ExperimentPhase(e.Phase), cmp.Or(e.Text, e.Fault), e.CutShort, e.Interrupted)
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

// EncodeJUnit prints an experiment, or a List of experiments.
func EncodeJUnit(out io.Writer, v any) error {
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
	text, err := xml.MarshalIndent(JunitSuites{Suites: suites}, "", "  ")
	if err != nil {
		return fmt.Errorf("encode JUnit XML: %w", err)
	}
	if _, err := fmt.Fprintf(out, "%s%s\n", xml.Header, text); err != nil {
		return fmt.Errorf("print: %w", err)
	}
	return nil
}

// SaveJUnit writes the suites of a stored report to a file or to standard output, and fails if any test did not pass.
func SaveJUnit(c *plugin.Client, of, file string, suites ...junitSuite) error {
	var text strings.Builder
	if err := writeJUnit(&text, suites); err != nil {
		return err
	}
	if file == "" {
		fmt.Fprint(c.Out, text.String())
	} else if err := os.WriteFile(file, []byte(text.String()), 0o644); err != nil {
		return plugin.Failf("write report: %w", err)
	}

	if slices.ContainsFunc(suites, func(s junitSuite) bool { return s.Failures+s.Errors > 0 }) {
		return plugin.Failf("%s did not pass: see the JUnit report", of)
	}
	return nil
}
