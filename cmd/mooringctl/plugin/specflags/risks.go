package specflags

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Risks is the value of --accept-risk. The flag takes a list, can be repeated, and also accepts the names of the API.
type Risks []v1alpha1.Risk

// Set implements pflag.Value.
func (r *Risks) Set(list string) error {
	for name := range strings.SplitSeq(list, ",") {
		name = strings.TrimSpace(name)
		i := slices.IndexFunc(faultspec.Risks, func(risk v1alpha1.Risk) bool {
			return strings.EqualFold(strings.ReplaceAll(name, "-", ""), string(risk))
		})
		if i < 0 {
			return fmt.Errorf("unknown risk %q: use one or more of %s", name, faultspec.RiskFlags(faultspec.Risks))
		}
		*r = Risks{faultspec.Risks[i]}.AddTo(*r)
	}
	return nil
}

// String implements pflag.Value.
func (r Risks) String() string { return faultspec.RiskFlags(r) }

// Type implements pflag.Value.
func (Risks) Type() string { return "strings" }

// AddTo appends the risks that a list lacks.
func (r Risks) AddTo(list []v1alpha1.Risk) []v1alpha1.Risk { return faultspec.AddRisks(list, r...) }
