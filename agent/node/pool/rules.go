package pool

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
)

// Class is a density class, which sets a node's CPU overcommit.
type Class struct {
	Name string
	// CPU is the CPU overcommit ratio.
	CPU  float64
	Help string
}

var classes = []Class{
	{"dedicated", 1, "no CPU overcommit: one or two large databases"},
	{"standard", 1.5, "up to eight databases"},
	{"replica-heavy", 2.5, "mostly replicas, few of which are busy at the same time"},
	{"dense", 3, "tests and many small databases"},
}

// Classes lists the density classes.
func Classes() []Class { return append([]Class(nil), classes...) }

// Rules contains a node's capacity thresholds. Each resource has three (blue, yellow and red), as
// fractions of its capacity.
type Rules struct {
	// Class names a density class. If it is empty, the thresholds are disabled.
	Class string `json:"class"`
	// Overcommit, if not 0, overrides the class's CPU overcommit ratio.
	Overcommit float64 `json:"overcommit,omitempty"`
	// CPU and Memory each contain the blue, yellow and red thresholds.
	CPU    []float64 `json:"cpu"`
	Memory []float64 `json:"memory"`
	// From names the NodePool that sets these rules. It is empty if they come from the agent's flags.
	From string `json:"from,omitempty"`
	// Rebalance is true if the NodePool applies the proposed moves automatically.
	Rebalance bool `json:"rebalance,omitempty"`
}

// maxOvercommit is the highest allowed CPU overcommit ratio.
const maxOvercommit = 100

// Default returns the default thresholds. They apply only after Class is set.
func Default() Rules {
	return Rules{CPU: []float64{0.60, 0.75, 0.90}, Memory: []float64{0.70, 0.80, 0.88}}
}

// Check validates the rules and returns all errors, joined.
func (r Rules) Check() error {
	var errs []error
	if _, err := r.class(); err != nil && r.Class != "" {
		errs = append(errs, err)
	}
	if r.Overcommit != 0 && !(r.Overcommit >= 1 && r.Overcommit <= maxOvercommit) {
		errs = append(errs, fmt.Errorf("CPU overcommit %v must be between 1 and %d", r.Overcommit, maxOvercommit))
	}

	for _, l := range []struct {
		of    string
		lines []float64
	}{{"CPU", r.CPU}, {"memory", r.Memory}} {
		if err := checkThresholds(l.lines); err != nil {
			errs = append(errs, fmt.Errorf("lines of %s: %w", l.of, err))
		}
	}
	return errors.Join(errs...)
}

func checkThresholds(l []float64) error {
	if len(l) != 3 {
		return fmt.Errorf("%v must be three ratios for the blue, yellow and red thresholds, such as 0.6,0.75,0.9", l)
	}
	if !(0 < l[0] && l[0] < l[1] && l[1] < l[2] && l[2] <= 1) {
		return fmt.Errorf("%v must be in ascending order: 0 < blue < yellow < red <= 1", l)
	}
	return nil
}

func (r Rules) class() (Class, error) {
	var names []string
	for _, c := range classes {
		if c.Name == r.Class {
			c.CPU = cmp.Or(r.Overcommit, c.CPU)
			return c, nil
		}
		names = append(names, c.Name)
	}
	return Class{}, fmt.Errorf("density class %q is not one of %s", r.Class, strings.Join(names, ", "))
}
