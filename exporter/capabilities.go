package exporter

import (
	"strings"
	"unicode"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// maxDetailBytes limits the length of the detail label.
const maxDetailBytes = 200

// capabilities exports the results of the node's capability probes.
func capabilities() family {
	var (
		ok = gauge("mooring_capability",
			"1 if the node has this capability, otherwise 0. Tested once at startup. See mooring_capability_info for details.", "name")
		info = gauge("mooring_capability_info",
			"Always 1. How the node provides the capability, or why it cannot, truncated to 200 bytes. Constant for the life of the agent process.",
			"name", "detail")
	)
	return family{
		name:    "capabilities",
		metrics: []*metric{ok, info},
		collect: func(s *scrape) {
			for _, c := range s.snap.Capabilities {
				s.set(ok, boolean(c.OK), c.Name)
				s.set(info, 1, c.Name, labelText(c.Detail, maxDetailBytes))
			}
		},
	}
}

// labelText converts arbitrary text to one line of valid UTF-8, truncated to longest bytes.
func labelText(text string, longest int) string {
	text = strings.Join(strings.FieldsFunc(strings.ToValidUTF8(text, "\uFFFD"), func(r rune) bool {
		return unicode.IsControl(r) || r == ' '
	}), " ")
	return state.Truncate(text, longest, "...")
}
