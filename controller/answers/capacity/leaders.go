package capacity

import "slices"

// leaders keeps the first values in an order, and counts the rest. Equal values stay in the order of their addition.
type leaders[T any] struct {
	limit   int
	compare func(a, b *T) int

	values  []*T
	omitted int
}

func (l *leaders[T]) add(value T) {
	l.values = append(l.values, &value)

	if len(l.values) > l.limit+l.limit/4 {
		l.trim()
	}
}

func (l *leaders[T]) trim() {
	slices.SortStableFunc(l.values, l.compare)

	kept := min(len(l.values), l.limit)
	l.omitted += len(l.values) - kept
	l.values = slices.Delete(l.values, kept, len(l.values))
}

// sorted never returns nil.
func (l *leaders[T]) sorted() []T {
	l.trim()

	values := make([]T, len(l.values))
	for i, value := range l.values {
		values[i] = *value
	}

	return values
}
