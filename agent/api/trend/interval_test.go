package trend

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestPackingKeepsEveryFieldOfADigest(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := Summary{Digests: rapid.SliceOfN(rapid.Make[DigestSummary](), 1, 3).Draw(t, "digests")}
		require.Equal(t, s, AppendUnpacked(nil, new(Packer).Pack(s))[0])
	})
}
