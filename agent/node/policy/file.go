package policy

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/host"
)

// fileVersion is the format version of policy.json and seen.json. A file with another version counts as
// corrupted, because this agent cannot interpret it.
const fileVersion = 1

// saveRetryInterval is the delay before a failed write of seen.json is retried.
const saveRetryInterval = 30 * time.Second

// savedPolicy is the content of policy.json.
type savedPolicy struct {
	Version int `json:"version"`
	// Sum is the SHA-256 of the raw Policy. Validation alone could miss a flipped bit that produces
	// another valid name.
	Sum    string          `json:"sum"`
	Policy json.RawMessage `json:"policy"`
}

func sumOf(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

// encode returns the content of a policy's file.
func (p *document) encode() ([]byte, error) {
	content, err := json.Marshal(p)
	if err != nil {
		return nil, fmt.Errorf("encode policy: %w", err)
	}

	return json.Marshal(savedPolicy{Version: fileVersion, Sum: sumOf(content), Policy: content})
}

// readPolicy returns the policy saved at path, or nil if there is none. It renames a corrupted file for
// later inspection.
func readPolicy(path string) (*document, error) {
	return host.DecodeState("the saved policy", path, parsePolicy)
}

// parsePolicy decodes a saved policy and validates it again. It ignores declarations that another agent
// version accepted but this one does not support.
func parsePolicy(data []byte) (*document, error) {
	var kept savedPolicy
	if err := json.Unmarshal(data, &kept); err != nil {
		return nil, fmt.Errorf("decode policy: %w", err)
	}
	if kept.Version != fileVersion {
		return nil, fmt.Errorf("its version is %d, not %d", kept.Version, fileVersion)
	}
	if kept.Sum != sumOf(kept.Policy) {
		return nil, errors.New("checksum mismatch")
	}

	p := new(document)
	if err := json.Unmarshal(kept.Policy, p); err != nil {
		return nil, fmt.Errorf("decode policy: %w", err)
	}
	if err := p.check(); err != nil {
		return nil, err
	}

	p.dropInvalid()
	return p, nil
}

// locationsFile saves where the servers of declared pods were found. It writes only after a change, and is
// not safe for concurrent use.
type locationsFile struct {
	saved map[string]discovery.Seen
	// failed is when the last write failed, or zero if it succeeded.
	failed time.Time
}

// savedLocations is the content of seen.json.
type savedLocations struct {
	Version int                       `json:"version"`
	Seen    map[string]discovery.Seen `json:"seen"`
}

// read returns the locations saved at path. An error is not fatal: the agent rediscovers them when the
// API server is reachable.
func (f *locationsFile) read(path string) (map[string]discovery.Seen, error) {
	kept, err := host.LoadState[*savedLocations]("the file of pod locations", path)
	if kept == nil {
		return nil, err
	}

	if kept.Version != fileVersion {
		return nil, fmt.Errorf("version of %s is %d, not %d", path, kept.Version, fileVersion)
	}
	f.saved = maps.Clone(kept.Seen)
	maps.DeleteFunc(kept.Seen, func(_ string, s discovery.Seen) bool { return !isName(s.Container) })
	return kept.Seen, nil
}

// save writes seen to path if it has changed. After a failure, it does nothing until saveRetryInterval has
// passed.
func (f *locationsFile) save(path string, seen map[string]discovery.Seen) error {
	if maps.Equal(f.saved, seen) || !f.failed.IsZero() && time.Since(f.failed) < saveRetryInterval {
		return nil
	}

	err := host.SaveState(path, savedLocations{Version: fileVersion, Seen: seen})
	if err != nil {
		f.failed = time.Now()
		return fmt.Errorf("save the locations of declared pods: %w", err)
	}
	f.saved = seen
	f.failed = time.Time{}
	return nil
}
