package page

import (
	"time"

	"github.com/mooring-dev/mooring/controller/api/query"
)

// Frame is the data for the navigation bar and footer of every page.
type Frame struct {
	// User is the logged-in user, if the site has a login. Now is the time of the request.
	User   string
	Now    time.Time
	Access Access
	// Base is the path of the fleet page. The default is "/".
	Base string
}

// Access is a set of the pages that only some users can open.
type Access int

// The members of an Access.
const (
	SeesNodes Access = 1 << iota
	SeesDrills
)

// By specifies how the fleet overview groups instances.
type By string

// The views of the fleet. ByInstance has one row per instance, and lists those with problems first.
const (
	ByInstance By = ""
	ByHost     By = "host"
	ByDatabase By = "database"
	// ByData shows the servers that store data, and ByGateway those that forward statements to them.
	// Both group by database cluster.
	ByData    By = "data"
	ByGateway By = "gateway"
)

// Fleet contains the instances that a user may view.
type Fleet struct {
	By By
	// Namespace and Host are the selected filters; "" selects all.
	Namespace string
	Host      string
	// Instances match the filters and are in display order.
	Instances []query.InstanceState
	// Restricted is true if namespaces may be missing, because the user may not see them.
	Restricted bool
	// Agents counts agents by state, and Machines describes their nodes. Both are set only if the user
	// may view the whole fleet.
	Agents   map[string]int
	Machines []query.NodeState
	// OneNamespace is true if the other namespaces cannot be listed, so that the user has to type a name.
	OneNamespace bool

	request    request
	filter     filter
	unfiltered []query.InstanceState
}
