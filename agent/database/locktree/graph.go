// Package locktree turns lock waits into trees that start at the sessions that block the others.
package locktree

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// A chain shows at most MaxTree sessions of one tree, and maxChain in all.
const (
	MaxTree  = 20
	maxChain = 60
)

// Node is a session in a Graph.
type Node struct {
	state.Session
	// Blocked is true if the session waits for a lock, even if BlockedBy is empty.
	Blocked    bool
	BlockedBy  []string
	EndCommand string
	// WaitHidden means that the server does not show whether a running statement is committing.
	WaitHidden bool
	// Remote is true for a blocker on another server of the same database.
	Remote bool
	// Own is true for the session that has asked.
	Own bool
	// Unlisted counts the sessions that wait directly for this one, but have no node.
	Unlisted int
}

// Graph has the sessions of a server and their lock waits at one time.
type Graph struct {
	Time  time.Time
	Nodes map[string]Node
	// Guess is true if any wait was inferred. Notes describe what could not be read.
	Guess bool
	Notes []string
	// Census is nil unless the server has more sessions than Nodes lists.
	Census *Census
}

// Census counts all sessions of a server that are at work.
type Census struct {
	// Blocked counts those that wait for a lock. ByWait is by Session.Wait, and empty if the server hides that.
	Blocked int
	ByWait  map[string]int
}

// Count adds sessions with the same wait to the census.
func (g *Graph) Count(wait string, sessions, blocked int) {
	if g.Census == nil {
		g.Census = &Census{ByWait: map[string]int{}}
	}
	g.Census.Blocked += blocked
	if wait != "" && sessions > 0 {
		g.Census.ByWait[wait] += sessions
	}
}

// SessionsByWait counts the server's own sessions by Session.Wait.
func (g *Graph) SessionsByWait() map[string]int {
	if g.Census != nil && len(g.Census.ByWait) > 0 {
		return g.Census.ByWait
	}
	counts := map[string]int{}
	for _, n := range g.Nodes {
		if !n.Remote {
			counts[n.Wait]++
		}
	}
	return counts
}

// NewGraph returns an empty graph.
func NewGraph(now time.Time) *Graph { return &Graph{Time: now, Nodes: map[string]Node{}} }

// Note adds a note once.
func (g *Graph) Note(text string) {
	if !slices.Contains(g.Notes, text) {
		g.Notes = append(g.Notes, text)
	}
}

// Block records that one session waits for another.
func (g *Graph) Block(waiter, blocker string) {
	if n := g.Nodes[waiter]; waiter != blocker && !slices.Contains(n.BlockedBy, blocker) {
		n.Blocked = true
		n.BlockedBy = append(n.BlockedBy, blocker)
		g.Nodes[waiter] = n
	}
}

// Waiters returns the sessions that wait directly for each blocker, oldest first.
func (g *Graph) Waiters() map[string][]string {
	waiters := map[string][]string{}
	for _, key := range slices.SortedFunc(maps.Keys(g.Nodes), g.older) {
		for _, blocker := range g.Nodes[key].BlockedBy {
			waiters[blocker] = append(waiters[blocker], key)
		}
	}
	return waiters
}

func (g *Graph) older(a, b string) int {
	return cmp.Or(cmp.Compare(g.Nodes[b].Age, g.Nodes[a].Age), cmp.Compare(a, b))
}

// Blocking returns the trees of waits, or nil if there is no root. The server resolves a deadlock by itself.
func (g *Graph) Blocking() *state.Blocking {
	waiters := g.Waiters()
	roots := g.roots(waiters)
	if len(roots) == 0 {
		return nil
	}

	// A session that waits for an unknown one is not the real root.
	guess := g.Guess || slices.ContainsFunc(roots, func(key string) bool { return g.Nodes[key].Blocked })
	b := &state.Blocking{Time: g.Time, Guess: guess}
	seen := map[string]bool{}
	for _, root := range roots {
		tree := span(root, waiters, seen)
		links := g.appendTree(nil, tree, root, 0)
		links[0].Waiting = g.size(root, tree)
		if !guess {
			links[0].EndCommand = g.Nodes[root].safeEndCommand()
		}
		b.Waiting += links[0].Waiting
		b.Chain = append(b.Chain, links[:min(len(links), MaxTree, maxChain-len(b.Chain))]...)
	}

	for key := range seen {
		b.Longest = max(b.Longest, g.Nodes[key].Age)
	}
	if g.Census != nil {
		// The waiters that were not followed to a root can have any blocker, so they belong to no tree.
		b.Waiting = max(b.Waiting, g.Census.Blocked)
	}
	return b
}

// roots returns the blockers that wait for no known session, starting with the one that blocks the most.
func (g *Graph) roots(waiters map[string][]string) []string {
	sizes := map[string]int{}
	for key := range waiters {
		if len(g.Nodes[key].BlockedBy) == 0 {
			sizes[key] = g.size(key, span(key, waiters, map[string]bool{}))
		}
	}
	return slices.SortedFunc(maps.Keys(sizes), func(a, b string) int {
		return cmp.Or(cmp.Compare(sizes[b], sizes[a]), g.older(a, b))
	})
}

// size counts the sessions of a tree that wait for its root.
func (g *Graph) size(root string, tree map[string][]string) int {
	n := g.Nodes[root].Unlisted
	for _, waiter := range tree[root] {
		n += 1 + g.size(waiter, tree)
	}
	return n
}

// span returns the shallowest tree of a root's waiters that are not in seen, and adds them to seen.
func span(root string, waiters map[string][]string, seen map[string]bool) map[string][]string {
	tree := map[string][]string{}
	for queue := []string{root}; len(queue) > 0; queue = queue[1:] {
		for _, key := range waiters[queue[0]] {
			if !seen[key] {
				seen[key] = true
				tree[queue[0]] = append(tree[queue[0]], key)
				queue = append(queue, key)
			}
		}
	}
	return tree
}

func (g *Graph) appendTree(links []state.ChainLink, tree map[string][]string, key string, depth int) []state.ChainLink {
	s := g.Nodes[key].Session
	s.State = cmp.Or(s.State, state.SessionUnknown)
	links = append(links, state.ChainLink{Session: s, Depth: depth})
	for _, waiter := range tree[key] {
		links = g.appendTree(links, tree, waiter, depth+1)
	}
	return links
}

// Waiting counts the sessions that are known to wait for the root of a tree. Older history has only the listed ones.
func Waiting(tree []state.ChainLink) int { return max(tree[0].Waiting, len(tree)-1) }

// Trees splits a chain at its roots.
func Trees(chain []state.ChainLink) (trees [][]state.ChainLink) {
	start := 0
	for end := 1; end <= len(chain); end++ {
		if end == len(chain) || chain[end].Depth == 0 {
			trees = append(trees, chain[start:end])
			start = end
		}
	}
	return trees
}
