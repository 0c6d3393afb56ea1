package state

// Gateway describes a gateway's connections at one moment.
type Gateway struct {
	// Backends is sorted by address.
	Backends []Backend `json:"backends,omitempty"`
	// Waiting is the number of requests in progress in excess of the connections to backends.
	Waiting int `json:"waiting"`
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
