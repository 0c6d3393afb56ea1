package capacity

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLeadersAreTheStartOfAStableSort(t *testing.T) {
	type row struct{ urgency, position int }

	const limit = 100

	for _, count := range []int{0, 1000, 10000} {
		first := leaders[row]{limit: limit, compare: func(a, b *row) int { return cmp.Compare(a.urgency, b.urgency) }}
		random := rand.New(rand.NewPCG(1, 2))
		all := []row{}

		for i := range count {
			all = append(all, row{random.IntN(50), i})
			first.add(all[i])
			require.Less(t, len(first.values), 2*limit)
		}

		slices.SortStableFunc(all, func(a, b row) int { return first.compare(&a, &b) })
		require.Equal(t, all[:min(count, limit)], first.sorted())
		require.Equal(t, max(0, count-limit), first.omitted)
	}
}
