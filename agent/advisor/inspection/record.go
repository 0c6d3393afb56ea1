package inspection

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/mooring-dev/mooring/agent/advisor/rules"
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/node/host"
)

// Dir is the folder in the state directory. It has one record for each instance.
const Dir = "inspections"

// retention is how long the record of an instance is kept after its last inspection.
const retention = 14 * 24 * time.Hour

// record is what outlives the agent. It has no statement texts. Fields may be added, but not changed.
type record struct {
	// Created and Watched are when the instance was seen first and last, and Requested when a user last inspected it.
	Created   time.Time `json:"created"`
	Watched   time.Time `json:"watched"`
	Requested time.Time `json:"requested,omitzero"`
	// Result is read-only, and follows from Basis.
	Result  *agentpb.InspectReply       `json:"result,omitempty"`
	Basis   basis                       `json:"basis"`
	Changes []*agentpb.InspectionChange `json:"changes,omitempty"`
	// Lost is the time up to which changes were lost, to a corrupt file or to the limit of their number.
	Lost time.Time `json:"lost,omitzero"`
	// Settings and Accounts have the latest reading. Indexes is by the hash of the name.
	Settings map[string]string   `json:"settings,omitempty"`
	Accounts map[string]string   `json:"accounts,omitempty"`
	Indexes  map[uint64]indexUse `json:"indexes,omitempty"`
	// Hinted has the last inspection at which a statement named an index in a hint, by the same hash.
	Hinted map[uint64]time.Time `json:"hinted,omitempty"`
	// Sequences is by the hash of the name.
	Sequences map[uint64]sequenceReadings `json:"sequences,omitempty"`
	// Access is set only in the file.
	Access *rules.Access `json:"access,omitempty"`
}

func (x *instance) path() string {
	sum := sha256.Sum256([]byte(x.id))
	return filepath.Join(x.cfg.StateDir, Dir, fmt.Sprintf("%x.json", sum[:12]))
}

// load reads the record once. Without it, all periods start again.
func (x *instance) load() {
	x.loaded.Do(func() {
		stored, err := host.LoadState[record]("the inspection file", x.path())
		damaged := err != nil
		if damaged {
			x.cfg.Log.Warn("cannot load the last inspection", "component", "inspection", "instance", x.id, "err", err)
		}
		x.mu.Lock()
		defer x.mu.Unlock()
		if damaged {
			x.Lost = x.Created
		}

		x.restored = true
		if err == nil && stored.Access != nil {
			x.logins.restore(stored.Access, x.policy, stored.Watched)
			stored.Access = nil
			stored.Watched = x.Watched
			x.record = stored
		}
	})
}

func (x *instance) save() {
	x.mu.Lock()
	if !x.restored {
		x.mu.Unlock()
		return
	}
	// The maps of a record are replaced, and its changes only appended.
	stored := x.record
	stored.Access = x.logins.export()
	stored.Result = proto.CloneOf(x.Result)
	x.nextSave = time.Now().Add(saveEvery)
	x.mu.Unlock()
	removeTexts(stored.Result)

	err := os.MkdirAll(filepath.Dir(x.path()), 0o700)
	if err == nil {
		err = host.SaveState(x.path(), stored)
	}
	if err != nil {
		x.cfg.Log.Warn("cannot save the inspection", "component", "inspection", "instance", x.id, "err", err)
	}
}

// expire removes old records. What fails is tried again the next day.
func expire(stateDir string, now time.Time) {
	dir := filepath.Join(stateDir, Dir)
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if info, err := e.Info(); err == nil && now.Sub(info.ModTime()) > retention {
			_ = os.Remove(filepath.Join(dir, e.Name()))
		}
	}
}
