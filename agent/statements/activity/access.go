package activity

import (
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Access collects the unexpected access to a node's instances. The zero value is ready, and safe for concurrent use.
type Access struct {
	mu        sync.Mutex
	instances map[string]*checked
}

// AccessRule is what to check for one instance.
type AccessRule struct {
	state.SessionsPolicy
	// Audit is that of the policy. The probe also reports DDL for this check.
	Audit state.Audit
}

type checked struct {
	AccessRule
	users    []string
	networks []netip.Prefix
	events   []state.AccessEvent
	totals   map[string]uint64
}

// Watch sets the instances to check, by ID.
func (a *Access) Watch(rules map[string]AccessRule) {
	a.mu.Lock()
	defer a.mu.Unlock()
	next := make(map[string]*checked, len(rules))
	for id, rule := range rules {
		c := &checked{AccessRule: rule, users: strings.Split(rule.ExpectedUsers, "\n"), totals: map[string]uint64{}}
		for text := range strings.FieldsSeq(rule.ExpectedNetworks) {
			network, _ := netip.ParsePrefix(text) // the policy is validated
			c.networks = append(c.networks, network)
		}
		if old := a.instances[id]; old != nil {
			c.events = old.events
			c.totals = old.totals
		}
		next[id] = c
	}
	a.instances = next
}

// Audit returns AccessRule.Audit of an instance, or false if it is not checked.
func (a *Access) Audit(id string) (state.Audit, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if c := a.instances[id]; c != nil {
		return c.Audit, true
	}
	return 0, false
}

// Login checks a login that the server is not known to have rejected.
func (a *Access) Login(id string, s state.Session, at time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	c := a.instances[id]
	if c == nil {
		return
	}

	byUser := c.ExpectedUsers != ""
	byNetwork := len(c.networks) > 0 && s.Client != state.ClientLocal
	client, _ := netip.ParseAddrPort(s.Client) // invalid if it is unknown
	inside := func(n netip.Prefix) bool { return n.Contains(client.Addr().Unmap()) }
	switch {
	case byUser && s.User != "" && !slices.Contains(c.users, s.User),
		byNetwork && client.IsValid() && !slices.ContainsFunc(c.networks, inside):
		c.add(state.AccessLogin, s, at)
	case byUser && s.User == "", byNetwork && !client.IsValid():
		c.add(state.AccessUnchecked, state.Session{}, at)
	}
}

// Statement counts a statement of the kind state.AccessDrop or state.AccessPrivilege.
func (a *Access) Statement(id, kind string, s state.Session, at time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if c := a.instances[id]; c != nil {
		c.add(kind, s, at)
	}
}

func (c *checked) add(kind string, s state.Session, at time.Time) {
	s.Client = HostOf(s.Client)
	c.totals[kind]++
	c.events = state.AddAccess(c.events, state.AccessEvent{Kind: kind, Session: s, First: at, Last: at, Count: 1})
}

// Take returns the events of an instance since the last call, and its totals.
func (a *Access) Take(id string) (events []state.AccessEvent, totals map[string]uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if c := a.instances[id]; c != nil {
		events = c.events
		totals = maps.Clone(c.totals)
		c.events = nil
	}
	return events, totals
}
