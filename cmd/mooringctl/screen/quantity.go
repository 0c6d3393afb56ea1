package screen

import (
	"strconv"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/mooring-dev/mooring/agent/api/units"
)

// Quantity formats q, or returns "" for nil.
func Quantity(q *resource.Quantity) string {
	if q == nil {
		return ""
	}
	return q.String()
}

// MemoryQuantity formats a memory quantity. It adds a unit to a plain number of bytes.
func MemoryQuantity(q *resource.Quantity) string {
	if bytes, err := strconv.ParseInt(Quantity(q), 10, 64); err == nil {
		return units.Size(bytes)
	}
	return Quantity(q)
}

// Cores formats a number of cores as a Kubernetes quantity, or returns "none" for nil.
func Cores(v *float64) string {
	if v == nil {
		return "none"
	}
	return resource.NewMilliQuantity(int64(*v*1000+0.5), resource.DecimalSI).String()
}

// Bytes formats a size that may be absent.
func Bytes(v *float64) string {
	if v == nil {
		return "none"
	}
	return units.Size(int64(*v))
}
