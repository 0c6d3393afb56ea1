package specflags

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// GuardHelp is the help text of --guard.
const GuardHelp = `threshold that stops the fault: max-p99=50ms (or 300% of baseline), max-errors=1%,
min-rate=50% (or statements per second), max-replication-delay=10s, max-throttled=10%,
max-memory-stall=5%, max-round-trip=200ms, or per second max-retransmissions=5, max-resets=0
or max-failed-connects=0; guards monitor the other instances in the targets' clusters
unless you append ,of=targets; append ,for=30s to tolerate a longer violation;
can be repeated`

// ParseSoak parses the --soak and --guard flags of a resize. It returns nil if neither is set.
func ParseSoak(length time.Duration, guards []string) (*crdtypes.Soak, error) {
	switch {
	case (length > 0) != (len(guards) > 0):
		return nil, errors.New("resize: --soak and --guard must be used together")
	case length <= 0:
		return nil, nil
	}

	s := &crdtypes.Soak{Duration: crdtypes.DurationOf(length)}
	for _, text := range guards {
		g, err := faultspec.ParseGuard(text)
		if err != nil {
			return nil, err
		}
		if g.Of != v1alpha1.GuardOthers || strings.Contains(text, "of=") {
			return nil, fmt.Errorf("invalid --guard %q: a resize guard always monitors the resized instance; remove of=", text)
		}
		if g.OnNetwork() {
			return nil, fmt.Errorf("invalid --guard %q: network limits are available only in experiments", text)
		}
		s.Limits = append(s.Limits, g.GuardLimit)
	}
	return s, nil
}
