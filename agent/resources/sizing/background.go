package sizing

import "time"

const (
	// backgroundShare of the usage must be new and unrelated to statements to count as a background job.
	backgroundShare = 0.25
	// backgroundFor is how long such a job may delay statements before that causes growth. A shorter one, such as
	// autovacuum on a small table, would be over before a larger limit could help much.
	backgroundFor = 20 * time.Second
	// backlogFor is how long statements may take to catch up afterward.
	backlogFor = 2 * time.Second
)

// backgroundJob finds usage that the statements do not explain. Some CPU time is always outside statements, such as
// that for the network and the log, so it compares with the usual.
type backgroundJob struct {
	// These are moving averages: millicores in and outside statements, and statements per second.
	inside, outside, rate float64
	observed              time.Duration
	// age counts from the start of a job until it and the throttling have ended. remaining is the time until the job
	// counts as over.
	age, remaining time.Duration
	// unconfirmed is true after the first sample of a job, in which statements used firstInside.
	unconfirmed bool
	firstInside float64
}

// add reports whether the sample belongs to a job that is still short. mistaken is the length of the previous sample
// if that only looked like a job.
func (b *backgroundJob) add(s *Sample) (short bool, mistaken time.Duration) {
	inside := 1000 * s.Waits.OnCPU
	outside := max(0, float64(s.CPUUsed)-inside)
	notable := backgroundShare * float64(s.CPUUsed)
	b.remaining -= s.Length
	var seen bool
	if s.StatementsKnown && b.rate >= minRate && b.inside > 0 {
		explained := b.outside * max(1, s.rate()/b.rate, inside/b.inside)
		seen = s.throttled() && outside-explained >= notable
	}

	switch {
	case seen:
		b.remaining = backlogFor + s.Length/2 // ticks are not exactly regular
	case b.unconfirmed && b.firstInside+inside-2*b.inside >= notable:
		// A rise in load starts with logins and unfinished statements. Unlike a backlog, it adds to the statements' total.
		b.remaining = 0
		mistaken = b.age
	}

	b.unconfirmed = seen && b.age == 0
	b.firstInside = inside
	b.age = streak(b.age, s.Length, b.remaining > 0 || b.age > 0 && s.throttled())
	if b.remaining > 0 && b.age <= backgroundFor {
		return !s.FallsBehind, 0
	}

	b.observed += s.Length
	weight := min(1, float64(s.Length)/float64(min(b.observed, usualOver)))
	b.inside += weight * (inside - b.inside)
	b.outside += weight * (outside - b.outside)
	b.rate += weight * (s.rate() - b.rate)
	return false, mistaken
}
