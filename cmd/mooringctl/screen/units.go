package screen

import (
	"fmt"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Size formats bytes with a Kubernetes suffix. It uses the largest unit that is exact or leaves at least two digits.
func Size(bytes int64) string {
	if bytes == 0 {
		return "0"
	}
	shift := 30
	for shift > 0 && bytes < 10<<shift {
		shift -= 10
	}
	// Without a space, the size stays one field of a table row.
	return strings.Replace(state.FormatBytes(float64(bytes>>shift<<shift), nil), " bytes", "B", 1)
}

// Duration formats d without trailing zero units: 2h instead of 2h0m0s.
func Duration(d time.Duration) string {
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}

// SetFlag formats a fault parameter as a --set flag that can be pasted into a shell.
func SetFlag(name, value string) string {
	if strings.ContainsAny(value, " *?") {
		return fmt.Sprintf("--set '%s=%s'", name, value)
	}
	return fmt.Sprintf("--set %s=%s", name, value)
}
