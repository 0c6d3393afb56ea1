package collect

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/statedisk"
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
	file   *statedisk.File
	saved  []discovery.Identity
}

// KeepIdentities returns a source whose IDs survive an agent restart. It is not safe for concurrent use.
// Without a readable file, IDs are assigned as on a new node.
func KeepIdentities(source IdentitySource, disk *statedisk.Disk) discovery.Source {
	s := &savedIdentities{source: source, file: disk.File(IdentitiesFile)}

	// Without the file, discovery derives the IDs again.
	s.saved, _ = host.LoadState[[]discovery.Identity]("the file of instance IDs", s.file.Path())
	if s.saved != nil {
		source.Remember(s.saved)
	}

	return s
}

// Instances implements pods.Source. It does not wait for the disk.
func (s *savedIdentities) Instances(ctx context.Context) (discovery.Result, error) {
	found, err := s.source.Instances(ctx)
	if err != nil {
		return found, err
	}

	err = errors.Join(s.save(s.source.Identities()), s.file.Err())
	if err != nil {
		found.Unresolved = append(found.Unresolved, fmt.Sprintf("save instance IDs: %v", err))
	}
	return found, nil
}

func (s *savedIdentities) save(now []discovery.Identity) error {
	if slices.Equal(now, s.saved) {
		return nil
	}

	data, err := json.Marshal(now)
	if err != nil {
		return err
	}

	s.file.Set(data)
	s.saved = now
	return nil
}
