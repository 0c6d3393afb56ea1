package probe

import "time"

const (
	// Each kind of work may take a twentieth of the event reader's time, and half of that for one server.
	nodeShare   = 20
	serverShare = 40
	// budgetWindow is the period whose share can be used in one burst.
	budgetWindow = 8 * time.Second
)

// peerBudgets limit the time spent on finding clients. Lists of sockets cost a thousand times as much as checks of
// descriptors, and must not displace them.
type peerBudgets struct{ checks, lists timeBudget }

// timeBudget is a leaky bucket.
type timeBudget struct {
	// paid is the time at which all work so far is within the share.
	paid time.Duration
}

func (b *timeBudget) allows(now, window time.Duration) bool { return b.paid-now < window }

func (b *timeBudget) charge(from, to, share time.Duration) {
	// A stall of the agent must not end the search for minutes.
	b.paid = max(b.paid, from) + min(to-from, maxListWait)*share
}

func chargeBoth(node, server *timeBudget, from, to time.Duration) {
	node.charge(from, to, nodeShare)
	server.charge(from, to, serverShare)
}
