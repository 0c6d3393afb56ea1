package manifest

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"
)

// Document is one resource of a file. It can be of any API group.
type Document struct {
	APIVersion, Kind string
	// Object contains maps, slices, strings, booleans, int64, float64 and nil.
	Object map[string]any

	file string
	root *yaml.Node
}

// String returns the kind and name, such as ChaosExperiment/slow-replica.
func (d *Document) String() string {
	metadata, _ := d.Object["metadata"].(map[string]any)
	name, _ := metadata["name"].(string)
	prefix, _ := metadata["generateName"].(string)
	return strings.TrimSuffix(d.Kind+"/"+cmp.Or(name, prefix), "/")
}

// Title returns the kind and name as a heading, such as "ChaosExperiment slow-replica".
func (d *Document) Title() string { return strings.Replace(d.String(), "/", " ", 1) }

// Position returns "file:line" for a field such as spec.guards[0].for. For a missing field, it returns the
// position of the nearest parent. The empty field is the start of the document.
func (d *Document) Position(field string) string {
	_, line := locate(d.root, field)
	return fmt.Sprintf("%s:%d", d.file, line)
}

// locate returns the node of a field, or nil, and the line of the longest part of the path that exists.
func locate(n *yaml.Node, field string) (*yaml.Node, int) {
	line := n.Line
	for field != "" && n != nil {
		var at int

		n, at, field = child(resolve(n), strings.TrimPrefix(field, "."))
		if n != nil {
			line = at
		}
	}
	return resolve(n), line
}

// child follows the first element of a path. Keys can contain dots, so it compares the path with each key.
func child(n *yaml.Node, path string) (value *yaml.Node, line int, rest string) {
	for i, item := range n.Content {
		key := strconv.Itoa(i)
		at := item.Line
		if n.Kind == yaml.MappingNode {
			if i%2 == 0 {
				continue
			}
			key = n.Content[i-1].Value
			at = n.Content[i-1].Line
		}

		for _, prefix := range []string{key, "[" + key + "]"} {
			after, found := strings.CutPrefix(path, prefix)
			if found && (after == "" || after[0] == '.' || after[0] == '[') && (value == nil || len(after) < len(rest)) {
				value = item
				line = at
				rest = after
			}
		}
	}
	return value, line, rest
}

func resolve(n *yaml.Node) *yaml.Node {
	if n != nil && n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

// appendDocuments appends a resource, or the items of a List.
func appendDocuments(documents []*Document, file string, root *yaml.Node, value any) ([]*Document, error) {
	d := &Document{file: file, root: root}
	d.Object, _ = value.(map[string]any)
	d.APIVersion, _ = d.Object["apiVersion"].(string)
	d.Kind, _ = d.Object["kind"].(string)
	if d.APIVersion == "" || d.Kind == "" {
		return nil, fmt.Errorf("%s: expected a Kubernetes resource with the fields apiVersion and kind", d.Position(""))
	}
	if !strings.HasSuffix(d.Kind, "List") {
		return append(documents, d), nil
	}
	for key := range d.Object {
		if key != "apiVersion" && key != "kind" && key != "metadata" && key != "items" {
			return nil, fmt.Errorf("%s: %s: unknown field: the resources of a List belong in items", d.Position(key), key)
		}
	}
	items, isList := d.Object["items"].([]any)
	if !isList && d.Object["items"] != nil {
		return nil, fmt.Errorf("%s: items: must be a list of resources", d.Position("items"))
	}
	nodes, _ := locate(root, "items")
	for i, item := range items {
		node := root
		if nodes != nil {
			node = nodes.Content[i]
		}
		var err error

		documents, err = appendDocuments(documents, file, node, item)
		if err != nil {
			return nil, err
		}
	}
	return documents, nil
}
