package trendbook

import (
	"cmp"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Identity describes whose history it is.
type Identity struct {
	// Key is the same for all servers that follow each other in a container of a pod name. Unlike ID, it does not
	// depend on a policy.
	Key              string
	ID, Name, Engine string
	Owner            Owner
	// Rules are the latest of the policy.
	Rules state.FindingRules `json:",omitempty"`
	// NoText is true if the statement texts are hidden.
	NoText bool
	// First and Last are when the instance was seen first and last.
	First, Last time.Time
}

// KeyOf returns the Identity.Key of an instance.
func KeyOf(in *state.Instance) string {
	// The ID of a server that was found by its process is its cgroup, with a suffix if that has several.
	suffix, byCgroup := strings.CutPrefix(in.ID, in.Cgroup.Path)
	if in.Pod == "" || in.Source != "standalone" || !byCgroup {
		return in.ID
	}
	return in.Namespace + "/" + in.Pod + "/" + in.Container + suffix
}

func (x *Identity) update(s *state.Snapshot, in *state.InstanceStatus) {
	x.Key = KeyOf(&in.Instance)
	x.ID = in.ID
	x.Name = in.Name
	x.Engine = string(in.Engine)
	x.Owner = ownerOf(s, in)
	x.First = cmp.Or(x.First, s.Time.Round(0))
	x.Last = s.Time.Round(0)

	x.Rules = ""
	if in.Declared != nil {
		x.Rules = in.Declared.FindingRules
	}

	if in.Sessions != nil {
		x.NoText = in.Sessions.NoText && (x.NoText || !in.Sessions.PolicyUnknown)
	} else if in.Declared != nil {
		x.NoText = x.NoText || in.Declared.Statements.NoText
	}
}

// Identities lists the instances that have a history, in no particular order.
func (b *Book) Identities() []Identity {
	b.mu.Lock()
	defer b.mu.Unlock()
	all := make([]Identity, 0, len(b.rings))
	for _, r := range b.rings {
		all = append(all, r.Identity)
	}
	return all
}

// inherit gives an instance with a new ID the history of its predecessor, if it has one.
func (b *Book) inherit(s *state.Snapshot, in *state.InstanceStatus) {
	key := KeyOf(&in.Instance)
	for id, r := range b.rings {
		sameServer := in.MainPID != 0 && r.last.MainPID == in.MainPID && r.last.Cgroup == in.Cgroup.ID
		if r.Key != key && !sameServer {
			continue
		}
		if _, err := s.Find(id); err != nil {
			delete(b.rings, id)
			b.rings[in.ID] = r
			return
		}
	}
}
