package selection

import (
	"iter"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// A label also serves as any other term by which objects are found.
type label struct{ key, value string }

func hasAll(labels, required map[string]string) bool {
	for key, want := range required {
		value, found := labels[key]
		if !found || value != want {
			return false
		}
	}
	return true
}

// set has objects by name, and finds them by their terms. The zero value is empty.
type set[T any] struct {
	byName map[string]entry[T]
	byTerm map[label]map[string]struct{}
}

type entry[T any] struct {
	object T
	terms  []label
}

func (s *set[T]) add(name string, object T, terms ...label) {
	if s.byName == nil {
		s.byName = map[string]entry[T]{}
		s.byTerm = map[label]map[string]struct{}{}
	}

	s.byName[name] = entry[T]{object, terms}
	for _, term := range terms {
		if s.byTerm[term] == nil {
			s.byTerm[term] = map[string]struct{}{}
		}
		s.byTerm[term][name] = struct{}{}
	}
}

func (s *set[T]) remove(name string) {
	for _, term := range s.byName[name].terms {
		delete(s.byTerm[term], name)
		if len(s.byTerm[term]) == 0 {
			delete(s.byTerm, term)
		}
	}
	delete(s.byName, name)
}

// rarest returns the label that the fewest objects have as a term. It is zero if there are no labels.
func (s *set[T]) rarest(labels map[string]string) (best label) {
	for key, value := range labels {
		term := label{key, value}
		if best == (label{}) || len(s.byTerm[term]) < len(s.byTerm[best]) {
			best = term
		}
	}
	return best
}

// all returns the objects in the order of their names.
func (s *set[T]) all() []T { return s.sorted(maps.Keys(s.byName)) }

// named returns objects in the order of their names.
func (s *set[T]) named(names map[string]struct{}) []T { return s.sorted(maps.Keys(names)) }

func (s *set[T]) sorted(names iter.Seq[string]) []T {
	var found []T
	for _, name := range slices.Sorted(names) {
		found = append(found, s.byName[name].object)
	}
	return found
}

// selecting returns the objects whose required labels one of the pods has. Each must have the rarest of them as a term.
func (s *set[T]) selecting(pods []*corev1.Pod, required func(T) map[string]string) []T {
	names := map[string]struct{}{}
	maps.Copy(names, s.byTerm[label{}])

	for _, pod := range pods {
		for key, value := range pod.Labels {
			for name := range s.byTerm[label{key, value}] {
				if hasAll(pod.Labels, required(s.byName[name].object)) {
					names[name] = struct{}{}
				}
			}
		}
	}
	return s.named(names)
}
