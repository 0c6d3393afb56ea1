package install

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// conflictRule decides which value remains if both the manifests and the user changed a field.
type conflictRule bool

const (
	keepLive    conflictRule = true
	takeDesired conflictRule = false
)

// merge applies the difference between base and desired to live, and leaves the rest of live unchanged. A nil value is
// an absent field. The arguments are not modified, but the result can share memory with them.
//
// Neither strategic merge patch nor server-side apply can do this: both replace container arguments, capabilities,
// RBAC rules and network policy ports as a whole, and these are the lists that overlays and components extend.
func (rule conflictRule) merge(field string, base, desired, live any) any {
	if reflect.DeepEqual(base, desired) {
		return live
	}
	if reflect.DeepEqual(base, live) {
		return desired
	}

	switch live := live.(type) {
	case map[string]any:
		if desired, ok := desired.(map[string]any); ok {
			base, _ := base.(map[string]any)
			return rule.mergeMaps(base, desired, live)
		}
	case []any:
		// An argument group is a single value, although it is stored as a list.
		if field != argumentGroup {
			base, _ := base.([]any)
			desired, _ := desired.([]any)
			if merged := rule.mergeLists(field, base, desired, live); len(merged) > 0 {
				return merged
			}
			return nil
		}
	}

	if rule == keepLive && desired != nil && (live != nil || base != nil) {
		return live
	}
	return desired
}

func (rule conflictRule) mergeMaps(base, desired, live map[string]any) map[string]any {
	merged := maps.Clone(live)
	for _, m := range []map[string]any{base, desired} {
		for key := range m {
			if value := rule.merge(key, base[key], desired[key], live[key]); value != nil {
				merged[key] = value
			} else {
				delete(merged, key)
			}
		}
	}
	return merged
}

// mergeLists keeps the order of live and appends new items.
func (rule conflictRule) mergeLists(field string, base, desired, live []any) []any {
	_, baseItems := indexList(field, base)
	desiredKeys, desiredItems := indexList(field, desired)
	keys, liveItems := indexList(field, live)
	for _, key := range desiredKeys {
		if liveItems[key] == nil {
			keys = append(keys, key)
		}
	}

	itemField := ""
	if field == "args" {
		itemField = argumentGroup
	}

	var merged []any
	for _, key := range keys {
		item := rule.merge(itemField, baseItems[key], desiredItems[key], liveItems[key])
		if group, ok := item.([]any); ok && field == "args" {
			merged = append(merged, group...)
		} else if item != nil {
			merged = append(merged, item)
		}
	}
	return merged
}

// argumentGroup stands for all container arguments that belong to one flag.
const argumentGroup = "args[]"

// indexList identifies the items of a list, and returns their keys in order.
func indexList(field string, list []any) (keys []string, items map[string]any) {
	items = map[string]any{}
	key := ""
	for i, item := range list {
		m, _ := item.(map[string]any)
		switch {
		case field == "args":
			// A flag can be repeated, and its value can be the next argument.
			if arg := fmt.Sprint(item); strings.HasPrefix(arg, "-") {
				key, _, _ = strings.Cut(arg, "=")
			}
			group, _ := items[key].([]any)
			item = append(group, item)
		case field == "ingress", field == "egress", field == "endpoints":
			key = fmt.Sprint(i)
		case m["mountPath"] != nil:
			key = fmt.Sprint(m["mountPath"])
		case m["name"] != nil:
			key = fmt.Sprint(m["kind"], "/", m["name"])
		default:
			data, _ := json.Marshal(withoutDefaults(item)) // the item was decoded from JSON
			key = string(data)
		}

		if items[key] == nil {
			keys = append(keys, key)
		}
		items[key] = item
	}
	return keys, items
}

// withoutDefaults removes the values that the API server adds to list items that have no name: the scope of an
// admission rule and the action of a relabeling.
func withoutDefaults(item any) any {
	m, ok := item.(map[string]any)
	if !ok {
		return item
	}
	m = maps.Clone(m)
	maps.DeleteFunc(m, func(key string, value any) bool {
		return key == "scope" && value == "*" || key == "action" && value == "replace"
	})
	return m
}

// userSettings are the fields that are reported if only the live object has them. The API server sets no default
// value in these fields.
var userSettings = []string{"affinity", "env", "envFrom", "from", "to", "imagePullSecrets", "nodeSelector", "tolerations"}

// differences returns the names of the fields in which live departs from desired, ignoring server-side defaults.
func differences(field string, desired, live any) []string {
	var names []string
	switch desired := desired.(type) {
	case map[string]any:
		live, _ := live.(map[string]any)
		if (field == "resources" || field == "nodeSelector") && !reflect.DeepEqual(desired, live) {
			return []string{field}
		}

		for key := range desired {
			names = append(names, differences(key, desired[key], live[key])...)
		}

		for _, key := range userSettings {
			if desired[key] == nil && live[key] != nil {
				names = append(names, key)
			}
		}
	case []any:
		live, _ := live.([]any)
		_, desiredItems := indexList(field, desired)
		_, liveItems := indexList(field, live)
		if len(desiredItems) != len(liveItems) {
			names = append(names, field)
		}

		for key, item := range desiredItems {
			if _, isMap := item.(map[string]any); isMap && liveItems[key] != nil {
				names = append(names, differences("", item, liveItems[key])...)
			} else if !reflect.DeepEqual(item, liveItems[key]) {
				names = append(names, field)
			}
		}
	default:
		if live != nil && desired != live {
			names = append(names, field)
		}
	}

	slices.Sort(names)
	return slices.Compact(names)
}
