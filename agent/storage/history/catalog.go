package history

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/system/atomicfile"
)

const (
	identityFile = "identity.json"
	// lastStep is the unit to which the stored Last is rounded up, so that the file is rarely written.
	lastStep = 10 * time.Minute
)

// catalog lists the instances on disk. Its lock is never held during I/O.
type catalog struct {
	mu    sync.Mutex
	byDir map[string]trendbook.Identity
}

func (c *catalog) all() []trendbook.Identity {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Values(c.byDir))
}

func (c *catalog) get(dir string) trendbook.Identity {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.byDir[dir]
}

// set removes the entry if x is zero.
func (c *catalog) set(dir string, x trendbook.Identity) {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.byDir[dir] = x
	if x.Key == "" {
		delete(c.byDir, dir)
	}
}

// load skips a file that it cannot read. The file is written again when its instance is seen.
func (c *catalog) load(dir string) {
	var x trendbook.Identity
	if data, err := os.ReadFile(filepath.Join(dir, identityFile)); err != nil || json.Unmarshal(data, &x) != nil {
		x = trendbook.Identity{}
	}
	c.set(dir, x)
}

// save creates or updates the directory of an instance.
func (c *catalog) save(dir string, x trendbook.Identity) error {
	old := c.get(dir)
	x.First = cmp.Or(old.First, x.First).UTC()
	x.Last = x.Last.Add(lastStep - 1).Truncate(lastStep).UTC()
	path := filepath.Join(dir, identityFile)
	if _, err := os.Stat(path); err == nil && x == old {
		return nil
	}

	data, err := json.Marshal(x)
	if err := errors.Join(err, os.MkdirAll(dir, 0o700)); err != nil {
		return err
	}
	if err := atomicfile.Write(path, data, 0o600); err != nil {
		return err
	}

	c.set(dir, x)
	return nil
}
