package install

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestImagesArePinnedByDigest(t *testing.T) {
	a := "sha256:" + strings.Repeat("a", 64)
	c := "sha256:" + strings.Repeat("c", 64)
	installed, err := Request{Registry: "r", Version: "v1", AgentDigest: a, ControllerDigest: c}.resolve(settings{})
	require.NoError(t, err)
	require.Equal(t, "r/mooring-agent:v1@"+a, installed.agentImage)
	require.Equal(t, "r/mooring-controller:v1@"+c, installed.controllerImage)

	again, err := Request{Registry: "r", Version: "v1"}.resolve(installed)
	require.NoError(t, err)
	require.Equal(t, installed, again)

	upgraded, err := Request{Version: "v2", AgentDigest: c, ControllerDigest: a}.resolve(installed)
	require.NoError(t, err)
	require.Equal(t, "r/mooring-agent:v2@"+c, upgraded.agentImage)

	for want, r := range map[string]Request{
		"specify both":                     {Version: "v2", AgentDigest: a},
		"its own digest":                   {Version: "v2", AgentDigest: a, ControllerDigest: a},
		`--controller-digest "abc" is inv`: {Version: "v2", AgentDigest: a, ControllerDigest: "abc"},
	} {
		_, err := r.resolve(installed)
		require.ErrorContains(t, err, want)
	}
}
