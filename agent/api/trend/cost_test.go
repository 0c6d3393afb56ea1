package trend

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

func TestPackingKeepsEveryField(t *testing.T) {
	var k Packer
	steps := []Summary{{}, *contract.Filled[Summary](), {Total: Counts{Unfinished: -time.Hour}, Codes: []Code{}}}
	for i := range 2 * maxStrings {
		steps = append(steps, Summary{Digests: []DigestSummary{{ID: fmt.Sprint(i), Load: &state.TimeSplit{}}, {}}})
	}
	var packed []*PackedStep
	for _, s := range steps {
		packed = append(packed, k.Pack(s))
	}
	require.Equal(t, steps, AppendUnpacked(nil, packed...))
	require.LessOrEqual(t, len(k.strings.all), maxStrings)
}
