package isolation

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProactiveReclaimIsNoShortage(t *testing.T) {
	require.EqualValues(t, 900, evictedPages("pgsteal_kswapd 700\npgsteal_file 900\n"))
	require.EqualValues(t, 100, evictedPages("pgsteal_kswapd 100\npgsteal_proactive 800\npgsteal_file 900\n"))
}
