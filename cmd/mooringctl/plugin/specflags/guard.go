package specflags

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// GuardHelp is the help text of --guard.
const GuardHelp = `threshold that stops the fault: max-p99=50ms (or 300% of baseline), max-errors=1%,
min-rate=50% (or statements per second), max-replication-delay=10s, max-throttled=10%,
max-memory-stall=5%, max-round-trip=200ms, or per second max-retransmissions=5, max-resets=0
or max-failed-connects=0; guards monitor the other instances in the targets' clusters
unless you append ,of=targets; append ,for=30s to tolerate a longer violation;
can be repeated`

// ParseGuard parses a --guard value, such as "max-p99=50ms,of=targets,for=30s".
func ParseGuard(text string) (v1alpha1.Guard, error) {
	g := v1alpha1.Guard{Of: v1alpha1.GuardOthers}
	thresholds := 0
	for _, part := range strings.Split(text, ",") {
		name, value, _ := strings.Cut(part, "=")
		if value == "" {
			return g, fmt.Errorf("invalid --guard %q: %q is not NAME=VALUE", text, part)
		}
		thresholds++
		var err error
		switch name {
		case "max-p99":
			g.MaxP99 = value
		case "max-errors":
			g.MaxErrors = value
		case "min-rate":
			rate := intstr.Parse(value)
			g.MinRate = &rate
		case "max-replication-delay":
			d := crdtypes.Duration(value)
			g.MaxReplicationDelay = &d
		case "max-throttled":
			g.MaxThrottled = value
		case "max-memory-stall":
			g.MaxMemoryStall = value
		case "max-round-trip":
			g.MaxRoundTrip = new(crdtypes.Duration(value))
		case "max-retransmissions":
			g.MaxRetransmissions, err = perSecond(value)
		case "max-resets":
			g.MaxResets, err = perSecond(value)
		case "max-failed-connects":
			g.MaxFailedConnects, err = perSecond(value)
		case "for":
			d := crdtypes.Duration(value)
			g.For = &d
			thresholds--
		case "of":
			thresholds--
			switch value {
			case "targets":
				g.Of = v1alpha1.GuardTargets
			case "others":
			default:
				return g, fmt.Errorf("invalid --guard %q: of=%s must be of=others or of=targets", text, value)
			}
		default:
			return g, fmt.Errorf("invalid --guard %q: unknown key %q; use max-p99, max-errors, min-rate, max-replication-delay, max-throttled, max-memory-stall, "+
				"max-round-trip, max-retransmissions, max-resets, max-failed-connects, of or for", text, name)
		}
		if err != nil {
			return g, fmt.Errorf("invalid --guard %q: %w", text, err)
		}
	}
	if thresholds != 1 {
		return g, fmt.Errorf("--guard %q has %d thresholds: specify exactly one, and repeat --guard for more", text, thresholds)
	}
	return g, nil
}

func perSecond(value string) (*int32, error) {
	n, err := strconv.ParseUint(value, 10, 31)
	if err != nil {
		return nil, fmt.Errorf("%q is not a whole number per second", value)
	}
	return new(int32(n)), nil
}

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
		g, err := ParseGuard(text)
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
