package canary

import (
	"context"
	"crypto/tls"
	"errors"
	"math/bits"
	"strings"

	"github.com/gomodule/redigo/redis"
)

// redisSession stores each number as one bit of a string.
type redisSession struct {
	conn redis.Conn
	key  string
	id   string
	// inCluster is true if the key has a hash tag.
	inCluster bool
}

func dialRedis(ctx context.Context, l *login, dial dialFunc) (*redisSession, error) {
	conn, err := dial(ctx)
	if err != nil {
		return nil, err
	}
	if l.tls != nil {
		conn = tls.Client(conn, l.tls)
	}
	key := l.database + ":" + l.experiment + l.hashTag
	return &redisSession{conn: redis.NewConn(conn, 0, 0), key: key, inCluster: l.hashTag != ""}, nil
}

func openRedis(ctx context.Context, l *login, dial dialFunc) (session, error) {
	s, err := dialRedis(ctx, l, dial)
	if err != nil {
		return nil, err
	}
	if err = s.authenticate(ctx, l.username, l.password); err == nil {
		s.id, err = s.info(ctx, "server", "run_id")
	}
	if err == nil && s.inCluster {
		_, err = s.do(ctx, "READONLY") // otherwise a replica redirects reads
	}

	if err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (s *redisSession) authenticate(ctx context.Context, username, password string) (err error) {
	switch {
	case username != "" && username != "default":
		_, err = s.do(ctx, "AUTH", username, password)
	case password != "":
		_, err = s.do(ctx, "AUTH", password)
	}
	return err
}

func (s *redisSession) do(ctx context.Context, command string, args ...any) (any, error) {
	reply, err := redis.DoContext(s.conn, ctx, command, args...)
	switch redisCode(err) {
	case "":
		return reply, err
	case "MOVED":
		if s.inCluster {
			return nil, classified{err, errNotServing} // the slot has a new primary
		}
		return nil, classified{err, errDenied}
	case "NOAUTH", "WRONGPASS", "NOPERM":
		return nil, classified{err, errDenied}
	case "LOADING", "MASTERDOWN", "NOREPLICAS", "CLUSTERDOWN":
		return nil, classified{err, errNotServing}
	}
	return nil, classified{err, errRejected}
}

// redisCode returns the first word of a server's error, or "" for any other error.
func redisCode(err error) string {
	reply, _ := errors.AsType[redis.Error](err)
	code, _, _ := strings.Cut(string(reply), " ")
	return code
}

func (s *redisSession) info(ctx context.Context, section, field string) (string, error) {
	text, err := redis.String(s.do(ctx, "INFO", section))
	_, rest, _ := strings.Cut(text, "\n"+field+":")
	value, _, _ := strings.Cut(rest, "\r")
	return value, err
}

func (s *redisSession) server() string { return s.id }

// checkPrimary protects a replica that has replica-read-only off.
func (s *redisSession) checkPrimary(ctx context.Context) error {
	role, err := s.info(ctx, "replication", "role")
	if err == nil && role != "master" {
		return errReplica
	}
	return err
}

func (s *redisSession) durability(context.Context) (durability, error) {
	return synchronousIf(false, "the engine acknowledges a write before a replica has it"), nil
}

func (s *redisSession) write(ctx context.Context, number int64) error {
	_, err := s.do(ctx, "SETBIT", s.key, number, 1)
	return err
}

func (s *redisSession) probe(ctx context.Context, key int64) (r probeResult, err error) {
	length, err := redis.Int64(s.do(ctx, "STRLEN", s.key))
	if err != nil {
		return r, err
	}
	// The string grows with the highest bit, so that bit is in the last byte. Redis counts bits from the left.
	last, err := redis.Bytes(s.do(ctx, "GETRANGE", s.key, length-1, length-1))
	if err != nil {
		return r, err
	}
	if length > 0 && len(last) == 1 {
		r.latest = length*8 - 1 - int64(bits.TrailingZeros8(last[0]))
	}
	role, err := s.info(ctx, "replication", "role")

	r.writable = role == "master"
	if r.writable {
		_, err = s.do(ctx, "SET", s.key+":probe", key)
	}

	return r, err
}

func (s *redisSession) read(ctx context.Context, found func(int64)) error {
	bitmap, err := redis.Bytes(s.do(ctx, "GETRANGE", s.key, 0, 2*(maxWrites+maxFastWrites)/8))
	for number := range len(bitmap) * 8 {
		if bitmap[number/8]&(0x80>>(number%8)) != 0 {
			found(int64(number))
		}
	}
	return err
}

func (s *redisSession) remove(ctx context.Context) error {
	_, err := s.do(ctx, "DEL", s.key, s.key+":probe")
	return err
}

func (s *redisSession) close() { s.conn.Close() }
