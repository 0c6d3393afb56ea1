package screen

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// TopFlags say what the frames of top show, on a node and in the plugin.
type TopFlags struct {
	Sort         string
	Digests      int
	Transactions uint
}

// AddTo registers the flags.
func (t *TopFlags) AddTo(f *pflag.FlagSet) {
	f.StringVar(&t.Sort, "sort", "load", "sort order: "+strings.Join(Sorts(), ", "))
	f.IntVar(&t.Digests, "digests", 20, "number of statement digests to show")
	f.UintVar(&t.Transactions, "transactions", DefaultTransactions, "number of transaction templates to show")
}

// Check rejects invalid values.
func (t *TopFlags) Check() error {
	switch {
	case !slices.Contains(Sorts(), t.Sort):
		return fmt.Errorf("invalid --sort %q: use one of %s", t.Sort, strings.Join(Sorts(), ", "))
	case t.Digests < 0:
		return fmt.Errorf("--digests %d must not be negative", t.Digests)
	}
	return nil
}
