package policy

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Sessions has the settings of a state.SessionsPolicy as they are specified.
type Sessions struct {
	LongTransaction                 time.Duration
	LoadMetrics                     []string
	CheckAccess                     bool
	ExpectedUsers, ExpectedNetworks []string
}

// Parse converts and validates the settings.
func (s Sessions) Parse() (state.SessionsPolicy, error) {
	const longest = 24 * time.Hour
	var errs []error
	if s.LongTransaction < 0 || s.LongTransaction > longest {
		errs = append(errs, fmt.Errorf("long transaction threshold %v must be 0 to %v", s.LongTransaction, longest))
	}

	for _, name := range s.LoadMetrics {
		if known := state.LoadDimensions(); !slices.Contains(known[:], name) {
			errs = append(errs, fmt.Errorf("load metric %q must be one of %q", name, known))
		}
	}

	for _, user := range s.ExpectedUsers {
		if user == "" || strings.Contains(user, "\n") {
			errs = append(errs, fmt.Errorf("expected user %q must be a name on one line", user))
		}
	}

	for _, network := range s.ExpectedNetworks {
		if _, err := netip.ParsePrefix(network); err != nil {
			errs = append(errs, fmt.Errorf("expected network %q must be in CIDR notation, such as 10.2.0.0/16", network))
		}
	}

	return state.SessionsPolicy{
		Set: true, LongTransaction: s.LongTransaction, LoadMetrics: strings.Join(s.LoadMetrics, "\n"), CheckAccess: s.CheckAccess,
		ExpectedUsers: strings.Join(s.ExpectedUsers, "\n"), ExpectedNetworks: strings.Join(s.ExpectedNetworks, "\n"),
	}, errors.Join(errs...)
}
