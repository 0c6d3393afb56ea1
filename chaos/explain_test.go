package chaos

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestExplain(t *testing.T) {
	for _, k := range Kinds() {
		t.Run(k.Name, func(t *testing.T) {
			s := example(k)
			e, err := Explain(s, nil)
			require.NoError(t, err)
			text := e.String()
			require.Contains(t, text, k.Help)
			whom := "affects only prod/db-0/postgres"
			if k.WholeNode() {
				whom = "affects the whole node of prod/db-0/postgres, including every instance on it"
			}

			if k.Family == Custom {
				whom = "receives prod/db-0/postgres as its target. Mooring cannot restrict or observe what the command does"
				require.NotContains(t, text, "is restored")
			}

			require.Contains(t, text, whom)
			require.Contains(t, text, k.MayDamage())
			require.Contains(t, text, endings[k.Ending])
			for _, p := range k.Params {
				require.Contains(t, text, p.Name+" "+p.Example)
			}
		})
	}

	t.Run("defaults are said, too", func(t *testing.T) {
		e, err := Explain(Spec{UID: "u", Kind: "net-partition", Instance: "orders-0", Duration: time.Minute}, nil)
		require.NoError(t, err)
		text := e.String()
		require.Contains(t, text, "direction both, peers any, ports any")
		require.Contains(t, text, "The fault lasts 1m0s.")
		require.Contains(t, text, "only on different packets or files: net-loss, net-impair, net-refuse,")
		e, err = Explain(Spec{
			UID:      "u",
			Kind:     "net-duplicate",
			Instance: "orders-0",
			Duration: time.Minute,
			Params:   map[string]string{"percent": "1"},
		}, nil)
		require.NoError(t, err)
		require.Contains(t, e.String(), "cannot run on the same instance at the same time: net-delay, net-reorder,")
	})
	t.Run("rows are at stake only where that is accepted", func(t *testing.T) {
		for _, accept := range []string{"none", damage} {
			e, err := Explain(Spec{
				UID:      "u",
				Kind:     "file-locked",
				Instance: "orders-0",
				Duration: time.Minute,
				Params:   map[string]string{"accept": accept},
			}, nil)
			require.NoError(t, err)
			require.Equal(t, accept == damage, strings.Contains(e.Does, "rows can be lost"), e.Does)
		}
	})
	t.Run("what is chosen later is said in words", func(t *testing.T) {
		e, err := Explain(Spec{UID: "u", Kind: "net-partition", Instance: "orders-0", Duration: time.Minute},
			map[string]string{"peers": "each replica"})
		require.NoError(t, err)
		require.Contains(t, e.Does, "direction both, peers each replica, ports any")
	})
	t.Run("what cannot be is not explained", func(t *testing.T) {
		_, err := Explain(Spec{UID: "u", Kind: "node-power-off", Instance: "orders-0", Duration: time.Minute}, nil)
		require.ErrorContains(t, err, "node-power-off must last longer than 1m0s")
		_, err = Explain(Spec{UID: "u", Kind: "net-delay", Instance: "orders-0", Duration: time.Minute}, nil)
		require.ErrorContains(t, err, `requires the parameter "delay"`)
	})
}
