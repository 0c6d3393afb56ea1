package network

import (
	"context"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

// ProbeNetLoss checks whether packets can be dropped or modified. It drops datagrams between two
// temporary network namespaces and sends more after the deadline. It leaves nothing behind, and takes
// less than a second unless the kernel must load modules.
func ProbeNetLoss(ctx context.Context) kernel.Feature {
	return kernel.CheckFeature(ctx, "net-loss", probeLoss)
}

// ProbeNetDelay is like ProbeNetLoss, but checks whether packets can be delayed. That requires netem,
// which some nodes lack.
func ProbeNetDelay(ctx context.Context) kernel.Feature {
	return kernel.CheckFeature(ctx, "net-delay", probeDelay)
}

// ProbeNetPayload checks whether network faults can match statements, replace DNS addresses and corrupt packets. The
// classifiers for Linux 4.19 cannot.
func ProbeNetPayload(ctx context.Context) kernel.Feature {
	return kernel.CheckFeature(ctx, "net-payload", func(context.Context) (string, error) {
		if usesLegacyClassifiers() {
			return "", errLegacyClassifiers
		}
		return "the kernel accepts the classifiers for statement faults, dns-wrong and packet corruption", nil
	})
}
