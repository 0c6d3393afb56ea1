package iofault

import (
	"context"
	"errors"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

// ProbeIOFaults checks whether file faults work, by failing a write of this process to a private file.
// It leaves nothing behind.
func ProbeIOFaults(ctx context.Context) kernel.Feature {
	return kernel.CheckFeature(ctx, "io-error", func(context.Context) (string, error) {
		f, err := OpenIOFaults()
		if err != nil {
			return "", err
		}
		return "by " + f.hook.name, f.Close()
	})
}

// ProbeStarts checks whether exec calls in a cgroup can be made to fail.
func ProbeStarts(ctx context.Context) kernel.Feature {
	return kernel.CheckFeature(ctx, "start-denied", func(context.Context) (string, error) {
		f, err := OpenIOFaults()
		if err != nil {
			return "", err
		}
		program, err := f.load(f.hook.prefix + "start")
		if err != nil {
			return "", errors.Join(err, f.Close())
		}
		return "by " + f.hook.name, errors.Join(program.Close(), f.Close())
	})
}
