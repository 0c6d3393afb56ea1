// Package guard forwards to package soak.
//
// Deprecated: Use github.com/mooring-dev/mooring/agent/soak instead.
package guard

import (
	"time"

	"github.com/mooring-dev/mooring/agent/soak"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// Durations that package soak describes.
const (
	Blind      = soak.MaxSilence
	Least      = soak.MinWindow
	Most       = soak.MaxWindow
	MemorySoak = soak.MemoryDuration
)

// Results that package soak describes.
type (
	Verdict = soak.Verdict
	Bearing = soak.Assessment
)

// Set calls [soak.NewGuard].
func Set(g *v1alpha1.GuardLimit, before []soak.Measured) (s v1alpha1.GuardStatus, ok bool, err error) {
	return soak.NewGuard(g, before)
}

// Judge calls [soak.Evaluate].
func Judge(s *v1alpha1.GuardStatus, steps []soak.Measured, began, heard, now time.Time) (Verdict, error) {
	return soak.Evaluate(s, steps, began, heard, now)
}

// Bears calls [soak.Assess].
func Bears(all []v1alpha1.GuardStatus, steps []soak.Measured, since, now time.Time) (Bearing, error) {
	return soak.Assess(all, steps, since, now)
}

// Usual calls [soak.DefaultLimits].
func Usual(before []soak.Measured, cpu, memory bool) []v1alpha1.GuardLimit {
	return soak.DefaultLimits(before, cpu, memory)
}

// Worse calls [soak.Worst].
func Worse(s *v1alpha1.GuardStatus, v float64) string { return soak.Worst(s, v) }

// Text calls [soak.FormatValue].
func Text(f v1alpha1.GuardFigure, v float64) string { return soak.FormatValue(f, v) }

// LowerCPU calls [soak.NextCPU].
func LowerCPU(has, want int64) int64 { return soak.NextCPU(has, want) }

// SameCPU calls [soak.SameCPU].
func SameCPU(has, asked int64) bool { return soak.SameCPU(has, asked) }
