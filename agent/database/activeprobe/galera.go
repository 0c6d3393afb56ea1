package activeprobe

import (
	"errors"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const galeraStatus = "SHOW /* mooring */ GLOBAL STATUS WHERE Variable_name IN " +
	"('wsrep_provider_name', 'wsrep_cluster_status', 'wsrep_ready', 'wsrep_local_state', 'wsrep_cluster_state_uuid')"

// galera adds the state of a Galera node to r. It reports whether the node is detached: outside the primary
// component, or still catching up. Such a node has no role and gets no heartbeat.
func (s *mysqlSession) galera(r *reading) (detached bool, err error) {
	if s.noGalera {
		return false, nil
	}
	rows, err := s.query(galeraStatus)
	// A server that only speaks the MySQL protocol may not parse the statement.
	if f := (*Failure)(nil); err != nil && !(errors.As(err, &f) && f.Detail == "error 1064") {
		return false, err
	}
	status := map[string]string{}
	for _, row := range rows {
		status[strings.ToLower(row["Variable_name"])] = row["Value"]
	}

	s.noGalera = status["wsrep_provider_name"] == "" || status["wsrep_provider_name"] == "none"
	if s.noGalera {
		return false, nil
	}

	r.multiPrimary = true
	const (
		donor  = "2"
		synced = "4"
	)
	switch component, local := status["wsrep_cluster_status"], status["wsrep_local_state"]; {
	case !strings.EqualFold(component, "Primary"):
		r.note = "the Galera node is not in the primary component: check wsrep_cluster_status"
	case status["wsrep_ready"] != "ON" || local != synced && local != donor:
		r.note = "the Galera node is not synchronized: check wsrep_local_state_comment"
	default:
		r.replication.Group = status["wsrep_cluster_state_uuid"] // a node that has not joined reports zeros
		r.copy = state.CopyCurrent
		r.votes = new(true)
		return false, nil
	}
	r.role = ""
	r.replicating = new(false)
	return true, nil
}
