package activeprobe

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	promotionPeriod   = 250 * time.Millisecond
	maxPromotionWatch = 10 * time.Minute
	// restFactor keeps the faster probes from occupying a slow server.
	restFactor = 10
)

// WatchPromotion probes a replica several times a second, until it is the primary or the duration has passed.
func (p *Prober) WatchPromotion(id string, d time.Duration) {
	w := p.workerOf(id)
	if w == nil || d <= 0 {
		return
	}
	w.mu.Lock()
	w.watchUntil = time.Now().Add(min(d, maxPromotionWatch))
	w.mu.Unlock()
	p.Soon(id)
}

// readPeriod returns the delay after a successful read.
func (w *worker) readPeriod(read *call) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.active.Role == state.RolePrimary || time.Now().After(w.watchUntil) {
		return w.target.Spec.Read
	}
	return min(w.target.Spec.Read, max(promotionPeriod, restFactor*read.took))
}
