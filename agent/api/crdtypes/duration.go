package crdtypes

import (
	"fmt"
	"time"
)

// Duration is a duration such as "90s", stored as a string. It is used for fields whose schema once accepted
// any string, because one object that cannot be decoded would block all objects of its kind.
type Duration string

// DurationOf writes d as text.
func DurationOf(d time.Duration) Duration { return Duration(d.String()) }

// Parse returns the duration, or 0 for an empty string. An error quotes the invalid value.
func (d Duration) Parse() (time.Duration, error) {
	if d == "" {
		return 0, nil
	}
	t, err := time.ParseDuration(string(d))
	if err != nil {
		return 0, fmt.Errorf("%q is not a duration such as 90s", string(d))
	}
	return t, nil
}

// Or returns the duration, or the given default if it is not set.
func (d *Duration) Or(otherwise time.Duration) (time.Duration, error) {
	if d == nil {
		return otherwise, nil
	}
	return d.Parse()
}
