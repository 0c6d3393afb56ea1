package collect

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/host"
)

// IdentitiesFile is the state file of instance IDs.
const IdentitiesFile = "identities.json"

// IdentitySource is implemented by pods.Standalone.
type IdentitySource interface {
	discovery.Source
	Identities() []discovery.Identity
	Remember([]discovery.Identity)
}

type savedIdentities struct {
	source IdentitySource
	path   string
	saved  []discovery.Identity
}

// KeepIdentities returns a source whose IDs survive an agent restart. It is not safe for concurrent use.
// Without a readable file, IDs are assigned as on a new node.
func KeepIdentities(source IdentitySource, stateDir string) discovery.Source {
	s := &savedIdentities{source: source, path: filepath.Join(stateDir, IdentitiesFile)}

	// Without the file, discovery derives the IDs again.
	s.saved, _ = host.LoadState[[]discovery.Identity]("the file of instance IDs", s.path)
	if s.saved != nil {
		source.Remember(s.saved)
	}

	return s
}

// Instances implements pods.Source.
func (s *savedIdentities) Instances(ctx context.Context) (discovery.Result, error) {
	found, err := s.source.Instances(ctx)
	now := s.source.Identities()
	if err != nil || slices.Equal(now, s.saved) {
		return found, err
	}

	if err := host.SaveState(s.path, now); err != nil {
		found.Unresolved = append(found.Unresolved, fmt.Sprintf("save instance IDs: %v", err))
	} else {
		s.saved = now
	}
	return found, nil
}
