package canary

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/gomodule/redigo/redis"
)

// openSentinel connects to a Sentinel behind the Service and runs the command first. If the Sentinel
// requires a password and the Service is trusted, openSentinel logs in and repeats the command.
func (r *route) openSentinel(ctx context.Context, first func(*redisSession) error) (*redisSession, error) {
	address := r.service
	var err error
	if r.headless {
		address, err = r.resolve(ctx, address, false)
		if err != nil {
			return nil, err
		}
	}

	s, err := withPreferredTLS(ctx, r, address, dialer(address, ignoreLoginEvents), dialRedis)
	if err != nil {
		return nil, err
	}
	if err = first(s); redisCode(err) == "NOAUTH" {
		switch {
		case !r.listed && !r.selectsInstances:
			err = deniedf("a password is required: list the Service in the Secret's annotation %s", servicesAnnotation)
		case r.login.sentinelPassword != "":
			err = s.authenticate(ctx, "", r.login.sentinelPassword)
		default:
			err = s.authenticate(ctx, r.login.username, r.login.password)
		}
		if err == nil {
			err = first(s)
		}
	}

	if err != nil {
		s.close()
		return nil, fmt.Errorf("query the Sentinel: %w", err)
	}
	return s, nil
}

// findMaster returns the address that a Sentinel announces.
func (r *route) findMaster(ctx context.Context) (string, error) {
	var reply []string
	s, err := r.openSentinel(ctx, func(s *redisSession) (err error) {
		reply, err = redis.Strings(s.do(ctx, "SENTINEL", "get-master-addr-by-name", r.sentinelMaster))
		return err
	})
	if errors.Is(err, redis.ErrNil) {
		return "", deniedf("the Sentinel knows no master %q: check spec.canary.sentinelMaster", r.sentinelMaster)
	}
	if err != nil {
		return "", err
	}
	s.close()
	if len(reply) != 2 {
		return "", errors.New("the Sentinel's reply is not an address")
	}
	address := net.JoinHostPort(reply[0], reply[1])
	port, err := strconv.ParseUint(reply[1], 10, 16)
	if err != nil {
		return "", fmt.Errorf("the Sentinel announces the invalid address %q", address)
	}

	address, err = r.resolve(ctx, address, true)
	if err == nil {
		r.announcedPort.Store(int32(port))
	}

	return address, err
}

// watchSentinel calls down each time that one Sentinel considers the master to be down, until the first error.
func (r *route) watchSentinel(ctx context.Context, down func()) error {
	login, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	s, err := r.openSentinel(login, func(s *redisSession) error {
		_, err := s.do(login, "SUBSCRIBE", "+sdown")
		return err
	})
	if err != nil {
		return err
	}
	defer s.close()
	events := redis.PubSubConn{Conn: s.conn}
	for {
		switch e := events.ReceiveContext(ctx).(type) {
		case error:
			return e
		case redis.Message:
			// The same channel reports replicas, other Sentinels and other masters.
			if strings.HasPrefix(string(e.Data), "master "+r.sentinelMaster+" ") {
				down()
			}
		}
	}
}
