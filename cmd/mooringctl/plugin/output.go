package plugin

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

// Print prints v in the machine-readable format that -o selects. Without such a format, it calls text.
func (c *Client) Print(v any, text func() error) error {
	if c.Document == nil {
		return text()
	}
	if c.Encode != nil {
		return c.Encode(c.Document, v)
	}

	switch c.Format {
	case "name":
		names := NamesOf(v)
		if names == nil {
			return Invalidf("this command does not support -o name because it prints no resources")
		}
		for _, name := range names {
			if _, err := fmt.Fprintln(c.Document, name); err != nil {
				return fmt.Errorf("print: %w", err)
			}
		}
		return nil
	case "yaml":
		text, err := marshalYAML(v)
		if err != nil {
			return fmt.Errorf("encode YAML: %w", err)
		}
		if _, err := c.Document.Write(text); err != nil {
			return fmt.Errorf("print: %w", err)
		}
		return nil
	}
	return screen.JSON(c.Document, v)
}

// notInYAML matches the characters that JSON leaves unescaped, but a YAML parser rejects or takes for a line break.
var notInYAML = regexp.MustCompile(`[\x{7f}-\x{9f}\x{feff}\x{fffe}\x{ffff}]`)

// The YAML encoder prints the characters that change the direction of text as they are. A mark before each makes it
// quote the string, in which an escape can then replace both.
var (
	formatCharacter = regexp.MustCompile(`[^\P{Cf}\x{feff}\x{10000}-\x{10ffff}]`)
	markedCharacter = regexp.MustCompile(`\\x01` + formatCharacter.String())
)

// marshalYAML is yaml.Marshal for any text. That function parses its JSON as YAML.
func marshalYAML(v any) ([]byte, error) {
	text, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}

	text = notInYAML.ReplaceAllFunc(text, escapeLast)
	text, err = yaml.JSONToYAML(formatCharacter.ReplaceAll(text, []byte(`\u0001$0`)))
	if err != nil {
		return nil, err
	}
	return markedCharacter.ReplaceAllFunc(text, escapeLast), nil
}

// escapeLast returns the escape for the last character of a text.
func escapeLast(text []byte) []byte {
	r, _ := utf8.DecodeLastRune(text)
	return fmt.Appendf(nil, `\u%04x`, r)
}

// PrintObject prints o if -o selects a machine-readable format. Otherwise it prints nothing.
func (c *Client) PrintObject(s *Session, o client.Object) error {
	if err := PrepareObject(s, o); err != nil {
		return err
	}
	return c.Print(o, func() error { return nil })
}

// PrepareObject prepares an object for output. It sets the kind, which typed clients omit, and removes
// managedFields.
func PrepareObject(s *Session, o client.Object) error {
	kind, err := s.GroupVersionKindFor(o)
	if err != nil {
		return fmt.Errorf("find kind: %w", err)
	}
	o.GetObjectKind().SetGroupVersionKind(kind)
	o.SetManagedFields(nil)
	return nil
}

// ListOf wraps objects in a List, as kubectl does.
func ListOf(all []client.Object) *metav1.List {
	l := &metav1.List{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "List"}, Items: []runtime.RawExtension{}}
	for _, o := range all {
		l.Items = append(l.Items, runtime.RawExtension{Object: o})
	}
	return l
}

// NamesOf returns TYPE/NAME for each resource in v. It returns nil if v is neither a resource nor a
// list.
func NamesOf(v any) []string {
	switch v := v.(type) {
	case client.Object:
		kind := v.GetObjectKind().GroupVersionKind().GroupKind()
		return []string{strings.ToLower(kind.String()) + "/" + v.GetName()}
	case *metav1.List:
		names := []string{}
		for _, item := range v.Items {
			names = append(names, NamesOf(item.Object)...)
		}
		return names
	case interface{ Names() []string }:
		return v.Names()
	}
	return nil
}

// WithoutStatus returns an object in the form that users write.
func WithoutStatus(o runtime.Object) (*unstructured.Unstructured, error) {
	text, err := json.Marshal(o)
	if err != nil {
		return nil, fmt.Errorf("encode object: %w", err)
	}
	var members map[string]any
	if err := json.Unmarshal(text, &members); err != nil {
		return nil, fmt.Errorf("encode object: %w", err)
	}
	delete(members, "status")
	percentAsDecimal(members)
	return &unstructured.Unstructured{Object: members}, nil
}

// percentAsDecimal rewrites the percentage of a fault from quantity notation (2500m) to a decimal (2.5).
func percentAsDecimal(object map[string]any) {
	spec, _ := object["spec"].(map[string]any)
	if repeated, ok := spec["experiment"].(map[string]any); ok {
		spec = repeated
	}
	kinds, _ := spec["fault"].(map[string]any)
	for _, kind := range kinds {
		members, _ := kind.(map[string]any)
		if q, err := resource.ParseQuantity(fmt.Sprint(members["percent"])); err == nil {
			members["percent"] = strconv.FormatFloat(q.AsApproximateFloat64(), 'f', -1, 64)
		}
	}
}

// PrintManifests prints objects as YAML documents.
func (c *Client) PrintManifests(all []client.Object) error {
	for _, o := range all {
		text, err := yaml.Marshal(o)
		if err != nil {
			return fmt.Errorf("encode object: %w", err)
		}
		if _, err := fmt.Fprintf(c.Out, "---\n%s", text); err != nil {
			return fmt.Errorf("print: %w", err)
		}
	}
	return nil
}
