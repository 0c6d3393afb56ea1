package kerneltest

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOverrun(t *testing.T) {
	for name, tt := range map[string]struct{ lasts, stall, want time.Duration }{
		"ends before the deadline": {lasts: 500 * time.Millisecond},
		"ends late":                {lasts: 3 * time.Second, want: 2*time.Second - poll},
		"never ends":               {lasts: time.Hour, want: maxOverrun},
		"the machine stalls":       {lasts: 31 * time.Second, stall: 20 * time.Second, want: poll},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				require.Equal(t, tt.want, Overrun(start.Add(time.Second), func() bool {
					active := time.Since(start) < tt.lasts
					time.Sleep(tt.stall)
					return active
				}))
			})
		})
	}
}

func TestFastest(t *testing.T) {
	calls := 0
	slowAtFirst := func() time.Duration {
		calls++
		return time.Duration(10-calls) * time.Second
	}
	require.Equal(t, 6*time.Second, Fastest(7*time.Second, slowAtFirst))
	require.Equal(t, 4, calls)

	calls = 0
	require.Equal(t, time.Second, Fastest(time.Second, func() time.Duration { calls++; return time.Second }))
	require.Equal(t, attempts, calls)
}
