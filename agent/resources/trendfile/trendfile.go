// Package trendfile keeps the inputs of forecasts across restarts of the agent: the daily peaks of the last week, and
// the usage of each volume in the last hours. The controller stores the days before that.
package trendfile

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"path/filepath"

	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/resources/autoscale"
	"github.com/mooring-dev/mooring/agent/resources/profile"
)

// Name is the name of the file in the state directory.
const Name = "trends"

// contents is stored by its field names.
type contents struct {
	Days    map[string][]profile.Day
	Volumes map[string]autoscale.VolumePoints
}

// File connects the state file with the owners of its data.
type File struct {
	StateDir string
	Book     *profile.Book
	Volumes  *autoscale.Volumes
}

func (f File) path() string {
	return filepath.Join(f.StateDir, Name)
}

// Load restores the data, if there is any. It sets a corrupted file aside.
func (f File) Load() error {
	stored, err := host.DecodeState("the trend file", f.path(), func(data []byte) (*contents, error) {
		var stored contents
		err := gob.NewDecoder(bytes.NewReader(data)).Decode(&stored)
		return &stored, err
	})
	if stored == nil {
		return err
	}

	f.Book.RestoreDays(stored.Days)
	f.Volumes.Restore(stored.Volumes)

	return nil
}

// Save writes the file.
func (f File) Save() error {
	current := contents{
		Days:    f.Book.Days(),
		Volumes: f.Volumes.Points(),
	}

	var data bytes.Buffer

	err := gob.NewEncoder(&data).Encode(current)
	if err != nil {
		return fmt.Errorf("encode trends: %w", err)
	}

	return host.WriteState(f.path(), data.Bytes())
}
