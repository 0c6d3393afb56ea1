//go:build kernel

package bpf

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestProbeNetFaults(t *testing.T) {
	for name, fire := range map[string]func(context.Context) Feature{"net-loss": ProbeNetLoss, "net-delay": ProbeNetDelay} {
		t.Run(name, func(t *testing.T) {
			links, begun := iproute(t, "ip -o link show"), time.Now()
			feature := fire(t.Context())
			t.Log(time.Since(begun), feature.Detail)
			require.Equal(t, name, feature.Name)
			require.True(t, feature.OK, feature.Detail)
			require.Equal(t, links, iproute(t, "ip -o link show"))
		})
	}
}
