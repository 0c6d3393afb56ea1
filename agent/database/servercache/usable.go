package servercache

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/reply"
)

// UsableCPU returns the most millicores that a server can use. s is a session with its status port.
func UsableCPU(s Server, e state.Engine) (int64, error) {
	if err := s.Within(queryTimeout); err != nil {
		return 0, err
	}

	metric := e.Sizing().CPUMetric
	line, err := requestStatus(s, "GET", "/metrics", metric+" ")
	if err != nil {
		return 0, err
	}

	cpus, err := strconv.ParseUint(strings.TrimPrefix(line, metric+" "), 10, 16)
	if err != nil {
		return 0, fmt.Errorf("the server does not report %s", metric)
	}
	return int64(cpus) * 1000, nil
}

// OwnLimit is the memory usage at which a server cancels statements.
type OwnLimit struct {
	Bytes int64
	// Percent is its share of the memory limit. It is 0 if Bytes does not depend on that limit.
	Percent int64
}

// ReadOwnLimit returns the own limit of a server with a state.EngineSizing.MemoryDelay.
func ReadOwnLimit(s Server) (OwnLimit, error) {
	if err := s.Within(queryTimeout); err != nil {
		return OwnLimit{}, err
	}

	type limitRow struct {
		Bytes   *int64
		Setting string
	}
	limit, err := reply.QueryRow[limitRow](s, "SELECT /* mooring */ memory_limit, @@global.tidb_server_memory_limit "+
		"FROM information_schema.memory_usage")
	if err != nil {
		return OwnLimit{}, err
	}
	if limit.Bytes == nil {
		return OwnLimit{}, errors.New("the server does not report its memory limit")
	}

	own := OwnLimit{Bytes: *limit.Bytes}
	if share, ok := strings.CutSuffix(limit.Setting, "%"); ok {
		own.Percent, err = strconv.ParseInt(share, 10, 8)
	}
	return own, err
}

// Follows reports whether the server has adjusted to a memory limit. A limit of 0 means unlimited.
func (o OwnLimit) Follows(limit int64) bool {
	return o.Percent <= 0 || limit == 0 || o.Bytes <= (limit/100+1)*o.Percent
}
