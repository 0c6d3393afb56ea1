//go:build kernelv1

package runqueue

import "testing"

func TestV1RunQueueSampler(t *testing.T) { testSampler(t, "cpu.cfs_quota_us") }
