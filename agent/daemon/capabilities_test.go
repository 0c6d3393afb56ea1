package daemon

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/bpf/kernel"
)

// slowSelfTest loads its programs for two minutes. Like the network tests, it then sends only if its context allows.
func slowSelfTest(ctx context.Context) kernel.Feature {
	return kernel.CheckFeature(ctx, "net-delay", func(ctx context.Context) (string, error) {
		time.Sleep(2 * time.Minute)

		return "delayed", ctx.Err()
	})
}

func TestABusyNodeKeepsItsCapabilities(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		capabilities := probeFaults(t.Context(), slowSelfTest)

		assert.Equal(t, []state.Capability{{Name: "net-delay", OK: true, Detail: "delayed"}}, capabilities)
	})
}

func TestShutdownCancelsASelfTest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Minute, cancel)

		capabilities := probeFaults(ctx, slowSelfTest)

		assert.Equal(t, []state.Capability{{Name: "net-delay", Detail: "context canceled"}}, capabilities)
	})
}
