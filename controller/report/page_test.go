package report

import (
	"encoding/json"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/html"
	"pgregory.net/rapid"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// outline lists the elements of a page with their attributes' names, and returns its
// texts.
func outline(t require.TestingT, page string) (elements map[string]bool, texts string) {
	root, err := html.Parse(strings.NewReader(page))
	require.NoError(t, err)
	elements = map[string]bool{}
	var b strings.Builder
	for n := range root.Descendants() {
		switch n.Type {
		case html.ElementNode:
			elements[n.Data] = true
			for _, a := range n.Attr {
				elements[n.Data+" "+a.Key] = true
			}
		case html.TextNode:
			b.WriteString(n.Data + "\n")
		case html.CommentNode:
			elements["comment"] = true
		}
	}
	return elements, b.String()
}

func pageOf(t require.TestingT, r *Report) string {
	var b strings.Builder
	require.NoError(t, Pages.Experiment(r, &b))
	return b.String()
}

// hostile is any text, with pieces that end an attribute, an element or a script.
func hostile() *rapid.Generator[string] {
	pieces := []string{
		"<script>alert(1)</script>", "\"><img src=x onerror=alert(1)>", "'", "</title>", "</style>", "-->", "<!--", "{{.}}", "&lt;",
		"javascript:", "\x00", "\xff", "<svg onload=x>", "]]>",
	}
	return rapid.Custom(func(t *rapid.T) string {
		return rapid.String().Draw(t, "any") + rapid.SampledFrom(pieces).Draw(t, "piece") + rapid.String().Draw(t, "more")
	})
}

// TestNoTextBreaksOutOfThePage compares with a page of harmless texts: there is not
// one kind of element or attribute more, whatever the texts are.
func TestNoTextBreaksOutOfThePage(t *testing.T) {
	harmless, _ := outline(t, pageOf(t, sample()))
	require.NotContains(t, harmless, "script")
	require.NotContains(t, harmless, "comment")
	for what := range harmless {
		require.NotContains(t, what, " on")
		require.NotContains(t, []string{"a href", "img src", "link href", "use href"}, what, "the page needs another file")
	}

	rapid.Check(t, func(t *rapid.T) {
		text := func() string { return hostile().Draw(t, "text") }
		e := experiment()
		e.Name = text()
		e.Namespace = text()
		e.Spec.Target.Policy = text()
		e.Spec.Target.Cluster = text()
		e.Status.Fault = text()
		e.Status.Conditions[0].Message = text()
		for i := range e.Status.Targets {
			x := &e.Status.Targets[i]
			x.Pod = text()
			x.Node = text()
			x.Role = text()
			x.Cluster = text()
			x.Reason = text()
			x.Message = text()
			x.Changes = []string{text()}
			x.Residue = []string{text()}
		}

		e.Spec.Scenario = &v1alpha1.Scenario{
			Template: text(),
			Guidance: v1alpha1.Guidance{Proves: text(), Expect: text(), Emergency: []string{"`" + text() + "`", text()}},
		}
		e.Status.Guards = []crdtypes.GuardStatus{
			{Pod: text(), Figure: crdtypes.GuardFigure(text()), Limit: text(), Worst: text(), Broken: true},
		}
		m := slowed(1)
		m.Roles = turns(-900, Primary, 10, Replica)
		m.Steps[14].Codes = map[string]uint64{text(): 99}
		m.Findings = []Diagnosed{{Finding: Finding{Severity: text(), Title: text(), Evidence: []string{text()}, Next: text()}}}
		r := New(e, noon, nil, func(*v1alpha1.ChaosTargetStatus) Memory { return m })
		elements, _ := outline(t, pageOf(t, r))
		for what := range elements {
			require.Contains(t, harmless, what)
		}
	})
}

func TestThePageSaysWhoAskedAndWhoApproved(t *testing.T) {
	_, texts := outline(t, pageOf(t, sample()))
	require.Contains(t, texts, "Requested by\nChaosWorkflow payday of alice\nApproved by\nbob (step look)\n")
}

func TestTwoRunsAreInOneChart(t *testing.T) {
	once := sample()
	again := sample()
	again.Lasted = 120
	again.To = again.To + 60
	again.Targets[0].During[measure.P99] *= 2
	var b strings.Builder
	require.NoError(t, Pages.Beside("monday", "<b>tuesday", once, again).Render(&b))
	_, texts := outline(t, b.String())
	require.Contains(t, texts, "First run: monday\nSecond run: <b>tuesday\n")
	require.Contains(t, texts, "Statements per second\nfirst run\nsecond run\n")
	require.Contains(t, texts, "duration\n60 s\n2 min\n")
	require.Contains(t, texts, "+2 min", "the chart has room for the longer one")
	require.Equal(t, 2*6, strings.Count(b.String(), "<path"),
		"both runs have a line in each of the nine charts but the three of the network")
}

func TestTextsAreShownAsTheyAre(t *testing.T) {
	e := experiment()
	e.Status.Targets[0].Message = `<b>"x" & 'y'</b>`
	_, texts := outline(t, pageOf(t, New(e, noon, nil, func(*v1alpha1.ChaosTargetStatus) Memory { return slowed(0) })))
	require.Contains(t, texts, `<b>"x" & 'y'</b>`)
}

func TestThePageHasTheEmergencyPlan(t *testing.T) {
	elements, texts := outline(t, pageOf(t, sample()))
	require.True(t, elements["ol"])
	for _, says := range []string{
		"The application bears slow replicas.", "Statements take longer and succeed.", "Emergency steps",
		"\nkubectl mooring chaos abort NAME\n", "Read from the primary.",
	} {
		require.Contains(t, texts, says)
	}

	e := experiment()
	e.Spec.Scenario = nil
	_, texts = outline(t, pageOf(t, New(e, noon, nil, func(*v1alpha1.ChaosTargetStatus) Memory { return Memory{} })))
	require.NotContains(t, texts, "Emergency steps")
	e.Spec.Scenario = &v1alpha1.Scenario{Guidance: v1alpha1.Guidance{Proves: "`a` b ` c"}}
	_, texts = outline(t, pageOf(t, New(e, noon, nil, func(*v1alpha1.ChaosTargetStatus) Memory { return Memory{} })))
	require.Contains(t, texts, "\na\n b ` c\n", "a single backtick stays")
}

// TestAnyFiguresCanBeDrawn: agents of other versions may say anything.
func TestAnyFiguresCanBeDrawn(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var m Memory
		m.Begin = noon.Add(-time.Hour)
		value := rapid.OneOf(rapid.Float64(), rapid.Just(math.Inf(1)), rapid.Just(math.NaN()), rapid.Just(0.0))
		for range rapid.IntRange(0, 20).Draw(t, "steps") {
			s := measure.Step{Seconds: rapid.Float64Range(0, 1e5).Draw(t, "length"), Figures: measure.Figures{}}
			for _, f := range []measure.Figure{
				measure.Rate, measure.P50, measure.P99, measure.Errors, measure.Lag, measure.CPU, measure.MemoryInUse,
			} {
				if rapid.Bool().Draw(t, "known") {
					s.Figures[f] = value.Draw(t, string(f))
				}
			}
			start := noon.Add(time.Duration(rapid.IntRange(-1e5, 1e5).Draw(t, "start")) * time.Second)
			m.Steps = append(m.Steps, measure.Measured{Start: start, Step: s})
		}

		for range rapid.IntRange(0, 5).Draw(t, "roles") {
			at := func(name string) time.Time { return noon.Add(time.Duration(rapid.Int64().Draw(t, name))) }
			m.Roles = append(m.Roles,
				Turn{at("since"), at("after"), rapid.SampledFrom([]Role{Primary, Replica, NoRole, Silent, Untold}).Draw(t, "role")})
		}

		r := New(experiment(), noon, nil, func(*v1alpha1.ChaosTargetStatus) Memory { return m })
		_, err := json.Marshal(r)
		require.NoError(t, err)
		page := pageOf(t, r)
		require.NotContains(t, page, "NaN")
		require.NotContains(t, page, "Inf")
		Table(r, r)
	})
}
