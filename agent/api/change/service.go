package change

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// ServiceStop stops a systemd service, after scheduling its restart at the deadline.
type ServiceStop struct {
	// Unit is the service's name, such as "postgresql@15-main.service".
	Unit string `json:"unit"`
	// Group is its cgroup, as a path below the root of the hierarchy.
	Group string `json:"group"`
	// Deadline is CLOCK_BOOTTIME.
	Deadline time.Duration `json:"deadline"`
}

func (s *ServiceStop) describe() string {
	return fmt.Sprintf("stop service %s", strconv.QuoteToASCII(s.Unit))
}

func (s *ServiceStop) check() error {
	if name, ok := strings.CutSuffix(s.Unit, ".service"); !ok || name == "" || !strings.HasPrefix(s.Group, "/") {
		return fmt.Errorf("%q in cgroup %q is not a systemd service", s.Unit, s.Group)
	}
	return nil
}
