package kernel

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/cilium/ebpf"
	"github.com/stretchr/testify/require"
)

func TestAnEndedFaultStaysInThePastOnBothClocks(t *testing.T) {
	for _, clock := range []FaultClock{BootClock, MonotonicClock} {
		require.Zero(t, clock.Convert(0))
		require.Zero(t, clock.Convert(-time.Hour))
	}
}

func TestVerifierMessagesAreNotShown(t *testing.T) {
	rejected := fmt.Errorf("load: %w", &ebpf.VerifierError{Cause: os.ErrInvalid, Log: []string{"invalid func unknown#125"}})
	require.NotContains(t, explainRejection(rejected).Error(), "unknown#125")
	require.ErrorContains(t, explainRejection(rejected), "upgrade to")
}
