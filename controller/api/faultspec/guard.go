package faultspec

import (
	"fmt"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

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
