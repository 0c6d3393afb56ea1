// Package measure is the model of an instance's measurements: named figures in steps, converted from an agent's history.
// Guards, reports, comparisons and pages all read it.
package measure
