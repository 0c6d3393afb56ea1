package daemon

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTokensDoNotTravelInTheClear(t *testing.T) {
	for _, address := range []string{":0", "0.0.0.0:0", "192.0.2.1:9753", "nowhere"} {
		_, err := ListenPage(address, "")
		require.Error(t, err, address)
	}
	l, err := ListenPage("127.0.0.1:0", "")
	require.NoError(t, err)
	require.NoError(t, l.Close())
}
