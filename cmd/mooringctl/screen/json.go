package screen

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"slices"
	"unicode"
	"unicode/utf16"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

// JSON writes v as one indented JSON document. For protobuf messages, it includes empty fields and
// prints enums by name.
func JSON(out io.Writer, v any) error {
	return document(out, v, func(b *bytes.Buffer, text []byte) error { return json.Indent(b, text, "", "  ") })
}

// JSONLine writes v as a single line of JSON, for streaming commands.
func JSONLine(out io.Writer, v any) error { return document(out, v, json.Compact) }

func document(out io.Writer, v any, form func(*bytes.Buffer, []byte) error) error {
	var text []byte
	var err error
	if m, ok := v.(proto.Message); ok {
		text, err = protojson.MarshalOptions{EmitUnpopulated: true}.Marshal(m)
	} else {
		text, err = json.Marshal(v)
	}

	var b bytes.Buffer
	if err == nil {
		// Reformat the text, because protojson deliberately varies its whitespace between builds.
		err = form(&b, text)
	}
	if err != nil {
		return fmt.Errorf("encode JSON: %w", err)
	}

	b.WriteByte('\n')
	if _, err := out.Write(escapeJSON(b.Bytes())); err != nil {
		return fmt.Errorf("print: %w", err)
	}
	return nil
}

// invisible matches the characters that JSON leaves unescaped, although they control a terminal or the direction of text.
var invisible = regexp.MustCompile(`[\x{7f}-\x{9f}\p{Cf}\x{fffe}\x{ffff}]`)

// escapeJSON makes a JSON text safe for a terminal, without changing its values.
func escapeJSON(text []byte) []byte {
	if !slices.ContainsFunc(text, func(b byte) bool { return b >= unicode.MaxASCII }) {
		return text
	}

	return invisible.ReplaceAllFunc(text, func(found []byte) (escaped []byte) {
		for _, unit := range utf16.Encode(bytes.Runes(found)) {
			escaped = fmt.Appendf(escaped, `\u%04x`, unit)
		}
		return escaped
	})
}
