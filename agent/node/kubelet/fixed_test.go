package kubelet

import (
	"fmt"
	"log/slog"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/host"
)

type kubeletVersion string

func (v kubeletVersion) Reachability() discovery.Reachability {
	return discovery.Reachability{Kubelet: string(v)}
}

func TestStaticManagersFixResources(t *testing.T) {
	for _, c := range []struct {
		version     kubeletVersion
		cpu, memory string
		want        []string
	}{
		{"v1.33.4", "none", "None", nil},
		{"v1.33.4", "static", "None", []string{"cpu", "memory"}},
		{"v1.34.3", "static", "None", []string{"cpu"}},
		{"v1.34.3", "none", "Static", []string{"memory"}},
	} {
		proc := t.TempDir()
		require.NoError(t, os.MkdirAll(proc+"/1/root"+usualKubeletDir, 0o755))
		for file, policy := range map[string]string{cpuManagerState: c.cpu, memoryManagerState: c.memory} {
			require.NoError(t,
				os.WriteFile(proc+"/1/root"+file, fmt.Appendf(nil, `{"policyName":%q,"defaultCpuSet":"0-3"}`, policy), 0o644))
		}
		mo := NewMonitor(host.New(host.Config{ProcRoot: proc}), c.version, slog.New(slog.DiscardHandler))
		mo.Refresh()
		require.Equal(t, c.want, mo.FixedResources())
	}
}
