package host

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/system/atomicfile"
)

// AdmitChange rejects a new change while the state disk could not record it.
func (h *Host) AdmitChange() error {
	err := h.Disk().Err()
	if err != nil {
		return reject.Refused(fmt.Errorf("no change can start on this node, because %w; repair the disk or free space on it", err))
	}
	return nil
}

// SaveState atomically replaces a state file with a value in JSON.
func SaveState(path string, value any) error {
	data, err := json.Marshal(value)
	if err != nil {
		return fmt.Errorf("encode %s: %w", path, err)
	}

	return WriteState(path, data)
}

// WriteState atomically replaces a state file, which only the agent's user can read.
func WriteState(path string, data []byte) error {
	return atomicfile.Write(path, data, 0o600)
}

// LoadState is DecodeState for a file that SaveState wrote.
func LoadState[T any](what, path string) (T, error) {
	return DecodeState(what, path, func(data []byte) (T, error) {
		var value T
		err := json.Unmarshal(data, &value)
		return value, err
	})
}

// DecodeState reads a state file. The result is the zero value if the file does not exist, and after any error.
// A file that decode rejects is renamed, so that the next save does not destroy it. Errors call the file what.
func DecodeState[T any](what, path string, decode func([]byte) (T, error)) (T, error) {
	var none T

	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return none, nil
	}
	if err != nil {
		return none, fmt.Errorf("read %s: %w", what, err)
	}

	value, err := decode(data)
	if err != nil {
		return none, setAside(what, path, err)
	}

	return value, nil
}

// setAside renames a corrupted state file for later inspection. It returns cause with the file's new name.
func setAside(what, path string, cause error) error {
	aside := path + ".damaged-" + time.Now().UTC().Format("20060102T150405.000000Z")

	err := os.Rename(path, aside)
	if err != nil {
		return fmt.Errorf("%s in %s is corrupted (%w) and could not be renamed: %w", what, path, cause, err)
	}

	return fmt.Errorf("%s is corrupted (%w); the file was renamed to %s", what, cause, aside)
}
