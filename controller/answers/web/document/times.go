package document

import (
	"regexp"
	"strings"
	"time"
)

// DateTimeLayout is how pages print a time with its date.
const DateTimeLayout = "Jan 2, 2006, 15:04:05 MST"

var timestamp = regexp.MustCompile(`\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)`)

// WithReadableTimes replaces the RFC 3339 timestamps in a message, which is also written for programs.
func WithReadableTimes(message string, zone *time.Location) string {
	return timestamp.ReplaceAllStringFunc(message, func(raw string) string {
		t, err := time.Parse(time.RFC3339, strings.Replace(raw, " ", "T", 1))
		if err != nil {
			return raw
		}
		return t.In(zone).Format(DateTimeLayout)
	})
}
