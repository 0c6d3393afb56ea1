package fit

import (
	"maps"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

// Amounts are quantities of resources. CPU is in millicores, and memory in bytes.
type Amounts struct {
	CPU    int64
	Memory int64
	// Other has the remaining resources, such as huge pages. Copies of Amounts share it, so it is never modified.
	Other map[corev1.ResourceName]int64
}

// AmountsOf converts a resource list.
func AmountsOf(list corev1.ResourceList) Amounts {
	var a Amounts
	for name, q := range list {
		switch name {
		case corev1.ResourceCPU:
			a.CPU = capped(q).MilliValue()
		case corev1.ResourceMemory:
			a.Memory = capped(q).Value()
		default:
			if a.Other == nil {
				a.Other = map[corev1.ResourceName]int64{}
			}
			a.Other[name] = capped(q).Value()
		}
	}
	return a
}

// capped prevents an overflow when absurd values are converted or added up.
func capped(q resource.Quantity) *resource.Quantity {
	const largest = 1 << 50
	if q.CmpInt64(largest) > 0 {
		return resource.NewQuantity(largest, resource.BinarySI)
	}
	return &q
}

// Of returns the amount of one resource.
func (a Amounts) Of(name corev1.ResourceName) int64 {
	switch name {
	case corev1.ResourceCPU:
		return a.CPU
	case corev1.ResourceMemory:
		return a.Memory
	}
	return a.Other[name]
}

// add adds b, or subtracts it if sign is -1.
func (a *Amounts) add(b Amounts, sign int64) {
	a.CPU += sign * b.CPU
	a.Memory += sign * b.Memory
	if len(b.Other) == 0 {
		return
	}

	other := map[corev1.ResourceName]int64{}
	maps.Copy(other, a.Other)
	for name, n := range b.Other {
		other[name] += sign * n
	}
	a.Other = other
}
