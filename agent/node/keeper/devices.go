package keeper

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// DeviceRules is the allowlist of a container in the devices hierarchy of cgroup v1.
type DeviceRules struct {
	Dir   string   `json:"dir"`
	Allow []string `json:"allow"`
}

// ReadDeviceRules returns the rules of the cgroup at dir. It returns nil if the cgroup does not exist, or has children:
// the kernel then lets no program reset its rules (devcgroup_update_access in security/device_cgroup.c).
func ReadDeviceRules(dir string) (*DeviceRules, error) {
	entries, errDir := os.ReadDir(dir)
	list, errList := os.ReadFile(filepath.Join(dir, "devices.list"))
	switch err := errors.Join(errDir, errList); {
	case errors.Is(err, fs.ErrNotExist), slices.ContainsFunc(entries, fs.DirEntry.IsDir):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("read device rules: %w", err)
	}
	return &DeviceRules{dir, slices.Sorted(strings.Lines(string(list)))}, nil
}

// Restore writes the rules again if they have changed. The cgroup should be frozen, because it briefly has no devices.
func (r *DeviceRules) Restore() error {
	now, err := ReadDeviceRules(r.Dir)
	if now == nil || slices.Equal(now.Allow, r.Allow) {
		return err
	}
	errs := []error{write(filepath.Join(r.Dir, "devices.deny"), "a")}
	for _, rule := range r.Allow {
		errs = append(errs, write(filepath.Join(r.Dir, "devices.allow"), rule))
	}
	return errors.Join(errs...)
}
