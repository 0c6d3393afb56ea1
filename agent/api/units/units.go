// Package units is the one place that formats numbers, sizes and durations for people. Findings, reports and JSON
// contain these texts, so a change of a format changes what users have stored and parse.
package units

import (
	"errors"
	"strings"
)

// OneLine renders an error on one line. It returns "" for nil.
func OneLine(err error) string {
	if err == nil {
		return ""
	}
	return strings.Join(strings.FieldsFunc(errors.Join(err).Error(), func(r rune) bool { return r == '\n' }), "; ")
}
