package node

import (
	"bytes"
	"cmp"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
	"github.com/mooring-dev/mooring/numa/simulate"
)

// compatRoot builds the command tree as run does.
func compatRoot() *cobra.Command {
	root := (&client{out: io.Discard, version: "dev"}).root()
	root.AddCommand(certsCommand(io.Discard), kubeCommand("dev", io.Discard, io.Discard))
	return root
}

func TestCompatCommands(t *testing.T) {
	for path := range contract.Commands("mooringctl", compatRoot()) {
		var stdout, stderr bytes.Buffer
		require.Zero(t, Main("dev", append(strings.Fields(path), "--help"), &stdout, &stderr), "%s: %s", path, &stderr)
		require.Contains(t, stdout.String(), path)
	}
	contract.Check(t, "commands", contract.CommandFacts("mooringctl", compatRoot()))
}

// compatJSONRuns has the arguments for each form of JSON that a command prints. DIR is a temporary directory.
// A command without JSON output has an empty list.
var compatJSONRuns = map[string][]string{
	"advise":        {""},
	"certs":         {"--out DIR"},
	"doctor":        {""},
	"explain":       {"id"},
	"sessions":      {"id"},
	"fault":         {},
	"fault explain": {"net-delay id --duration 30s --set delay=1ms"},
	"fault kinds":   {""},
	"fault list":    {""},
	"fault start":   {"net-delay id --duration 30s --set delay=1ms --dry-run"},
	"fault stop":    {"uid", "--all", "--all --agents 127.0.0.1:PORT --tls-dir DIR/controller"},
	"faults":        {""},
	"instances":     {""},
	"kube":          {}, // package kube has its own test
	"numa":          {"", "id"},
	"pin":           {"id --node 0 --dry-run"},
	"plan":          {""},
	"pool":          {""},
	"profile":       {"id"},
	"query-plan":    {"id 0123456789abcdef"},
	"records":       {""},
	"resize":        {"id --cpu 2"},
	"simulate":      {"--machines 1 --days 1"},
	"status":        {""},
	"top":           {"--once --interval 200ms"},
}

func TestCompatJSONOutput(t *testing.T) {
	socket := compatServe(t)
	dir := t.TempDir()
	// A listener that closes each connection stands for an agent that cannot be reached.
	closing, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer closing.Close()
	go func() {
		for conn, err := closing.Accept(); err == nil; conn, err = closing.Accept() {
			conn.Close()
		}
	}()
	expand := strings.NewReplacer("DIR", dir, "127.0.0.1:PORT", closing.Addr().String())
	// These types have fields that the runs leave out, because they are omitted when empty.
	facts := slices.Concat(
		contract.TypeShape[screen.Frame](t, "top, all fields:"),
		contract.TypeShape[kindInfo](t, "fault kinds, all fields of a kind:"),
		contract.TypeShape[numaNodeView](t, "numa, all fields of a node:"),
		contract.TypeShape[simulation](t, "simulate, all fields:"),
	)
	for path, cmd := range contract.Commands("", compatRoot()) {
		path = strings.TrimSpace(path)
		runs, covered := compatJSONRuns[path]
		require.True(t, covered || !cmd.HasParent(), "add the command %q to compatJSONRuns", path)
		for _, args := range runs {
			line := strings.TrimSpace(path + " " + args)
			_, stdout, stderr := ctl(socket, strings.Fields(expand.Replace(line)+" -o json")...)
			if !assert.NotEmpty(t, stdout, "%s: %s", line, stderr) {
				continue
			}
			name := path
			if len(runs) > 1 {
				name = line
			}
			facts = append(facts, contract.Shape(t, name+":", []byte(stdout), contract.AllLevels)...)
		}
	}
	contract.Check(t, "json", facts)
}

// compatServe starts an agent that answers every RPC with one reply in which every field is set.
func compatServe(t *testing.T) (socket string) {
	dir, err := os.MkdirTemp("", "compat") // t.TempDir can be too long for a socket's address
	require.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	socket = filepath.Join(dir, "agent.sock")
	listener, err := net.Listen("unix", socket)
	require.NoError(t, err)
	server := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		name, _ := grpc.MethodFromServerStream(stream)
		method, err := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName(strings.ReplaceAll(name[1:], "/", ".")))
		if err != nil {
			return err
		}
		reply := dynamicpb.NewMessage(method.(protoreflect.MethodDescriptor).Output())
		compatFill(reply)
		return stream.SendMsg(reply)
	}))
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	return socket
}

func compatFill(m protoreflect.Message) {
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		switch f := fields.Get(i); {
		case f.Message() == m.Descriptor(): // a tree ends here
		case f.IsMap():
			all := m.Mutable(f).Map()
			all.Set(compatValue(f.MapKey(), f.MapKey().Default()).MapKey(), compatValue(f.MapValue(), all.NewValue()))
		case f.IsList():
			all := m.Mutable(f).List()
			all.Append(compatValue(f, all.NewElement()))
		default:
			m.Set(f, compatValue(f, m.NewField(f)))
		}
	}
}

// compatValue returns a value for f. Numbers stay zero: the CLI prints them all the same.
func compatValue(f protoreflect.FieldDescriptor, zero protoreflect.Value) protoreflect.Value {
	switch {
	case f.Message() != nil && f.Name() == "time": // top and resize wait for the agent's time to advance
		return protoreflect.ValueOfMessage(timestamppb.Now().ProtoReflect())
	case f.Message() != nil:
		compatFill(zero.Message())
	case f.Kind() == protoreflect.StringKind:
		// The CLI parses or compares these strings.
		meaningful := map[protoreflect.Name]string{"instance": "id", "state": "Verified", "mems": "0"}
		if strings.HasSuffix(string(f.Name()), "cpus") {
			return protoreflect.ValueOfString("0")
		}
		return protoreflect.ValueOfString(cmp.Or(meaningful[f.Name()], string(f.Name())))
	}
	return zero
}

func TestCompatSimulationTrace(t *testing.T) {
	contract.Fixture(t, "trace.jsonl", func(t *testing.T, dir string) {
		var trace []simulate.Event
		for _, kind := range []simulate.Kind{simulate.Arrive, simulate.Resize, simulate.Role, simulate.Leave} {
			e := contract.Filled[simulate.Event]()
			e.Kind = kind
			trace = append(trace, *e)
		}
		require.NoError(t, writeTrace(filepath.Join(dir, "trace.jsonl"), trace))
	}, func(t *testing.T, dir string) {
		stored := contract.Read(t, dir, "trace.jsonl")
		trace, err := simulate.Read(bytes.NewReader(stored))
		require.NoError(t, err)
		require.Len(t, trace, 4)
		require.Equal(t, simulate.Leave, trace[3].Kind)
		for i, line := range slices.Collect(bytes.Lines(stored)) {
			contract.Whole(t, line, trace[i])
		}
	})
}
