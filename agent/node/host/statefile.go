package host

import (
	"fmt"
	"os"
	"time"

	"github.com/mooring-dev/mooring/agent/system/atomicfile"
)

// WriteState atomically replaces a state file, which only the agent's user can read.
func WriteState(path string, data []byte) error {
	return atomicfile.Write(path, data, 0o600)
}

// SetAside renames a corrupted state file for later inspection. It returns err with the file's new name.
func SetAside(what, path string, err error) error {
	aside := path + ".damaged-" + time.Now().UTC().Format("20060102T150405.000000Z")
	if renameErr := os.Rename(path, aside); renameErr != nil {
		return fmt.Errorf("%s in %s is corrupted (%w) and could not be renamed: %w", what, path, err, renameErr)
	}
	return fmt.Errorf("%s is corrupted (%w); the file was renamed to %s", what, err, aside)
}
