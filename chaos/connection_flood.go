package chaos

import (
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
)

// Connections faults use up an instance's connections or its port.
const Connections Family = "connections"

const (
	// maxConnections leaves ports for other clients, and limits the socket memory that is charged to the
	// agent.
	maxConnections = 10_000
	// maxProcesses is the limit for servers that fork for every connection, even above their connection
	// limit.
	maxProcesses = 5_000
	// processBytes estimates the memory of one such process. In PostgreSQL 15, 1,800 processes waiting
	// for a login use 330 MB.
	processBytes = 200_000
	// sessionBytes estimates the memory of an idle session in TiDB.
	sessionBytes = 250_000
)

func connectionFlood() Kind {
	return Kind{
		Name: "connection-flood",
		Help: "Opens many connections that never log in. Each one uses server resources, including memory, and the server refuses clients above its connection limit. " +
			"PostgreSQL refuses clients at slightly more than twice max_connections, for example at 2100 for a setting of 1000. " +
			"TiDB counts only sessions, so there they log in with the active probe's account.",
		Family:      Connections,
		Symptom:     FailedLogins,
		Needs:       "load",
		Ending:      LifetimeBound,
		MaxDuration: MaxDuration,
		Params: []Param{
			{
				Name:     "connections",
				Help:     "number of connections, from 1 to 10000 (at most 5000 for PostgreSQL)",
				Required: true,
				Example:  "500",
			},
		},
		plan: planConnectionFlood,
	}
}

func planConnectionFlood(p *params) build {
	count := p.integer("connections", 1, maxConnections)
	return func(t Target, deadline time.Duration) ([]change.Change, error) {
		if !t.Address.IsValid() {
			return nil, fmt.Errorf("the TCP listen address of instance %q is unknown: configure the server to listen on a port, or retry after the next discovery scan", t.Instance.ID)
		}

		logIn := t.Instance.Engine.Description().CountsLogins
		if err := checkLogin(t); logIn && err != nil {
			return nil, fmt.Errorf("%s counts only connections that log in: %w", t.Instance.Engine, err)
		}

		var memory int64
		switch wire := t.Instance.Engine.Wire(); {
		case logIn:
			memory = count * sessionBytes
		case wire == state.WirePostgreSQL && count > maxProcesses:
			return nil, fmt.Errorf("instance %q starts a process for every connection, including refused ones: request at most %d connections, which is enough to exhaust a max_connections of up to 2400", t.Instance.ID, maxProcesses)
		case wire == state.WirePostgreSQL:
			memory = count * processBytes
		case wire == state.WireMySQL && !t.Address.Addr().IsLoopback():
			return nil, fmt.Errorf("instance %q listens only on %v, so max_connect_errors would block all clients after the fault: configure the server to listen on loopback as well", t.Instance.ID, t.Address)
		}

		return []change.Change{{Class: change.Load, Load: &change.LoadRule{
			Resource: change.Connections,
			PID:      t.Instance.MainPID, Life: t.Instance.MainPID,
			Count: count, Address: t.Address, NodeBytes: memory, LogIn: logIn,
			Deadline: deadline,
		}}}, nil
	}
}
