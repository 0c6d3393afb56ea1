package activeprobe

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// redisDeniedPause limits the entries that a missing permission adds to the server's ACL log.
	redisDeniedPause = 5 * time.Minute
	noteRedisSlots   = "the slots cannot be read: grant +cluster|nodes"
)

// redisVoter is a session that also reads whether the server votes on a failover.
type redisVoter struct {
	*redis
	// clustered is nil until the server has said whether it is part of a Redis Cluster.
	clustered *bool
	// denied has the time at which each optional command was last rejected.
	denied map[string]time.Time
}

func newRedisVoter(s *redis) *redisVoter {
	return &redisVoter{redis: s, denied: map[string]time.Time{}}
}

// Read implements session.
func (s *redisVoter) Read() (reading, error) {
	r, err := s.redis.Read()
	if err == nil && r.role != "" && r.partial == nil {
		err = s.addVote(&r)
	}
	return r, err
}

// addVote finds the voters of a Redis Cluster, which are its primaries with slots.
func (s *redisVoter) addVote(r *reading) error {
	if s.clustered == nil {
		info, err := s.askIfAllowed("INFO", "cluster")
		if info == nil {
			return err
		}
		s.clustered = new(bytes.Contains(info, []byte("cluster_enabled:1")))
	}
	if !*s.clustered {
		r.votes = new(false)
		return nil
	}

	nodes, err := s.askIfAllowed("CLUSTER", "NODES")
	switch {
	case err != nil:
		return err
	case nodes != nil:
		r.fromNODES(nodes)
		return nil
	case r.role != state.RolePrimary:
		r.votes = new(false)
		return nil
	}

	// A primary stores keys only in its slots.
	keys, err := s.askIfAllowed("INFO", "keyspace")
	if bytes.Contains(keys, []byte("keys=")) {
		r.votes = new(true)
	} else {
		r.note = noteRedisSlots
	}
	return err
}

// askIfAllowed returns nil if the server rejects a command, or has done so lately.
func (s *redisVoter) askIfAllowed(args ...string) ([]byte, error) {
	if time.Since(s.denied[args[0]]) < redisDeniedPause {
		return nil, nil
	}

	v, err := s.r.do(args...)
	f, ok := errors.AsType[*Failure](err)
	if !ok || !f.Answered {
		return v.text, err
	}
	if f.Reason == ReasonDenied || f.Reason == ReasonError {
		s.denied[args[0]] = time.Now()
	}
	return nil, nil
}

// fromNODES parses CLUSTER NODES. A slot in brackets is being migrated, and does not say who owns it.
func (r *reading) fromNODES(text []byte) {
	const (
		flagsAt = 2
		slotsAt = 8
	)
	owned := func(slot string) bool { return !strings.HasPrefix(slot, "[") }
	for line := range bytes.Lines(text) {
		fields := strings.Fields(string(line))
		if len(fields) < slotsAt {
			continue
		}

		flags := strings.Split(fields[flagsAt], ",")
		votes := slices.Contains(flags, "master") && slices.ContainsFunc(fields[slotsAt:], owned)
		if votes {
			r.voters++
		}
		if !slices.Contains(flags, "myself") {
			continue
		}

		r.votes = &votes
		switch {
		case r.role == state.RolePrimary && !votes:
			r.copy = state.CopyNoData
		case r.role == state.RoleReplica && r.copy == state.CopyCurrent && slices.Contains(flags, "nofailover"):
			r.copy = state.CopyPassive
		}
	}
}

// redisCopy returns the state of a replica's copy from its INFO replication.
func redisCopy(info map[string]string) string {
	silence := secondsOf([]byte(info["master_last_io_seconds_ago"])) // the primary pings every ten seconds
	switch link := info["master_link_status"]; {
	case link == "":
		return ""
	case info["master_sync_in_progress"] == "1":
		return state.CopyRecovering
	case link != "up" && info["master_link_down_since_seconds"] == "-1":
		return state.CopyEmpty
	case link != "up", silence != nil && *silence > state.MaxCopyLag:
		return state.CopyStopped
	case info["slave_priority"] == "0":
		return state.CopyPassive
	}
	return state.CopyCurrent
}
