package main

import (
	"net"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/e2e/node"
)

func TestOverrun(t *testing.T) {
	deadline := time.Unix(1000, 0)
	// counter returns a packet counter's samples, taken at offsets from the deadline in milliseconds.
	counter := func(offsets, values []int) []node.Sample {
		samples := make([]node.Sample, len(offsets))
		for i, ms := range offsets {
			samples[i] = node.Sample{Before: deadline.Add(time.Duration(ms) * time.Millisecond), Value: strconv.Itoa(values[i])}
		}
		return samples
	}
	regular := []int{-40, 10, 60, 110, 160}
	require.Zero(t, overrun(counter(regular, []int{1, 2, 2, 2, 2}), deadline, counterRose), "the last hit may precede the deadline")
	require.Equal(t, 3*node.SampleInterval, overrun(counter(regular, []int{1, 2, 2, 2, 3}), deadline, counterRose))

	stalled := counter([]int{-40, 9000, 9050, 9100}, []int{0, 0, 0, 0})
	stalled[0].Value = "populated 1\nfrozen 1\n"
	stalled[1].Value = "populated 1\nfrozen 1\n"
	require.Equal(t, node.SampleInterval, overrun(stalled, deadline, isFrozen), "a stall of the whole node is not counted")
}

func TestFastHandshakesAreRecorded(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer listener.Close()
	start := time.Now()
	h := watchHandshakes(t.Context(), listener.Addr().String())
	defer h.stop()
	first, err := h.fastAfter(t.Context(), start)
	require.NoError(t, err)
	require.Zero(t, h.fastBefore(first))
	require.Equal(t, 1, h.fastBefore(first.Add(time.Nanosecond)))
}
