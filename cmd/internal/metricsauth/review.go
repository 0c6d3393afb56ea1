package metricsauth

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"net"
	"net/http"
	"strings"
	"time"

	"golang.org/x/time/rate"
	"k8s.io/client-go/rest"
	"k8s.io/utils/lru"
)

const (
	// recheckAfter limits a thousand nodes to about three reviews per second and token.
	recheckAfter = 5 * time.Minute
	// outageGrace is how long after its last review a token works while the API server does not answer.
	outageGrace = time.Hour
	// reviewTimeout is well below the default scrape timeout of Prometheus.
	reviewTimeout = 5 * time.Second
	cacheSize     = 256
)

// The scraper's own token sends this review, so the daemons need no permission for it. The resource exists only in
// RBAC. The URL /metrics would also grant the metrics of the API server.
const accessReview = `{"apiVersion": "authorization.k8s.io/v1", "kind": "SelfSubjectAccessReview",
	"spec": {"resourceAttributes": {"group": "mooring.dev", "resource": "metrics", "verb": "get"}}}`

type verdict struct {
	status  int
	message string
}

var (
	allowed         = verdict{status: http.StatusOK}
	unencrypted     = verdict{http.StatusForbidden, "metrics require HTTPS and a Kubernetes token"}
	unauthenticated = verdict{http.StatusUnauthorized, "metrics require a valid Kubernetes token as Authorization: Bearer"}
	forbidden       = verdict{http.StatusForbidden, "metrics require a ClusterRoleBinding to the ClusterRole " + Name}
	throttled       = verdict{http.StatusTooManyRequests, "too many unknown tokens; try again later"}
	unchecked       = verdict{http.StatusServiceUnavailable, "the API server cannot check the token; try again later"}
)

// reviewer asks the API server whether a token may read metrics.
type reviewer struct {
	client *http.Client
	url    string
	now    func() time.Time
	// accepted maps the hash of a token to its grant.
	accepted *lru.Cache
	// strangers limits the reviews of other tokens for each client address, because every pod can reach the port.
	strangers *lru.Cache
}

type grant struct{ recheck, expires time.Time }

func newReviewer(config *rest.Config) (*reviewer, error) {
	server, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		return nil, err
	}
	config = rest.AnonymousClientConfig(config)
	config.Timeout = reviewTimeout
	client, err := rest.HTTPClientFor(config)
	return &reviewer{
		client: client, url: server.JoinPath("apis/authorization.k8s.io/v1/selfsubjectaccessreviews").String(),
		now: time.Now, accepted: lru.New(cacheSize), strangers: lru.New(cacheSize),
	}, err
}

func (r *reviewer) check(ctx context.Context, token, address string) verdict {
	key := sha256.Sum256([]byte(token))
	now := r.now()
	cached, _ := r.accepted.Get(key)
	g, _ := cached.(grant)
	known := now.Before(g.expires)
	switch {
	case known && now.Before(g.recheck):
		return allowed
	case !known && !r.limiter(address).AllowN(now, 1):
		return throttled
	}

	// A client must not be able to imitate an outage by closing its half of the connection.
	v := r.review(context.WithoutCancel(ctx), token)
	switch {
	case v == allowed:
		g.expires = now.Add(outageGrace)
	case v != unchecked || !known:
		r.accepted.Remove(key)
		return v
	}

	r.accepted.Add(key, grant{now.Add(recheckAfter), g.expires})
	return allowed
}

func (r *reviewer) limiter(address string) *rate.Limiter {
	host, _, _ := net.SplitHostPort(address)
	l, ok := r.strangers.Get(host)
	if !ok {
		l = rate.NewLimiter(1, 20)
		r.strangers.Add(host, l)
	}
	return l.(*rate.Limiter)
}

func (r *reviewer) review(ctx context.Context, token string) verdict {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, r.url, strings.NewReader(accessReview))
	if err != nil {
		return unchecked
	}

	request.Header.Set("Authorization", "Bearer "+token)
	request.Header.Set("Content-Type", "application/json")
	response, err := r.client.Do(request)
	if err != nil {
		return unchecked
	}
	defer response.Body.Close()
	var review struct{ Status struct{ Allowed bool } }
	switch code := response.StatusCode; {
	case code == http.StatusUnauthorized:
		return unauthenticated
	case code == http.StatusForbidden:
		return forbidden
	case code != http.StatusCreated || json.NewDecoder(response.Body).Decode(&review) != nil:
		return unchecked
	case review.Status.Allowed:
		return allowed
	}
	return forbidden
}
