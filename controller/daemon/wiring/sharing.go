package wiring

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"unique"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/lru"
)

// Decoding gives each object its own copy of what most objects have in common. These functions return a shared one.

// The pods of one owner follow one another in a list, so a short memory finds most of them.
var (
	recentLabels = lru.New(1024)
	recentOwners = lru.New(1024)
)

func sharedText[T ~string](text T) T { return unique.Make(text).Value() }

func sharedLabels(labels map[string]string) map[string]string {
	if len(labels) == 0 {
		return labels
	}

	var content strings.Builder
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		content.WriteString(key + "=" + labels[key] + ",")
	}

	known, found := recentLabels.Get(content.String())
	if found {
		return known.(map[string]string)
	}

	shared := make(map[string]string, len(labels))
	for key, value := range labels {
		shared[sharedText(key)] = sharedText(value)
	}

	recentLabels.Add(content.String(), shared)
	return shared
}

func sharedOwners(owners []metav1.OwnerReference) []metav1.OwnerReference {
	if len(owners) == 0 {
		return owners
	}

	known, found := recentOwners.Get(owners[0].UID)
	if found && reflect.DeepEqual(known, owners) {
		return known.([]metav1.OwnerReference)
	}

	recentOwners.Add(owners[0].UID, owners)
	return owners
}
