package kernel

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/stretchr/testify/require"
)

func TestKernelTypesAreSharedForAWhile(t *testing.T) {
	// Tests before this one may have left some, with a timer of the real time.
	if kernelTypes.forget != nil {
		kernelTypes.forget.Stop()
	}

	kernelTypes.cache = nil
	kernelTypes.forget = nil
	synctest.Test(t, func(t *testing.T) {
		defer func() {
			kernelTypes.cache = nil
			kernelTypes.forget = nil
		}()
		first := Types()
		time.Sleep(kernelTypesTTL - time.Second)
		require.Same(t, first, Types())
		time.Sleep(kernelTypesTTL - time.Second)
		require.Same(t, first, Types(), "each use keeps them")
		time.Sleep(kernelTypesTTL + time.Second)
		kernelTypes.mu.Lock()
		kept := kernelTypes.cache
		kernelTypes.mu.Unlock()
		require.Nil(t, kept, "they take memory for nothing")
		second := Types()
		require.NotSame(t, first, second)
		ForgetTypes()
		require.NotSame(t, second, Types(), "they were not waited for")
	})
}

func TestForgottenTypesAreFreed(t *testing.T) {
	for name, forget := range map[string]func(){
		"on request": ForgetTypes,
		"on expiry":  func() { kernelTypes.forget.Reset(0) },
	} {
		cache := weak.Make(Types())
		forget()
		require.Eventually(t, func() bool {
			runtime.GC()
			return cache.Value() == nil
		}, 2*kernelTypesTTL, 10*time.Millisecond, name)
	}
}
