package exhaust

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMemoryCgroup(t *testing.T) {
	for layout, membership := range map[string]string{
		"v2":     "0::/pod/a:b\n",
		"v1":     "3:cpu,cpuacct:/\n2:memory:/pod/a:b\n1:name=systemd:/runtime.service\n",
		"hybrid": "2:hugetlb,memory:/pod/a:b\n0::/runtime.service\n",
	} {
		path, err := memoryCgroup(membership)
		require.NoError(t, err, layout)
		require.Equal(t, "/pod/a:b/", path, layout)
	}
	_, err := memoryCgroup("3:cpu:/pod\n")
	require.ErrorContains(t, err, "no memory cgroup")
}
