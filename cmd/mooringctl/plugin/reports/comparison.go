package reports

import (
	"io"

	"github.com/mooring-dev/mooring/controller/api/query"
)

// WriteComparison writes a JUnit suite with a test for each check. text is the whole report.
func WriteComparison(out io.Writer, r *query.Comparison, text string) error {
	results := map[query.Verdict]testResult{query.AsGood: testPassed, query.Worse: testFailed}

	s := newSuite(r.Namespace, r.Database, r.After.From, r.After.To)
	for _, c := range r.Checks {
		result, known := results[c.Verdict]
		if !known {
			result = testUnknown
		}
		s.add(c.Name, result, c.Message)
	}

	s.Output = text
	return writeJUnit(out, []junitSuite{s})
}
