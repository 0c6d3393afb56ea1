package manifest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"go.yaml.in/yaml/v4"
)

// parseJSON parses a stream of JSON objects, as jq prints them. The YAML parser rejects such streams and some
// JSON escapes. It returns false for any other text.
func parseJSON(text []byte) ([]*yaml.Node, bool) {
	if !bytes.HasPrefix(bytes.TrimSpace(text), []byte("{")) {
		return nil, false
	}

	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	stream := &yaml.Node{}
	open := []*yaml.Node{stream}
	line := 1
	offset := int64(0)
	for {
		token, err := decoder.Token()
		if err != nil {
			return stream.Content, errors.Is(err, io.EOF) && len(open) == 1
		}

		line += bytes.Count(text[offset:decoder.InputOffset()], []byte("\n"))
		offset = decoder.InputOffset()
		node := &yaml.Node{Kind: yaml.ScalarNode, Line: line}
		switch token {
		case json.Delim('}'), json.Delim(']'):
			open = open[:len(open)-1]
			continue
		case json.Delim('{'):
			node.Kind = yaml.MappingNode
		case json.Delim('['):
			node.Kind = yaml.SequenceNode
		case nil:
			node.Value = "null"
			node.Tag = "!!null"
		default:
			setScalar(node, token)
		}

		parent := open[len(open)-1]
		parent.Content = append(parent.Content, node)
		if node.Kind != yaml.ScalarNode {
			open = append(open, node)
		}
		if len(open) > maxDepth {
			return nil, false
		}
	}
}

// setScalar gives a node the value and the type of a string, a boolean or a number.
func setScalar(node *yaml.Node, token json.Token) {
	node.Value = fmt.Sprint(token)

	switch token := token.(type) {
	case string:
		node.Style = yaml.DoubleQuotedStyle
	case bool:
		node.Tag = "!!bool"
	case json.Number:
		node.Tag = "!!int"

		_, err := token.Int64()
		if err != nil {
			node.Tag = "!!float"
		}
	}
}
