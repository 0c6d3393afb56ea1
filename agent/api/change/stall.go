package change

import (
	"fmt"
	"path/filepath"
	"time"
)

// StallRule freezes a cgroup briefly and repeatedly.
type StallRule struct {
	// File is the freezer file. New freezes the cgroup and Old thaws it.
	File FileChange `json:"file"`
	// For is the duration of each freeze. Every is the interval between the starts of two freezes.
	For   time.Duration `json:"for"`
	Every time.Duration `json:"every"`
	// Tally is the path of a counter file that exists while the fault is active. It grows by one byte
	// for each confirmed freeze. Prepare sets it.
	Tally string `json:"tally,omitempty"`
}

// Freeze returns the change for a single freeze.
func (r *StallRule) Freeze() Change { return Change{Class: Freeze, File: &r.File} }

func (r *StallRule) describe() string {
	return fmt.Sprintf("write %s: %q for %v every %v", r.File.Path, r.File.New, r.For, r.Every)
}

func (r *StallRule) check() error {
	if r.For <= 0 || r.Every <= r.For {
		return fmt.Errorf("cannot pause processes for %v every %v", r.For, r.Every)
	}
	if !filepath.IsAbs(r.File.Path) {
		return fmt.Errorf("path %q is not absolute", r.File.Path)
	}
	if r.Tally != "" && !filepath.IsAbs(r.Tally) {
		return fmt.Errorf("path %q is not absolute", r.Tally)
	}
	return nil
}
