package state

import (
	"slices"
	"strconv"
	"strings"
)

// mysqlOtherPorts are the defaults of the X Protocol, Group Replication, and Galera's replication and state transfer.
var mysqlOtherPorts = []uint16{33060, 33061, 4567, 4568}

// redisBusOffset is the distance from a client port to the port of the Redis Cluster bus.
const redisBusOffset = 10000

// ClientPorts returns Ports without those that are known to use another protocol than the engine's clients do.
func (in *Instance) ClientPorts() []uint16 {
	if in.ClientPort != 0 {
		return []uint16{in.ClientPort}
	}

	row := in.Engine.row()
	ports := slices.DeleteFunc(slices.Clone(in.Ports), func(p uint16) bool {
		return slices.Contains(row.otherPorts, p) ||
			row.facts.Wire == WireMySQL && slices.Contains(mysqlOtherPorts, p) ||
			row.facts.Wire == WireRedis && p > redisBusOffset && slices.Contains(in.Ports, p-redisBusOffset)
	})
	if len(ports) == 0 && row.otherPorts == nil {
		return in.Ports // the user has configured these as client ports
	}
	return ports
}

// HasPortFlag reports whether PortInArgs can find a port for this engine.
func (e Engine) HasPortFlag() bool { return e.row().portFlags != nil }

// PortInArgs returns the client port that a server's command line specifies, or 0.
func (e Engine) PortInArgs(args []string) (port uint16) {
	flags := e.row().portFlags
	for i, arg := range args {
		for _, flag := range flags {
			value, ok := strings.CutPrefix(arg, flag)
			if value == "" && i+1 < len(args) {
				value = args[i+1]
			}
			if n, err := strconv.ParseUint(strings.TrimPrefix(value, "="), 10, 16); ok && err == nil {
				port = uint16(n)
			}
		}
	}
	return port
}
