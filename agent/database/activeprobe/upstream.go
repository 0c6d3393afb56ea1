package activeprobe

import (
	"errors"
	"net"
	"regexp"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// postgresUpstream needs PostgreSQL 11 and pg_read_all_stats.
	postgresUpstream = `/* mooring */ SELECT sender_host, sender_port FROM pg_stat_wal_receiver`
	// gaussUpstream splits a channel of the form LOCAL:PORT<--SENDER:PORT.
	gaussUpstream = `/* mooring */ SELECT substring(channel from '<--(.*):') AS sender_host,
substring(channel from ':([0-9]+)$') AS sender_port FROM pg_stat_get_wal_receiver()`
)

// sender returns the address from which a standby streams, or "".
func (s *postgres) sender() (string, error) {
	if s.upstream == "" {
		return "", nil
	}

	rows, err := s.query(s.upstream)
	if f, ok := errors.AsType[*Failure](err); ok && f.Answered {
		if f.Reason != ReasonTimeout {
			s.upstream = "" // each attempt would add an error to the server's log
		}
		return "", nil
	}
	if len(rows) != 1 {
		return "", err
	}
	return net.JoinHostPort(rows[0]["sender_host"], rows[0]["sender_port"]), nil
}

// sourceOf returns the address of a MySQL replica's source. A server that merges several sources is a copy of none.
func sourceOf(channels []map[string]string) string {
	if len(channels) != 1 {
		return ""
	}
	return net.JoinHostPort(column(channels[0], "Source_Host"), column(channels[0], "Source_Port"))
}

const maxNameBytes = 260

var (
	validUpstream = regexp.MustCompile(`^([-\w.]+|\[[[:xdigit:]:.]+\]):\d+$`)
	validGroup    = regexp.MustCompile(`^[-\w.]+$`)
)

// sanitized drops what is not an address or a name, because the server is not trusted.
func sanitized(r state.Replication) *state.Replication {
	if len(r.Upstream) > maxNameBytes || !validUpstream.MatchString(r.Upstream) {
		r.Upstream = ""
	}
	if len(r.Group) > maxNameBytes || !validGroup.MatchString(r.Group) {
		r.Group = ""
	}
	return &r
}
