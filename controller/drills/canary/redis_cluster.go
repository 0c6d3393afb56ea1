package canary

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/system/sleep"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

const (
	// maxHashTags is the number of slots in Redis Cluster.
	maxHashTags = 16384
	// promotionWait lasts until the writer's next login has started.
	promotionWait = loginInterval + 2*interval
)

// chooseHashTag finds keys that the shard owns. A restarted canary finds the same ones, and can remove them.
func (r *route) chooseHashTag(ctx context.Context) error {
	return r.use(ctx, func(primary session) error {
		s := primary.(*redisSession)
		if enabled, err := s.info(ctx, "cluster", "cluster_enabled"); enabled != "1" {
			return err
		}

		for n := range maxHashTags {
			tag := fmt.Sprintf("{%d}", n)
			switch _, err := s.do(ctx, "STRLEN", s.key+tag); {
			case err == nil:
				r.login.hashTag = tag
				return nil
			case redisCode(err) != "MOVED" && redisCode(err) != "ASK":
				return err
			}
		}
		return deniedf("the shard under test owns no slot for the canary's keys: target another shard")
	})
}

// openPrimary asks all copies of the shard concurrently, so that one that hangs does not add to the measured downtime.
func (r *route) openPrimary(ctx context.Context, notify func(loginEvent)) (session, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	notify(serverAccepted) // this paces the logins
	copies := r.members()
	sessions := make([]session, len(copies))
	errs := make([]error, len(copies))
	kube.Parallelize(len(copies), func(i int) {
		sessions[i], errs[i] = r.awaitPromotion(ctx, r.directAddress(copies[i].Pod))
		if errs[i] == nil {
			cancel()
		}
	})
	first := slices.Index(errs, nil)
	if first < 0 {
		if i := slices.IndexFunc(errs, func(err error) bool { return errors.Is(err, errDenied) }); i >= 0 {
			return nil, errs[i]
		}
		return nil, classified{fmt.Errorf("no pod of the shard responds as its primary: %v", cmp.Or(errs...)), errNotServing}
	}

	for _, s := range sessions[first+1:] {
		if s != nil {
			s.close()
		}
	}
	return sessions[first], nil
}

// awaitPromotion returns a session with a server that is the primary, or becomes it within promotionWait.
func (r *route) awaitPromotion(ctx context.Context, address string) (session, error) {
	s, err := r.connectDirectly(ctx, address)
	if err != nil {
		return nil, err
	}

	for end := time.Now().Add(promotionWait); ; {
		err := s.checkPrimary(ctx)
		if err == nil {
			return s, nil
		}
		if !errors.Is(err, errReplica) || time.Now().After(end) || !sleep.For(ctx, interval) {
			s.close()
			return nil, err
		}
	}
}
