package manifest

import (
	"fmt"
	"math"

	"go.yaml.in/yaml/v4"
)

const (
	// maxDepth is far above the nesting of any resource. It also stops an alias that contains itself.
	maxDepth = 100
	// nodeSize approximates the memory of a decoded value, without its text.
	nodeSize = 32
)

// nodeDecoder converts YAML nodes to the values that kubectl would send to the API server.
type nodeDecoder struct {
	file string
	// expanded counts the bytes that aliases have produced in the whole file.
	expanded int
	// unused is true while the content of the current document does not matter.
	unused bool
}

func (d *nodeDecoder) errorf(n *yaml.Node, format string, args ...any) error {
	return fmt.Errorf("%s:%d: %s", d.file, n.Line, fmt.Sprintf(format, args...))
}

func (d *nodeDecoder) decode(n *yaml.Node, depth int, aliased bool) (any, error) {
	if depth > maxDepth {
		return nil, d.errorf(n, "values are nested more than %d levels deep", maxDepth)
	}
	if aliased {
		d.expanded += nodeSize + len(n.Value)
		if d.expanded > MaxSize {
			return nil, d.errorf(n, "YAML aliases expand to more than %d MiB: use fewer aliases", MaxSize>>20)
		}
	}
	switch n.Kind {
	case yaml.AliasNode:
		return d.decode(n.Alias, depth+1, true)
	case yaml.MappingNode:
		return d.mapping(n, depth, aliased)
	case yaml.SequenceNode:
		items := make([]any, len(n.Content))
		for i, item := range n.Content {
			var err error

			items[i], err = d.decode(item, depth+1, aliased)
			if err != nil {
				return nil, err
			}
		}
		return items, nil
	}
	return d.scalar(n)
}

func (d *nodeDecoder) mapping(n *yaml.Node, depth int, aliased bool) (any, error) {
	object := map[string]any{}
	lines := map[string]int{}
	var merged []any
	for i := 0; i+1 < len(n.Content); i += 2 {
		key := n.Content[i]
		if key.Kind != yaml.ScalarNode {
			return nil, d.errorf(key, "a key must be a string; if this is a template, render it first")
		}
		// At the top, a repeated key can be the start of another resource.
		if first, duplicate := lines[key.Value]; duplicate && (depth == 0 || !d.unused) {
			hint := "remove one of them"
			if depth == 0 && (key.Value == "apiVersion" || key.Value == "kind") {
				hint = "separate resources with a line that contains only ---"
			}
			return nil, d.errorf(key, "duplicate key %q, first used on line %d: %s", key.Value, first, hint)
		}

		lines[key.Value] = key.Line
		if aliased {
			d.expanded += len(key.Value)
		}

		value, err := d.decode(n.Content[i+1], depth+1, aliased)
		if err != nil {
			return nil, err
		}
		if key.Tag != "!!merge" {
			object[key.Value] = value
		} else if list, ok := value.([]any); ok {
			merged = list
		} else {
			merged = []any{value}
		}
	}

	for _, source := range merged {
		members, ok := source.(map[string]any)
		if !ok {
			return nil, d.errorf(n, "the merge key << requires a mapping or a list of mappings")
		}
		for key, value := range members {
			if _, set := object[key]; !set {
				object[key] = value
			}
		}
	}
	return object, nil
}

func (d *nodeDecoder) scalar(n *yaml.Node) (any, error) {
	if n.Style == 0 {
		// kubectl uses YAML 1.1, in which these words are booleans.
		switch n.Value {
		case "y", "Y", "yes", "Yes", "YES", "on", "On", "ON":
			return true, nil
		case "n", "N", "no", "No", "NO", "off", "Off", "OFF":
			return false, nil
		}
	}

	if tag := n.ShortTag(); tag == "!!str" || tag == "!!timestamp" {
		return n.Value, nil
	}

	var value any
	if err := n.Decode(&value); err != nil {
		return nil, d.errorf(n, "%s is not a valid %s", quote(n.Value), n.ShortTag())
	}

	switch number := value.(type) {
	case int:
		return int64(number), nil
	case uint64:
		return float64(number), nil
	case float64:
		if math.IsInf(number, 0) || math.IsNaN(number) {
			return nil, d.errorf(n, "%s is not a finite number", n.Value)
		}
		// JSON does not distinguish 2.0 from 2.
		if number == math.Trunc(number) && math.Abs(number) < 1<<53 {
			return int64(number), nil
		}
	}
	return value, nil
}
