//go:build kernelv1

package exhaust

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestV1Loads(t *testing.T) {
	require.False(t, unified(), "this test needs cgroup v1: make test-vm-v1")
	t.Run("io-hang", TestReadsOfTheInstanceWaitAndThoseOfOthersDoNot)
	t.Run("file-denied", TestOpensOfTheInstanceAreDenied)
	t.Run("cpu-burn", TestProcessorTimeIsUsedWithinTheInstancesOwnLimit)
	t.Run("memory-load", TestTheDatabaseFindsMemoryUnderALoad)
}
