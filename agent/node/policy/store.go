package policy

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/pool"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/node/statedisk"
)

const (
	policyFile = "policy.json"
	// maxDeclared bounds the instances declared on one node.
	maxDeclared = 4096
	// maxCluster bounds the name of a cluster, in bytes.
	maxCluster = 253
	// Limits for the messages about ignored declarations: the bytes per message, and the messages per
	// snapshot.
	maxIgnoredText  = 1024
	maxIgnoredNotes = 128
)

// PodSource is the part of pods.Kubernetes that discovers declared pods.
type PodSource interface {
	Declare(declared []state.Declared)
	LimitGatewayTexts(all []state.GatewayTexts)
	Remember(seen map[string]discovery.Seen)
	Seen() map[string]discovery.Seen
	Synced() error
}

// Store holds the active policy. It is safe for concurrent use.
type Store struct {
	host     *host.Host
	log      *slog.Logger
	pods     PodSource
	defaults *pool.Rules

	file *statedisk.File

	// mu serializes Set.
	mu sync.Mutex
	// active is nil before the first policy.
	active atomic.Pointer[document]
	// note describes a problem with the saved policy.
	note atomic.Pointer[string]
	// changed is set until TakeChanged reports a new policy.
	changed atomic.Bool
	// seen is the content of seen.json. Only SaveLocations changes it.
	seen locationsFile
}

// Declarations is the complete policy of a node.
type Declarations struct {
	// Digest identifies this content.
	Digest string
	Pods   []state.Declared
	// Unread describes the declarations that could not be decoded and are missing from Pods.
	Unread []string
	// Lines are the thresholds of the node's NodePool. If nil, the agent's own apply.
	Lines *pool.Rules
	// Isolation is nil unless the NodePool has isolation settings.
	Isolation *state.IsolationRules
	// Gateways can include pods that are not among Pods.
	Gateways []state.GatewayTexts
	// Conflicts and Unmatched have the node's other pods; see agentpb.Policy.
	Conflicts []state.PodPolicies
	Unmatched []string
}

// Open loads the saved policy and passes it to source, which is nil outside Kubernetes. The thresholds in defaults
// apply unless the policy has its own.
func Open(h *host.Host, source PodSource, defaults *pool.Rules, log *slog.Logger) *Store {
	st := &Store{host: h, pods: source, defaults: defaults, log: log, file: h.Disk().File(policyFile)}
	st.load()
	return st
}

// TakeChanged reports whether the policy has changed since the last call.
func (st *Store) TakeChanged() bool { return st.changed.Swap(false) }

// SaveLocations saves where the declared pods were found. Only one goroutine may call it.
func (st *Store) SaveLocations() {
	if st.pods == nil {
		return
	}
	if err := st.seen.save(st.seenPath(), st.pods.Seen()); err != nil {
		st.log.Warn("cannot save pod locations; after a restart without the API server, the agent might not find all declared pods",
			"component", "agent", "err", err)
	}
}

// Set validates, saves and activates a policy. See Agent.SetPolicy.
func (st *Store) Set(ctx context.Context, all Declarations, dryRun bool) error {
	digest := all.Digest
	next := &document{Digest: digest, Declared: slices.Clone(all.Pods), LeftOut: slices.Clone(all.Unread), Lines: all.Lines}
	next.Isolation = all.Isolation
	next.Gateways = slices.Clone(all.Gateways)
	next.Conflicts = slices.Clone(all.Conflicts)
	next.Unmatched = slices.Clone(all.Unmatched)
	slices.SortFunc(next.Declared, func(x, y state.Declared) int { return strings.Compare(x.PodUID, y.PodUID) })
	if err := next.check(); err != nil {
		return reject.Invalid(fmt.Errorf("policy %q: %w", digest, err))
	}
	if strings.HasSuffix(digest, agentpb.Partial) {
		return reject.Invalid(fmt.Errorf("policy %q: the digest must not end in %q", digest, agentpb.Partial))
	}
	next.dropInvalid()
	if dryRun {
		if len(next.LeftOut) > 0 {
			return reject.Invalid(fmt.Errorf("policy %q: %s", digest, strings.Join(next.notes(), "; ")))
		}
		return nil
	}
	st.mu.Lock()
	defer st.mu.Unlock()
	if err := ctx.Err(); err != nil {
		return err
	}
	if st.active.Load().equal(next) {
		return nil
	}

	data, err := next.encode()
	if err != nil {
		return err
	}

	st.file.Set(data)
	err = st.file.AwaitBriefly(ctx)
	if err != nil {
		st.log.Warn("the policy is held in memory until it can be saved", "component", "agent", "digest", digest, "err", err)
	}

	st.note.Store(nil)
	if next.Digest != st.Digest() { // otherwise only Unmatched has changed
		st.log.Info("policy applied", "component", "agent", "digest", next.Digest, "instances", len(next.Declared))
	}
	st.activate(next)
	return nil
}

// activate applies a policy. It publishes the digest last, because the digest signals that the policy is
// applied.
func (st *Store) activate(p *document) {
	if len(p.LeftOut) > 0 {
		st.log.Warn("invalid declarations in the policy were ignored", "component", "agent", "digest", p.Digest, "err",
			strings.Join(p.notes(), "; "))
	}
	if st.pods != nil {
		st.pods.LimitGatewayTexts(p.Gateways) // first, so that no scan finds a new gateway without its limit
		st.pods.Declare(p.Declared)
	}
	st.changed.Store(true)
	st.active.Store(p)
	st.changed.Store(true) // again, if a scan has already ended and asked PoliciesOf
}

// load activates the saved policy. If the file is unreadable, load reports that and continues without a
// policy, which changes nothing on the node.
func (st *Store) load() {
	if st.pods != nil {
		seen, err := st.seen.read(st.seenPath())
		if err != nil {
			st.log.Warn("cannot load the saved locations of declared pods", "component", "agent", "err", err)
		}
		st.pods.Remember(seen)
	}

	p, err := readPolicy(st.policyPath())
	if err != nil {
		note := fmt.Sprintf("no policy is active until the controller sends it again: %s", units.OneLine(err))
		st.note.Store(&note)
		st.log.Error("cannot apply the saved policy", "component", "agent", "err", err)
		return
	}
	if p != nil {
		st.log.Info("policy applied", "component", "agent", "digest", p.Digest, "instances", len(p.Declared), "from", st.policyPath())
		st.activate(p)
	}
}

// Rules returns the thresholds of the node's NodePool, or else the defaults.
func (st *Store) Rules() pool.Rules {
	if p := st.active.Load(); p != nil && p.Lines != nil {
		return *p.Lines
	}
	return *st.defaults
}

// Notes describes the problems with the policy.
func (st *Store) Notes() []string {
	var notes []string
	if n := st.note.Load(); n != nil {
		notes = append(notes, *n)
	}

	p := st.active.Load()
	if p == nil {
		return notes
	}
	if st.pods == nil && len(p.Declared) > 0 {
		notes = append(notes,
			fmt.Sprintf("%d pods are declared, but Kubernetes discovery is disabled: start the agent with --kubernetes", len(p.Declared)))
	}
	return append(notes, p.notes()...)
}

// Digest identifies the active policy, and is "" before the first. It ends in agentpb.Partial if declarations were
// ignored.
func (st *Store) Digest() string {
	if p := st.active.Load(); p != nil {
		return p.Digest
	}
	return ""
}

func (st *Store) policyPath() string { return filepath.Join(st.host.StateDir(), policyFile) }

func (st *Store) seenPath() string { return filepath.Join(st.host.StateDir(), "seen.json") }
