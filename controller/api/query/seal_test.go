package query

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyTheRequesterCanReadAReply(t *testing.T) {
	own, err := kem().GenerateKey()
	require.NoError(t, err)
	other, err := kem().GenerateKey()
	require.NoError(t, err)
	sealed, err := Seal(own.PublicKey().Bytes(), "alice")
	require.NoError(t, err)

	var reply string
	require.ErrorContains(t, open(other, sealed, &reply), "decrypt")
	require.NoError(t, open(own, sealed, &reply))
	require.Equal(t, "alice", reply)
}
