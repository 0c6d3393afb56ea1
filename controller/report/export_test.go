package report

import (
	"io"

	g "maragu.dev/gomponents"
)

// Pages has the functions of package document, which imports this one. With them, the tests of a result also check how
// it is shown.
var Pages struct {
	Experiment func(*Report, io.Writer) error
	Workflow   func(*Drill, io.Writer) error
	Beside     func(name, other string, one, two *Report) g.Node
}
