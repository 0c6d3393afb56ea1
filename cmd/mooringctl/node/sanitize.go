package node

import (
	"fmt"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

// sanitizingCodec is a gRPC codec that removes terminal control characters from the strings in the agent's
// replies. Pod owners control some of these strings, such as process titles, and root reads them in a
// terminal.
type sanitizingCodec struct{}

// Name implements encoding.Codec.
func (sanitizingCodec) Name() string { return "proto" }

// Marshal implements encoding.Codec.
func (sanitizingCodec) Marshal(v any) ([]byte, error) {
	m, ok := v.(proto.Message)
	if !ok {
		return nil, fmt.Errorf("%T is not a protobuf message", v)
	}
	return proto.Marshal(m)
}

// Unmarshal implements encoding.Codec.
func (sanitizingCodec) Unmarshal(b []byte, v any) error {
	m, ok := v.(proto.Message)
	if !ok {
		return fmt.Errorf("%T is not a protobuf message", v)
	}
	err := proto.Unmarshal(b, m)
	sanitize(protoreflect.ValueOfMessage(m.ProtoReflect()), nil)
	return err
}

// sanitize sanitizes all strings in v recursively. set replaces v in its parent.
func sanitize(v protoreflect.Value, set func(protoreflect.Value)) {
	switch v := v.Interface().(type) {
	case string:
		set(protoreflect.ValueOfString(screen.CleanLines(v)))
	case protoreflect.Message:
		v.Range(func(f protoreflect.FieldDescriptor, one protoreflect.Value) bool {
			sanitize(one, func(to protoreflect.Value) { v.Set(f, to) })
			return true
		})
	case protoreflect.List:
		for i := range v.Len() {
			sanitize(v.Get(i), func(to protoreflect.Value) { v.Set(i, to) })
		}
	case protoreflect.Map:
		v.Range(func(k protoreflect.MapKey, one protoreflect.Value) bool {
			sanitize(one, func(to protoreflect.Value) { v.Set(k, to) })
			return true
		})
	}
}
