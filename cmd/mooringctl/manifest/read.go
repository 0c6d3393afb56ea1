// Package manifest reads the YAML and JSON files that users pass to the CLI, and validates Mooring resources
// offline against the embedded CRDs. Errors name the file, line and field.
package manifest

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"
)

// MaxSize is the size limit of a file, in bytes.
const MaxSize = 8 << 20

// Read returns the documents of a file, or of stdin if path is "-". It stops reading at the size limit.
func Read(path string, stdin io.Reader) ([]*Document, error) {
	return ReadSome(path, stdin, everyKind)
}

// Selection reports whether a caller uses the content of the resources of a kind.
type Selection func(apiVersion, kind string) bool

func everyKind(string, string) bool { return true }

// ReadSome is like Read, but tolerates repeated keys inside the resources that the caller does not use, as kubectl does.
func ReadSome(path string, stdin io.Reader, uses Selection) ([]*Document, error) {
	name := "<stdin>"
	in := stdin
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer file.Close()
		name = path
		in = file
	}

	data, err := io.ReadAll(io.LimitReader(in, MaxSize+1))
	if err != nil {
		return nil, err
	}
	return parse(name, data, uses)
}

// Parse returns at least one document, or an error. Lists are replaced by their items.
func Parse(name string, data []byte) ([]*Document, error) { return parse(name, data, everyKind) }

func parse(name string, data []byte, uses Selection) ([]*Document, error) {
	if len(data) > MaxSize {
		return nil, fmt.Errorf("%s: the input is larger than %d MiB: split it into smaller files", name, MaxSize>>20)
	}
	text, err := toUTF8(name, data)
	if err != nil {
		return nil, err
	}
	roots, isJSON := parseJSON(text)
	if !isJSON {
		roots, err = parseYAML(name, text)
		if err != nil {
			return nil, err
		}
	}
	var documents []*Document
	decoder := nodeDecoder{file: name}
	for _, root := range roots {
		decoder.unused = !isUsed(root, uses)
		value, err := decoder.decode(root, 0, false)
		if err != nil {
			return nil, err
		}
		if value == nil {
			continue
		}

		documents, err = appendDocuments(documents, name, root, value)
		if err != nil {
			return nil, err
		}
	}
	if len(documents) == 0 {
		return nil, fmt.Errorf("%s: the input contains no resources", name)
	}
	return documents, nil
}

func isUsed(root *yaml.Node, uses Selection) bool {
	apiVersion, _ := locate(root, "apiVersion")
	kind, _ := locate(root, "kind")
	if apiVersion == nil || kind == nil || strings.HasSuffix(kind.Value, "List") {
		return true
	}
	return uses(apiVersion.Value, kind.Value)
}

// toUTF8 decodes UTF-16, which Windows PowerShell writes by default, and removes byte order marks.
func toUTF8(name string, data []byte) ([]byte, error) {
	var order binary.ByteOrder
	switch {
	case len(data) < 2:
	case data[0] == 0xff && data[1] == 0xfe, data[0] != 0 && data[1] == 0:
		order = binary.LittleEndian
	case data[0] == 0xfe && data[1] == 0xff, data[0] == 0 && data[1] != 0:
		order = binary.BigEndian
	}
	if order != nil {
		if len(data)%2 != 0 {
			return nil, fmt.Errorf("%s: the input is not valid UTF-16: save it as UTF-8", name)
		}
		units := make([]uint16, len(data)/2)
		for i := range units {
			units[i] = order.Uint16(data[2*i:])
		}
		data = []byte(string(utf16.Decode(units)))
	}

	text := make([]byte, 0, len(data))
	number := 0
	for line := range bytes.Lines(data) {
		number++
		if !utf8.Valid(line) || bytes.IndexByte(line, 0) >= 0 {
			return nil, fmt.Errorf("%s:%d: the text is not UTF-8 or UTF-16: save the file as UTF-8", name, number)
		}
		// Concatenated files have a byte order mark at the start of each part.
		text = append(text, bytes.TrimPrefix(line, []byte("\ufeff"))...)
	}
	return text, nil
}

func parseYAML(name string, text []byte) ([]*yaml.Node, error) {
	var roots []*yaml.Node
	for decoder := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var document yaml.Node
		err := decoder.Decode(&document)
		if errors.Is(err, io.EOF) {
			return roots, nil
		}
		if err == nil {
			roots = append(roots, document.Content...)
			continue
		}
		return nil, explainSyntax(name, text, err)
	}
}

// explainSyntax adds the likely cause to a syntax error. Text from web pages and chats often has these faults.
func explainSyntax(name string, text []byte, err error) error {
	reason := err.Error()
	if syntax, ok := errors.AsType[*yaml.LoadError](err); ok {
		reason = syntax.Message

		// The context is where the faulty construct starts. The parser may notice the fault only on a later line.
		line := cmp.Or(syntax.ContextMark.Line, syntax.Mark.Line)
		if line > 0 {
			name = fmt.Sprintf("%s:%d", name, line)
		}
	}

	lines := "\n" + string(text)
	for _, cause := range []struct{ text, remedy string }{
		{"\n\t", "indent line %d with spaces, not tabs"},
		{"\n```", "remove the Markdown code fence on line %d"},
		{"\u00a0", "replace the non-breaking space on line %d with a normal space"},
	} {
		if i := strings.Index(lines, cause.text); i >= 0 {
			reason += "; " + fmt.Sprintf(cause.remedy, strings.Count(lines[:i+1], "\n"))
		}
	}
	return fmt.Errorf("%s: invalid YAML or JSON: %s", name, reason)
}
