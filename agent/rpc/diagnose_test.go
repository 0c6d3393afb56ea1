package rpc

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var diagnosisStart = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func TestAHistogramKeepsAStoredQuantile(t *testing.T) {
	require.InEpsilon(t, 37*time.Millisecond, histogramAt(37*time.Millisecond).Quantile(0.99), 0.003)
}
