package autoscale

import (
	"math"
	"math/rand/v2"
	"sync"
	"time"
)

const periodsPerSecond = 10

// noise returns normally distributed values. Every scaler gets the same ones, and a table is faster than a generator.
var noise = sync.OnceValue(func() *[1 << 20]float32 {
	random := rand.New(rand.NewPCG(2, 2))
	values := new([1 << 20]float32)
	for i := range values {
		values[i] = float32(random.NormFloat64())
	}
	return values
})

// quota models the kernel's enforcement of a CPU limit. Amounts of work are millicores for one period.
type quota struct {
	statement time.Duration
	backlog   int64
	periods   int
}

// second serves a mean demand for one second. All values are in millicores.
func (q *quota) second(mean, limit int64) (used, throttled, lost int64) {
	// The number of arrivals in a period has the variance of a Poisson distribution.
	deviation := float32(math.Sqrt(float64(mean) * 1000 * periodsPerSecond * q.statement.Seconds()))
	values := noise()
	for range periodsPerSecond {
		q.periods++
		arrived := max(0, mean+int64(deviation*values[q.periods%len(values)]))
		served := min(q.backlog+arrived, limit)
		excess := q.backlog + arrived - served
		used = used + served
		throttled = throttled + max(0, excess-q.backlog)
		q.backlog = min(excess, limit)
		lost += excess - q.backlog
	}
	return used / periodsPerSecond, throttled / periodsPerSecond, lost / periodsPerSecond
}
