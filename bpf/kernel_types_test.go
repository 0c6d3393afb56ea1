package bpf

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestKernelTypesAreSharedForAWhile(t *testing.T) {
	// Tests before this one may have left some, with a timer of the real time.
	if kernelTypes.forget != nil {
		kernelTypes.forget.Stop()
	}
	kernelTypes.cache, kernelTypes.forget = nil, nil
	synctest.Test(t, func(t *testing.T) {
		defer func() { kernelTypes.cache, kernelTypes.forget = nil, nil }()
		first := sharedKernelTypes()
		time.Sleep(kernelTypesTTL - time.Second)
		require.Same(t, first, sharedKernelTypes())
		time.Sleep(kernelTypesTTL - time.Second)
		require.Same(t, first, sharedKernelTypes(), "each use keeps them")
		time.Sleep(kernelTypesTTL + time.Second)
		kernelTypes.mu.Lock()
		kept := kernelTypes.cache
		kernelTypes.mu.Unlock()
		require.Nil(t, kept, "they take memory for nothing")
		second := sharedKernelTypes()
		require.NotSame(t, first, second)
		ForgetKernelTypes()
		require.NotSame(t, second, sharedKernelTypes(), "they were not waited for")
	})
}
