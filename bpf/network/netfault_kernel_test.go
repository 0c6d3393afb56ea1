//go:build kernel

package network

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

func TestProbeNetFaults(t *testing.T) {
	for name, fire := range map[string]func(context.Context) kernel.Feature{"net-loss": ProbeNetLoss, "net-delay": ProbeNetDelay} {
		t.Run(name, func(t *testing.T) {
			links := iproute(t, "ip -o link show")
			begun := time.Now()
			feature := fire(t.Context())
			t.Log(time.Since(begun), feature.Detail)
			require.Equal(t, name, feature.Name)
			require.True(t, feature.OK, feature.Detail)
			require.Equal(t, links, iproute(t, "ip -o link show"))
		})
	}
}
