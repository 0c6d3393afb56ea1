package cri

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// BenchmarkCreateContainer is how long a container runtime waits, by its own side of NRI, to hear
// where a container begins that it makes, while the agent looks at all that are on the node.
func BenchmarkCreateContainer(b *testing.B) {
	const containers = 256
	root, socket := host(b, nriSocket)
	n := newNRI(b, socket)
	serveCRI(b, root, criService)
	r := begin(b, NRI, root)
	becomes(b, r, NRI)
	places := map[Container]Place{orders: place}
	for i := range containers - 1 {
		places[Container{fmt.Sprintf("uid-of-another-%d", i), "server"}] = place
	}

	r.Keep(places, time.Now())
	n.asks(b, "0-3 0")
	b.Run(fmt.Sprintf("%d_places", containers), func(b *testing.B) {
		var longest time.Duration
		for b.Loop() {
			kept := make(chan struct{})
			go func() { r.Keep(places, time.Now()); close(kept) }()
			began := time.Now()
			got := n.create(b, orders, nil)
			longest = max(longest, time.Since(began))
			require.Equal(b, "0-3 0", got)
			<-kept
		}
		b.ReportMetric(float64(longest)/1e6, "longest-ms")
	})
}
