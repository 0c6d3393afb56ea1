package screen

import (
	"fmt"
	"strings"
)

// SetFlag formats a fault parameter as a --set flag that can be pasted into a shell.
func SetFlag(name, value string) string {
	if strings.ContainsAny(value, " *?") {
		return fmt.Sprintf("--set '%s=%s'", name, value)
	}
	return fmt.Sprintf("--set %s=%s", name, value)
}
