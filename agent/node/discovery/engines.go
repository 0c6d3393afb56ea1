package discovery

import (
	"path"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// engine is a database engine with its row of the engine table.
type engine struct {
	name state.Engine
	state.EngineTraits
	// declaredPort is the client port according to a policy, or 0.
	declaredPort uint16
}

// runs reports whether a pod that is declared to run this engine may use the executable.
func (e engine) runs(executable string) bool {
	return slices.Contains(e.Executables, executable) || slices.Contains(e.SharedExecutables, executable)
}

// matches reports whether a server has the engine's executable and its declared port.
func (e engine) matches(srv server) bool {
	return e.runs(srv.executable) && (e.declaredPort == 0 || slices.Contains(srv.ports, e.declaredPort))
}

// engineNamed looks up an engine. It returns false if the engine is unknown.
func engineNamed(name state.Engine) (engine, bool) {
	f, ok := name.Facts()
	return engine{name: f.Engine, EngineTraits: name.Traits()}, ok
}

// Engines returns the names of the supported engines.
func Engines() []state.Engine {
	var names []state.Engine
	for _, f := range state.Engines() {
		names = append(names, f.Engine)
	}
	return names
}

// engineNames lists the engines for messages.
func engineNames() string {
	var names []string
	for _, e := range Engines() {
		names = append(names, string(e))
	}
	return strings.Join(names, ", ")
}

// isSentinel reports whether a command line belongs to a Redis or Valkey Sentinel, which stores no data.
// Sentinel uses the server's executable, so only the process title and arguments identify it.
func isSentinel(args []string) bool {
	if len(args) == 0 {
		return false
	}
	program, _, _ := strings.Cut(args[0], " ")
	return slices.Contains([]string{"redis-sentinel", "valkey-sentinel"}, path.Base(program)) ||
		strings.Contains(args[0], "[sentinel]") || slices.Contains(args, "--sentinel")
}

// executableName returns the base name of the target of /proc/PID/exe. The
// kernel appends " (deleted)" once the file is gone, as after an upgrade.
func executableName(link string) string {
	return path.Base(strings.TrimSuffix(link, " (deleted)"))
}
