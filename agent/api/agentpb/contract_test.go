package agentpb

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
)

var update = flag.Bool("update", false, "write what peers count on from now on into testdata/contract.txt")

const whatToDo = `

Agents and controllers of one minor version before and after this one count on these lines of testdata/contract.txt, and they are gone.
Put them back. A field that is no longer used stays, with a comment that says so; one that is to mean something else becomes a new one with a new number.
Where no release has had them yet, or none that is still supported counts on them: reserve the numbers and names in agent.proto, say in doc.go what
Version is for if it has to rise, and run: go test ./agent/api/agentpb -run TestProtocolIsCompatibleWithReleases -update`

func TestProtocolIsCompatibleWithReleases(t *testing.T) {
	const file = "testdata/contract.txt"
	now := append(contract(File_agent_proto), contract(File_plans_proto)...)
	now = append(now, contract(File_inspection_proto)...)
	now = append(now, contract(File_records_proto)...)
	now = append(now, contract(File_indexes_proto)...)
	if *update {
		require.NoError(t, os.WriteFile(file, []byte(strings.Join(now, "\n")+"\n"), 0o644))
	}

	b, err := os.ReadFile(file)
	require.NoError(t, err)
	promised := strings.Split(strings.TrimSpace(string(b)), "\n")
	require.Greater(t, len(promised), 100)
	if gone := missing(promised, now); len(gone) > 0 {
		t.Fatal("the protocol was broken:\n" + strings.Join(gone, "\n") + whatToDo)
	}
}

func TestProtocolBreaksAreDetected(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*descriptorpb.FileDescriptorProto)
		gone   string
	}{
		"a field has another number": {
			func(f *descriptorpb.FileDescriptorProto) { field(f, "uid").Number = proto.Int32(999) }, "ApplyRequest.uid = 1 ",
		},
		"a field has another type": {func(f *descriptorpb.FileDescriptorProto) {
			field(f, "uid").Type = descriptorpb.FieldDescriptorProto_TYPE_BYTES.Enum()
		}, "ApplyRequest.uid = 1 "},
		"a field has another name": {
			func(f *descriptorpb.FileDescriptorProto) { field(f, "uid").Name = proto.String("id") }, "ApplyRequest.uid = 1 ",
		},
		"a field is a list now": {func(f *descriptorpb.FileDescriptorProto) {
			field(f, "uid").Label = descriptorpb.FieldDescriptorProto_LABEL_REPEATED.Enum()
		}, "ApplyRequest.uid = 1 "},
		"a field has joined others of which one is set": {
			func(f *descriptorpb.FileDescriptorProto) { field(f, "instance").OneofIndex = proto.Int32(0) }, "ApplyRequest.instance = 2 ",
		},
		"a method is gone": {func(f *descriptorpb.FileDescriptorProto) { f.Service[0].Method = f.Service[0].Method[1:] }, "Agent.Apply("},
		"a method streams": {
			func(f *descriptorpb.FileDescriptorProto) { f.Service[0].Method[0].ServerStreaming = proto.Bool(true) }, "Agent.Apply(",
		},
		"a field is new": {func(f *descriptorpb.FileDescriptorProto) {
			more := proto.Clone(field(f, "uid")).(*descriptorpb.FieldDescriptorProto)
			more.Name = proto.String("more")
			more.JsonName = proto.String("more")
			more.Number = proto.Int32(999)
			f.MessageType[0].Field = append(f.MessageType[0].Field, more)
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			f := protodesc.ToFileDescriptorProto(File_agent_proto)
			require.Equal(t, "ApplyRequest", f.MessageType[0].GetName())
			tt.change(f)
			changed, err := protodesc.NewFile(f, protoregistry.GlobalFiles)
			require.NoError(t, err)
			gone := missing(contract(File_agent_proto), contract(changed))
			if tt.gone == "" {
				require.Empty(t, gone)
				return
			}

			require.Len(t, gone, 1)
			require.Contains(t, gone[0], tt.gone)
		})
	}
}

// field is one of ApplyRequest.
func field(f *descriptorpb.FileDescriptorProto, name string) *descriptorpb.FieldDescriptorProto {
	all := f.MessageType[0].Field
	return all[slices.IndexFunc(all, func(d *descriptorpb.FieldDescriptorProto) bool { return d.GetName() == name })]
}

func missing(promised, now []string) []string {
	return slices.DeleteFunc(slices.Clone(promised), func(line string) bool { return slices.Contains(now, line) })
}

// contract is what a peer counts on, a line each. What is added later breaks none of them.
func contract(f protoreflect.FileDescriptor) []string {
	lines := append(fields(f.Messages()), values(f.Enums())...)
	for i := range f.Services().Len() {
		methods := f.Services().Get(i).Methods()
		for j := range methods.Len() {
			m := methods.Get(j)
			lines = append(lines, fmt.Sprintf("%s(%s%s) %s%s", m.FullName(), stream(m.IsStreamingClient()), m.Input().FullName(),
				stream(m.IsStreamingServer()), m.Output().FullName()))
		}
	}
	return lines
}

func stream(is bool) string {
	if is {
		return "stream "
	}
	return ""
}

// fields are those of messages, and of those within them: a map is a list of such.
func fields(all protoreflect.MessageDescriptors) (lines []string) {
	for i := range all.Len() {
		m := all.Get(i)
		for j := range m.Fields().Len() {
			f := m.Fields().Get(j)
			line := fmt.Sprintf("%s = %d %s", f.FullName(), f.Number(), f.Kind())
			switch {
			case f.Message() != nil:
				line += " " + string(f.Message().FullName())
			case f.Enum() != nil:
				line += " " + string(f.Enum().FullName())
			}
			if f.Cardinality() == protoreflect.Repeated {
				line += ", repeated"
			}

			if o := f.ContainingOneof(); o != nil && !o.IsSynthetic() {
				line += ", one of " + string(o.Name())
			}
			lines = append(lines, line)
		}

		lines = append(lines, fields(m.Messages())...)
		lines = append(lines, values(m.Enums())...)
	}
	return lines
}

func values(all protoreflect.EnumDescriptors) (lines []string) {
	for i := range all.Len() {
		for j := range all.Get(i).Values().Len() {
			v := all.Get(i).Values().Get(j)
			lines = append(lines, fmt.Sprintf("%s = %d", v.FullName(), v.Number()))
		}
	}
	return lines
}
