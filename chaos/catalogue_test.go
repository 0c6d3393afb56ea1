package chaos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestTiersMatchCgroupV1Support plans every kind for an instance on cgroup version 1.
func TestTiersMatchCgroupV1Support(t *testing.T) {
	for _, k := range Kinds() {
		if k.ByController || k.Name == "service-stop" { // which are not for this target
			continue
		}

		t.Run(k.Name, func(t *testing.T) {
			spec := plain(k)
			for _, p := range k.Params {
				switch p.Name {
				case "accept":
					spec.Params[p.Name] = damage
				case "wiops": // cgroup v1 limits only reads
					spec.Params[p.Name] = "none"
				}
			}

			_, err := Plan(spec, fixtures()["v1"], nil, able(), now)
			if k.Tier() == Unified {
				require.Error(t, err)
				require.Regexp(t, "cgroup v1|version 1", err.Error())
			} else {
				require.NoError(t, err)
			}
		})
	}
}

func TestInstantFaultsAreNotResumed(t *testing.T) {
	for name, lasts := range map[string]bool{
		"net-delay":    true,
		"freeze":       true,
		"disk-fill":    true,
		"node-isolate": true,
		"process-kill": false,
		"pod-kill":     false,
		"node-restart": false,
	} {
		k, err := Find(name)
		require.NoError(t, err)
		require.Equal(t, lasts, k.Lasts(), name)
	}
}
