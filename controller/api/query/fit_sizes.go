package query

import (
	"fmt"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// plainQuantity excludes exponents, which can take minutes to expand.
var plainQuantity = regexp.MustCompile(`^[0-9.]{1,20}[a-zA-Z]{0,3}$`)

// FitSize is one of the sizes of a FitRequest. Its bounds catch a wrong unit, such as 64 or 512m of memory.
type FitSize struct {
	Name    string
	Example string

	value **resource.Quantity
	least string
	most  string
}

// SizesOf returns the sizes of a request, to set or check them.
func SizesOf(r *v1alpha1.FitRequest) []FitSize {
	return []FitSize{
		{"cpu", "8 or 1500m", &r.CPU, "1m", "100k"},
		{"memory", "64Gi", &r.Memory, "1Mi", "1Pi"},
		{"storage", "500Gi", &r.Storage, "1Mi", "1Pi"},
	}
}

// Set parses a size as a user types it.
func (s FitSize) Set(text string) error {
	text = strings.Join(strings.Fields(text), "")
	if !plainQuantity.MatchString(text) {
		return s.invalid()
	}

	size, err := resource.ParseQuantity(strings.Replace(text, "iB", "i", 1))
	if err != nil {
		return s.invalid()
	}
	*s.value = &size
	return s.Check()
}

// Check accepts a size that is absent or within its bounds.
func (s FitSize) Check() error {
	if *s.value == nil {
		return nil
	}

	least := resource.MustParse(s.least)
	most := resource.MustParse(s.most)
	size := (*s.value).AsApproximateFloat64()
	if size >= least.AsApproximateFloat64() && size <= most.AsApproximateFloat64() {
		return nil
	}
	return s.invalid()
}

func (s FitSize) invalid() error {
	return fmt.Errorf("use a quantity from %s to %s, such as %s", s.least, s.most, s.Example)
}
