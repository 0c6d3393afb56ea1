package contract

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUsesEveryField(t *testing.T) {
	type limit struct{ Read, Write *int }
	type spec struct {
		Limits      []*limit
		Limit, Note string
	}
	for want, ignored := range map[string]Ignored{
		"":                           {"": "Limit Note", "Limits": "Write"},
		"Limits.Write has no effect": {"": "Limit Note"},
		"Limits.Read is ignored but has an effect": {"": "Limit Note Limits"},
		"Old is ignored but does not exist":        {"": "Limit Note Old", "Limits": "Write"},
	} {
		r := &recorder{TB: t}
		sample := Filled[spec]()
		UsesEveryField(r, sample, func(s *spec) any { return s.Limits[0].Read }, ignored)
		_, problems, _ := strings.Cut(r.failure, "\n")
		require.Equal(t, want, problems)
		require.Equal(t, Filled[spec](), sample)
	}
}
