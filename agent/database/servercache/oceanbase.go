package servercache

import (
	"errors"
	"fmt"
	"net"

	"github.com/mooring-dev/mooring/agent/database/reply"
)

// oceanBase contains the memory settings of an OceanBase 4 server. memory_limit covers the tenants'
// capacity and the server's own reserve. If system_memory is 0, the server chooses the size of that
// reserve.
type oceanBase struct {
	// address identifies the server in the cluster. It restricts a setting to this server.
	address string
	// capacity is the memory available to tenants, and assigned is the part allocated to them.
	limit, capacity, assigned int64
}

func queryOceanBase(s Server) (o oceanBase, err error) {
	type serverRow struct {
		IP       string
		Port     string
		Limit    int64
		Capacity int64
		Assigned int64
	}
	servers, err := reply.Query[serverRow](s,
		"SELECT /* mooring */ svr_ip, svr_port, memory_limit, mem_capacity, mem_assigned FROM oceanbase.V$OB_SERVERS")
	if err != nil {
		return o, err
	}
	if len(servers) != 1 {
		return o, errors.New("the server does not report its address in the cluster: log in to the sys tenant, as NAME@sys")
	}

	me := servers[0]
	o = oceanBase{
		address:  net.JoinHostPort(me.IP, me.Port),
		limit:    me.Limit,
		capacity: me.Capacity,
		assigned: me.Assigned,
	}
	if o.capacity <= 0 || o.limit < o.capacity {
		return o, fmt.Errorf("the server reports a memory_limit of %d, of which tenants may use %d", o.limit, o.capacity)
	}
	return o, nil
}

func readOceanBase(s Server) (Cache, error) {
	o, err := queryOceanBase(s)
	if err != nil {
		return Cache{}, err
	}
	return Cache{
		Bytes: o.limit, UsedBytes: o.assigned + o.limit - o.capacity, Unit: 1 << 20,
		Keeps: "that memory is assigned to tenants: shrink their resource units first",
	}, nil
}

// setOceanBase sets the limit of one server. Without the SERVER clause, it would apply to the whole
// cluster.
func setOceanBase(s Server, bytes int64) error {
	o, err := queryOceanBase(s)
	if err != nil {
		return err
	}
	_, err = s.Ask(fmt.Sprintf("ALTER /* mooring */ SYSTEM SET memory_limit = '%dM' SERVER = '%s'", bytes>>20, o.address))
	return err
}
