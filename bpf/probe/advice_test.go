package probe

import (
	"errors"
	"fmt"
	"testing"

	"github.com/cilium/ebpf"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

func TestAMissingFeatureHasOneLineWithANextStep(t *testing.T) {
	for name, tt := range map[string]struct {
		mode  Mode
		cause error
		step  string
	}{
		"no BTF":        {ModeFentry, errNoBTF, "use Linux 5.10"},
		"arm64":         {ModeFentry, kernel.ErrNoFentry, "upgrade to Linux 6.4"},
		"not permitted": {ModeFentry, unix.EPERM, "run the agent as root"},
		"rejected":      {ModeTracepoint, &ebpf.VerifierError{Cause: unix.EINVAL, Log: []string{"back-edge"}}, "kernel update"},
		"unknown type":  {ModeTracepoint, &ebpf.VerifierError{Cause: unix.EINVAL}, "CONFIG_BPF_EVENTS"},
		"no tracepoint": {ModeTracepoint, unix.ENOENT, "CONFIG_FTRACE_SYSCALLS"},
	} {
		t.Run(name, func(t *testing.T) {
			err := advise(tt.mode, errors.Join(fmt.Errorf("load on_mysql: %w", tt.cause), errors.New("detach")))
			require.ErrorIs(t, err, tt.cause)
			require.ErrorContains(t, err, tt.step)
			require.NotRegexp(t, "\n|on_mysql|back-edge", err.Error())
		})
	}

	other := errors.New("out of memory")
	require.Equal(t, other, advise(ModeTracepoint, other))
}
