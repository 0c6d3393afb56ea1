package state

// Gateway describes a gateway's connections at one moment.
type Gateway struct {
	// Backends is sorted by address.
	Backends []Backend `json:"backends,omitempty"`
	// Waiting is the number of requests in progress in excess of the connections that can serve them.
	Waiting int `json:"waiting"`
	// Unused is the number of connections that serve none of the requests in progress. If requests wait nevertheless,
	// these belong to other pools or to idle sessions.
	Unused int `json:"-"`
	// Unaccepted is the number of clients that have been in the listen queue for several seconds.
	Unaccepted int `json:"unaccepted"`
}

// Backend is an address to which a gateway has connections.
type Backend struct {
	// Address is host:port or the path of a unix socket.
	Address     string `json:"address"`
	Connections int    `json:"connections"`
	// Endpoints identify the ends of these connections. The instance that accepted one has one of them too.
	Endpoints []uint64 `json:"-"`
}

// Connections returns the number of connections to all backends.
func (g *Gateway) Connections() (n int) {
	for _, b := range g.Backends {
		n += b.Connections
	}
	return n
}

// MonitoredOnly reports whether the instance is a gateway that no policy declares. Capacity, placement and
// isolation treat it like any process that is not a database.
func (in *Instance) MonitoredOnly() bool { return in.Declared == nil && in.Engine.Gateway() }

// GatewayProcess identifies the gateway in a declared pod. The engine supplies the fields that are empty.
type GatewayProcess struct {
	// Executable is the base name of /proc/PID/exe.
	Executable string `json:"executable,omitempty"`
	// Port is the only client port.
	Port uint16 `json:"port,omitempty"`
}

// GatewayTexts is what the policies of a gateway's databases hide. See StatementsPolicy.
type GatewayTexts struct {
	Namespace  string `json:"namespace"`
	Pod        string `json:"pod"`
	NoText     bool   `json:"noText,omitempty"`
	DigestsOff bool   `json:"digestsOff,omitempty"`
}

func genericGateway(e Engine, wire Wire, support Support, port uint16) EngineTraits {
	return EngineTraits{
		facts: EngineFacts{e, wire, support}, Port: port,
		Generic: true, Stateless: true, Supervised: true, OpaquePool: true, gateway: true, pooled: true,
	}
}
