// Package ordering compares values that package cmp does not support.
package ordering

import (
	"slices"
	"time"
)

// TrueFirst compares two booleans as cmp.Compare does, with true before false.
func TrueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// Latest returns the latest of one or more times.
func Latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }
