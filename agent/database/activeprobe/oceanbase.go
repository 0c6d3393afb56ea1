package activeprobe

import (
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// oceanBase is a session with OceanBase, which speaks MySQL's protocol.
type oceanBase struct {
	*mysqlSession
	// userTenant is true for a login to a user tenant, and false for the sys tenant.
	userTenant bool
	// oracle is true for a tenant in Oracle mode.
	oracle bool
}

func loginOceanBase(conn net.Conn, t Target, l *Login) (session, error) {
	login := &oracleLogin{Conn: conn, done: t.Spec.TLS == state.TLSVerifyCA}
	my, err := connectMySQL(login, t, l)
	login.done = true
	switch {
	case err != nil:
		return nil, explainOracleTLS(err, t)
	case login.oracle:
		err = my.set("autocommit=1")
	default:
		err = my.prepare()
	}

	if err != nil {
		return nil, err
	}
	if err := my.set(fmt.Sprintf("ob_query_timeout=%d", serverTimeout.Microseconds())); err != nil {
		return nil, err
	}

	_, tenant, _ := strings.Cut(l.Username, "@")
	return oceanBase{my, tenant != "" && tenant != "sys", login.oracle}, nil
}

const (
	// logStreams lists the server's log streams of user tenants, whose IDs are even and above 1000. The
	// sys tenant sees all streams, and other tenants see only their own. The view is local, so the query
	// does not wait for other servers. An SCN is Unix time in nanoseconds.
	logStreams = "/* mooring */ SELECT LS_ID AS id, ROLE AS role, ACCESS_MODE AS mode, UNIX_TIMESTAMP(NOW(6)) - END_SCN / 1000000000 AS age " +
		"FROM oceanbase.V$OB_LOG_STAT WHERE TENANT_ID > 1000 AND MOD(TENANT_ID, 2) = 0"
	noteStreams = "the role cannot be read: this requires OceanBase 4 and SELECT on oceanbase.V$OB_LOG_STAT (SYS.V$OB_LOG_STAT in Oracle mode)"
	noteSys     = "the sys tenant sees the servers of all tenants, so there is no single role: log in to the tenant that you want to monitor"
	noteSeveral = "several servers lead the tenant's log streams, so there is no single role"
	// tenantElsewhere rejects a login on a server without a unit of the tenant (switch_to in obmp_connect.cpp).
	tenantElsewhere = "error 5150"
)

// Read implements session.
func (s oceanBase) Read() (reading, error) {
	sql := logStreams
	if s.oracle {
		sql = oracleLogStreams
	}

	streams, err := s.query(sql)
	var f *Failure
	if errors.As(err, &f) && f.Answered {
		return reading{partial: f, note: noteStreams}, nil
	}
	if err != nil {
		return reading{}, err
	}

	r := parseLogStreams(streams)
	if !s.userTenant {
		r.role = ""
		r.note = noteSys
	}
	return r, nil
}

// firstStream is the ID of the initial log stream. Each tenant has exactly one.
const firstStream = "1"

// parseLogStreams derives a server's role from a tenant's log streams, each of which has its own leader. The
// server is the primary if it leads all its streams, including the first, as in a primary zone. It is a
// replica if it leads none. Streams of a standby tenant (RAW_WRITE) replicate the primary tenant, so
// their leader also counts as a replica.
//
// The lag is the highest of all streams. An idle stream still gets ten entries per second.
func parseLogStreams(streams []map[string]string) reading {
	var r reading
	leads := 0
	first := false
	writable := false
	for _, s := range streams {
		if s["mode"] == "APPEND" {
			writable = true
			if s["role"] == "LEADER" {
				leads++
				first = first || s["id"] == firstStream
				continue
			}
		}
		if lag := secondsOf([]byte(s["age"])); lag != nil && (r.lag == nil || *lag > *r.lag) {
			r.lag = lag
		}
	}

	readOnly := !writable
	switch {
	case len(streams) == 0:
		r.copy = state.CopyNoData
		r.note = "the server has no log stream of a tenant that this account can see"
		return r
	case leads == 0:
		r.role = state.RoleReplica
	case leads == len(streams) && first:
		r.role = state.RolePrimary
	default:
		r.note = noteSeveral
	}

	r.readOnly = &readOnly
	return r
}
