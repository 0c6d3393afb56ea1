package explain

import (
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// Limit is a threshold with its reason.
type Limit struct {
	What  string
	Value float64
	// Unit is "s", "x" (a factor), "%" (the value is a share of 1) or "".
	Unit string
	Why  string
}

// Limits lists the thresholds with their reasons.
func Limits() (all []Limit) {
	for _, d := range threshold.All {
		all = append(all, Limit(d))
	}
	return all
}

// String formats the threshold and its reason on one line.
func (l Limit) String() string {
	value := fmt.Sprintf("%g", l.Value)
	switch l.Unit {
	case "s":
		value = units.Duration(time.Duration(l.Value * float64(time.Second)))
	case "%":
		value = units.Percent(l.Value)
	case "x":
		value = fmt.Sprintf("%gx", l.Value)
	}
	return fmt.Sprintf("%s = %s (%s)", l.What, value, l.Why)
}
