package specflags

import (
	"errors"
	"strconv"
	"strings"
	"time"
)

// Duration is a flag that also accepts whole days.
type Duration struct {
	time.Duration
	// Given is true once the user has set the flag.
	Given bool
}

// Type implements pflag.Value.
func (*Duration) Type() string { return "duration" }

// Set implements pflag.Value.
func (d *Duration) Set(text string) error {
	d.Given = true

	number, inDays := strings.CutSuffix(text, "d")

	days, err := strconv.ParseUint(number, 10, 16)
	if inDays && err == nil {
		d.Duration = time.Duration(days) * 24 * time.Hour

		return nil
	}

	d.Duration, err = time.ParseDuration(text)
	if err != nil {
		return errors.New("use a duration such as 15m, 8h or 7d")
	}

	return nil
}
