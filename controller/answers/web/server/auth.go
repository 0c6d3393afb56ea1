package server

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	authenticationclient "k8s.io/client-go/kubernetes/typed/authentication/v1"
	authorizationclient "k8s.io/client-go/kubernetes/typed/authorization/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/flowcontrol"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	// sessionCookie holds a session ID and not the token. See sessionPath.
	sessionCookie = "mooring-session"
	// browserCookie is the same for all logins of a browser. It reaches every port of the host, so it grants nothing.
	browserCookie = "mooring-browser"
	sessionFor    = 12 * time.Hour
	// reviewTTL is how long token reviews and access reviews are cached. An open page asks at least every 15
	// seconds, so it follows RBAC within 30.
	reviewTTL = 10 * time.Second
	// outageGrace is how long a review is still used while the API server is unreachable.
	outageGrace = 10 * time.Minute
	// maxEntries limits the cached reviews and the sessions.
	maxEntries = 4096
)

// authenticator asks the API server who a user is. Users may see the namespaces in which they may list
// DatabasePolicies.
type authenticator struct {
	review           func(ctx context.Context, token string) (authenticationv1.TokenReviewStatus, error)
	may, mayDiagnose accessReview
	// read reads a ConfigMap with the user's token. The controller has no such permission.
	read func(ctx context.Context, token, namespace, name string) (map[string][]byte, error)
	now  func() time.Time

	mu       sync.Mutex
	viewers  map[[sha256.Size]byte]*viewer
	sessions map[string]session
}

// accessReview reports whether a user has one permission in a namespace.
type accessReview func(ctx context.Context, v *viewer, namespace string) (bool, error)

// session is one login.
type session struct {
	token   string
	browser string
	until   time.Time
}

// viewer is an authenticated user.
type viewer struct {
	name   string
	user   authenticationv1.UserInfo
	until  time.Time
	rights *permissions
}

// permissions caches which namespaces a user may see.
type permissions struct {
	mu  sync.Mutex
	may map[string]permission
}

// permission is the result of an access review.
type permission struct {
	allowed bool
	// reviewed is when the API server gave it, and asked is the last attempt to renew it.
	reviewed, asked time.Time
}

// loginRequired explains why a user must log in. The reason is empty if the request had no token.
type loginRequired struct{ why string }

func (e *loginRequired) Error() string { return "not logged in: " + e.why }

// newAuthenticator creates separate clients, so that login attempts cannot exhaust the controller's rate limit.
func newAuthenticator(config *rest.Config, now func() time.Time) (*authenticator, error) {
	own := rest.CopyConfig(config)
	own.QPS = 10
	own.Burst = 20
	own.Timeout = 10 * time.Second
	who, err := authenticationclient.NewForConfig(own)
	if err != nil {
		return nil, fmt.Errorf("create client for token reviews: %w", err)
	}

	own = rest.CopyConfig(own) // each client has its own rate limit
	own.QPS = 200
	own.Burst = 500 // without access to all namespaces, a page needs a review for each
	may, err := authorizationclient.NewForConfig(own)
	if err != nil {
		return nil, fmt.Errorf("create client for access reviews: %w", err)
	}

	allows := func(verb, resource string) accessReview {
		return func(ctx context.Context, v *viewer, namespace string) (bool, error) {
			extra := map[string]authorizationv1.ExtraValue{}
			for k, e := range v.user.Extra {
				extra[k] = authorizationv1.ExtraValue(e)
			}

			r, err := may.SubjectAccessReviews().Create(ctx,
				&authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{
					User: v.user.Username, Groups: v.user.Groups, UID: v.user.UID, Extra: extra,
					ResourceAttributes: &authorizationv1.ResourceAttributes{
						Namespace: namespace,
						Verb:      verb,
						Group:     v1alpha1.GroupName,
						Resource:  resource,
					},
				}}, metav1.CreateOptions{})
			if err != nil {
				return false, err
			}
			return r.Status.Allowed, nil
		}
	}
	return &authenticator{
		read: reader(config),
		now:  now, viewers: map[[sha256.Size]byte]*viewer{}, sessions: map[string]session{},
		review: func(ctx context.Context, token string) (authenticationv1.TokenReviewStatus, error) {
			r, err := who.TokenReviews().Create(ctx, &authenticationv1.TokenReview{Spec: authenticationv1.TokenReviewSpec{Token: token}},
				metav1.CreateOptions{})
			if err != nil {
				return authenticationv1.TokenReviewStatus{}, err
			}
			return r.Status, nil
		},
		may: allows("list", "databasepolicies"), mayDiagnose: allows("create", "diagnosticqueries"),
	}, nil
}

// reader reads ConfigMaps with a user's token and none of the controller's credentials.
func reader(config *rest.Config) func(ctx context.Context, token, namespace, name string) (map[string][]byte, error) {
	rate := flowcontrol.NewTokenBucketRateLimiter(10, 20)
	return func(ctx context.Context, token, namespace, name string) (map[string][]byte, error) {
		as := rest.AnonymousClientConfig(config)
		as.BearerToken = token
		as.Timeout = 10 * time.Second
		as.RateLimiter = rate
		c, err := coreclient.NewForConfig(as)
		if err != nil {
			return nil, fmt.Errorf("create client for reports: %w", err)
		}

		m, err := c.ConfigMaps(namespace).Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return nil, err
		}
		return m.BinaryData, nil
	}
}

// tokenOf returns the bearer token of a request, or the token of its session.
func (d *authenticator) tokenOf(in *http.Request) string {
	if token, ok := strings.CutPrefix(in.Header.Get("Authorization"), "Bearer "); ok {
		return token
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	s := d.sessions[cookieValue(in, sessionCookie)]
	if !d.now().Before(s.until) {
		return ""
	}
	return s.token
}

// startSession returns the ID of a new session.
func (d *authenticator) startSession(token, browser string) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := d.now()
	maps.DeleteFunc(d.sessions, func(_ string, s session) bool { return !now.Before(s.until) })
	if len(d.sessions) >= maxEntries {
		clear(d.sessions)
	}
	id := rand.Text()
	d.sessions[id] = session{token: token, browser: browser, until: now.Add(sessionFor)}
	return id
}

// endSessions ends a session, and all others of its browser. Either argument can be unknown or empty.
func (d *authenticator) endSessions(id, browser string) {
	d.mu.Lock()
	defer d.mu.Unlock()

	own := d.sessions[id].browser
	maps.DeleteFunc(d.sessions, func(_ string, s session) bool { return s.browser == own || s.browser == browser })
}

// authenticate returns the user of a request, or a *loginRequired error.
func (d *authenticator) authenticate(in *http.Request) (*viewer, error) {
	token := d.tokenOf(in)
	if token == "" {
		return nil, &loginRequired{}
	}
	return d.byToken(in.Context(), token)
}

func (d *authenticator) byToken(ctx context.Context, token string) (*viewer, error) {
	key := sha256.Sum256([]byte(token))
	now := d.now()
	d.mu.Lock()
	v := d.viewers[key]
	d.mu.Unlock()
	if v == nil || !now.Before(v.until) {
		s, err := d.review(ctx, token)
		if unreachable(err) && v != nil && v.name != "" && now.Before(v.until.Add(outageGrace)) {
			return v, nil
		}
		if err != nil {
			return nil, err
		}

		known := &permissions{may: map[string]permission{}}
		if v != nil && v.name == s.User.Username {
			known = v.rights
		}

		v = &viewer{name: s.User.Username, user: s.User, until: now.Add(reviewTTL), rights: known}
		if !s.Authenticated {
			v.name = ""
		}

		d.mu.Lock()
		if len(d.viewers) >= maxEntries {
			clear(d.viewers)
		}

		d.viewers[key] = v
		d.mu.Unlock()
	}

	if v.name == "" {
		return nil, &loginRequired{"The token is invalid or has expired."}
	}
	return v, nil
}

// maySee reports whether a user may see a namespace. An empty namespace means all namespaces.
func (d *authenticator) maySee(ctx context.Context, v *viewer, namespace string) (bool, error) {
	v.rights.mu.Lock()
	defer v.rights.mu.Unlock()
	for _, n := range []string{"", namespace} {
		yes, err := d.permitted(ctx, v, n)
		if err != nil {
			return false, fmt.Errorf("check the permissions of %s: %w", v.name, err)
		}
		if yes {
			return true, nil
		}
	}
	return false, nil
}

// permitted is one cached access review. The caller holds v.rights.mu.
func (d *authenticator) permitted(ctx context.Context, v *viewer, namespace string) (bool, error) {
	p := v.rights.may[namespace]
	now := d.now()
	if now.Sub(p.asked) < reviewTTL {
		return p.allowed, nil
	}

	allowed, err := d.may(ctx, v, namespace)
	switch {
	case err == nil:
		p = permission{allowed: allowed, reviewed: now}
	case ctx.Err() != nil, !unreachable(err), now.Sub(p.reviewed) > outageGrace:
		return false, err
	}

	if len(v.rights.may) >= maxEntries {
		clear(v.rights.may)
	}
	p.asked = d.now()
	v.rights.may[namespace] = p
	return p.allowed, nil
}

// unreachable reports whether a review has failed because the API server is down, and not because of the client's own
// rate limit, which users can exhaust.
func unreachable(err error) bool {
	_, transport := errors.AsType[*url.Error](err)
	return transport || apierrors.IsServiceUnavailable(err) || apierrors.IsInternalError(err) || apierrors.IsTimeout(err)
}
