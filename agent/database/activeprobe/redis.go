package activeprobe

import (
	"bytes"
	"errors"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// greetRedis sends PING without logging in. An authentication error or an unknown one counts as a response. With TLS,
// it performs only the handshake.
func greetRedis(conn net.Conn, t Target) error {
	if t.usesTLS() {
		return greetTLS(conn)
	}
	_, err := newRESP(conn).do("PING")
	var f *Failure
	if errors.As(err, &f) && (f.Reason == ReasonAuth || f.Reason == ReasonDenied || f.Reason == ReasonError) {
		return nil
	}
	return err
}

// loginRedis logs in to Redis or Valkey. An empty username selects the password-only AUTH of servers
// before Redis 6.
func loginRedis(conn net.Conn, t Target, l *Login) (session, error) {
	conn, err := withTLS(conn, t, l)
	if err != nil {
		return nil, err
	}

	s := &redis{r: newRESP(conn)}
	args := []string{"AUTH", l.Username, unsafeString(l.Password)}
	if l.Username == "" {
		args = []string{"AUTH", unsafeString(l.Password)}
	}
	if _, err := s.r.do(args...); err != nil {
		var f *Failure
		if errors.As(err, &f) && f.Answered && f.Reason == ReasonError {
			// "ERR AUTH ... called without any password configured" among others.
			f.Reason = ReasonAuth
		}
		return nil, err
	}
	return newRedisVoter(s), nil
}

// redis is a session with Redis. It has no heartbeat, because that would add a key to the application's
// keyspace.
type redis struct{ r *resp }

// Read implements session. ROLE returns the role and, on a primary, the replicas' offsets. INFO
// replication returns the state of a replica.
func (s *redis) Read() (reading, error) {
	role, err := s.r.do("ROLE")
	if err != nil {
		return reading{}, err
	}

	r := reading{}
	if err := r.fromROLE(role); err != nil {
		return reading{}, err
	}
	if r.role == state.RolePrimary {
		readOnly := false
		r.readOnly = &readOnly
		return r, nil
	}

	info, err := s.r.do("INFO", "replication")
	var f *Failure
	switch {
	case errors.As(err, &f) && f.Answered:
		r.partial = f
		r.note = "replication cannot be read: grant +info"
		return r, nil
	case err != nil:
		return reading{}, err
	}

	r.fromINFO(info.text)
	return r, nil
}

// fromROLE reads ["master", offset, [[address, port, offset], ...]] or ["slave",
// address, port, state, offset].
func (r *reading) fromROLE(v value) error {
	if len(v.list) == 0 {
		return errProtocol
	}

	switch string(v.list[0].text) {
	case "master":
		r.role = state.RolePrimary
	case "slave":
		r.role = state.RoleReplica
		if len(v.list) >= 3 {
			r.replication.Upstream = net.JoinHostPort(string(v.list[1].text), string(v.list[2].text))
		}
		return nil
	case "sentinel":
		return nil
	default:
		return errProtocol
	}

	if len(v.list) < 3 {
		return nil
	}

	own := bytesOf(v.list[1].text)
	for _, replica := range v.list[2].list {
		if len(replica.list) < 3 || own == nil {
			continue
		}
		if has := bytesOf(replica.list[2].text); has != nil {
			if b := max(0, *own-*has); r.lagBytes == nil || b > *r.lagBytes {
				r.lagBytes = &b
			}
		}
	}
	return nil
}

// fromINFO parses a replica's INFO replication. The lag in bytes is the data received but not yet
// applied. The lag in seconds is how long the link has been down. Redis reports no lag in seconds while
// the link is up.
func (r *reading) fromINFO(text []byte) {
	all := map[string]string{}
	for line := range bytes.Lines(text) {
		if k, v, ok := strings.Cut(strings.TrimRight(string(line), "\r\n"), ":"); ok {
			all[k] = v
		}
	}

	r.copy = redisCopy(all)
	if ro, ok := all["slave_read_only"]; ok {
		readOnly := ro == "1"
		r.readOnly = &readOnly
	}

	read, err1 := strconv.ParseInt(all["slave_read_repl_offset"], 10, 64)
	done, err2 := strconv.ParseInt(all["slave_repl_offset"], 10, 64)
	if err1 == nil && err2 == nil && all["master_link_status"] == "up" {
		b := max(0, read-done)
		r.lagBytes = &b
	}
	if down, err := strconv.ParseInt(all["master_link_down_since_seconds"], 10, 32); err == nil && down >= 0 {
		d := time.Duration(down) * time.Second
		r.lag = &d
	}
}

// Write implements session.
func (s *redis) Write(string) error {
	return &Failure{Reason: ReasonError, Detail: "heartbeats are not supported for Redis", Answered: true}
}

// Close implements session. Redis needs no logout.
func (s *redis) Close() {}

// redisFailure classifies an error by its first word.
func redisFailure(line []byte) error {
	word, _, _ := strings.Cut(string(line), " ")
	f := &Failure{Reason: ReasonError, Detail: "error", Answered: true}
	switch word {
	case "WRONGPASS", "NOAUTH":
		f.Reason = ReasonAuth
		f.Detail = word
	case "NOPERM":
		f.Reason = ReasonDenied
		f.Detail = word
	case "LOADING", "MASTERDOWN":
		f.Reason = ReasonStarting
		f.Detail = word
	case "BUSY":
		f.Reason = ReasonTimeout
		f.Detail = word
	case "READONLY":
		f.Reason = ReasonReadOnly
		f.Detail = word
	case "ERR":
		if strings.HasPrefix(string(line), "ERR max number of clients") {
			f.Reason = ReasonBusy
		}
		if strings.HasPrefix(string(line), "ERR invalid password") {
			f.Reason = ReasonAuth
		}
		f.Detail = word
	}
	return f
}
