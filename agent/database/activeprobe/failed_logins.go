package activeprobe

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// maxRefusals is the number of consecutive failed logins after which the probe stops using a secret.
	// Servers are commonly configured to lock an account after three (FAILED_LOGIN_ATTEMPTS).
	maxRefusals = 2
	// confirmAfter is the minimum delay before the probe retries a rejected secret. The account may have
	// been created or replicated later than the secret.
	confirmAfter = 10 * time.Minute
	// lockedPause is the retry interval for a locked account. The server rejects even the correct
	// password, and does not count attempts during the lockout.
	lockedPause = time.Hour
	// maxRemembered is the maximum number of instances whose failed logins are stored.
	maxRemembered = 4096
)

// refusals tracks failed logins across agent restarts.
type refusals struct {
	mu sync.Mutex
	// key is the HMAC key. Without it, a fingerprint reveals nothing about a secret.
	key [32]byte
	by  map[string]refusal // by instance
	// tcp has the instances that are probed over TCP, and since when.
	tcp map[string]time.Time
	// exits has the instances whose server has exited after a login.
	exits map[string]serverExit
	// save persists the state. It may be nil.
	save func([]byte)
}

// refusal describes the failed logins of one instance.
type refusal struct {
	// Secret is the fingerprint of the last rejected secret, and At is the time of that rejection. Count
	// is the number of consecutive failures with any secret.
	Secret string    `json:"secret"`
	Count  int       `json:"count"`
	At     time.Time `json:"at"`
	// Locked is true if the account was locked. In that case, the secret may be correct.
	Locked bool `json:"locked,omitempty"`
}

// storedRefusals is the stored format.
type storedRefusals struct {
	Key     []byte                `json:"key"`
	Refused map[string]refusal    `json:"refused"`
	TCP     map[string]time.Time  `json:"tcp,omitempty"`
	Exits   map[string]serverExit `json:"exits,omitempty"`
}

func newRefusals() *refusals {
	r := &refusals{by: map[string]refusal{}, tcp: map[string]time.Time{}, exits: map[string]serverExit{}}
	// rand.Read never returns an error. It crashes the program instead.
	_, _ = rand.Read(r.key[:])
	return r
}

// restore loads the state that a previous agent saved. data may be empty.
func (r *refusals) restore(data []byte) error {
	if len(data) == 0 {
		return nil
	}

	var k storedRefusals
	if err := json.Unmarshal(data, &k); err != nil {
		return fmt.Errorf("read failed logins: %w", err)
	}
	if len(k.Key) != len(r.key) {
		return errors.New("read failed logins: the file has no key")
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	r.key = [32]byte(k.Key)
	maps.Copy(r.tcp, k.TCP)
	maps.Copy(r.exits, k.Exits)
	now := time.Now()
	for id, f := range k.Refused {
		if f.At.After(now) {
			f.At = now // the clock was set back, so restart the wait to be safe
		}
		r.by[id] = f
	}

	r.evictOldest()
	return nil
}

// fingerprint returns a keyed hash that identifies the credentials.
func (r *refusals) fingerprint(l *Login) string {
	h := hmac.New(sha256.New, r.key[:])
	for _, part := range [][]byte{[]byte(l.Username), l.Password, l.CA} {
		sum := sha256.Sum256(part)
		h.Write(sum[:])
		clear(sum[:])
	}
	h.Write([]byte(l.settings))
	return hex.EncodeToString(h.Sum(nil))
}

// retryDelay returns how long to wait before logging in with a secret, and whether attempts have stopped. For
// a locked account, they stop only until the wait ends.
func (r *refusals) retryDelay(id, secret string) (wait time.Duration, stopped bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f, ok := r.by[id]
	switch {
	case !ok || f.Secret != secret:
		return 0, false
	case f.Locked:
		wait = max(0, lockedPause-time.Since(f.At))
		return wait, wait > 0
	case f.Count >= maxRefusals:
		return 0, true
	}
	return max(0, confirmAfter-time.Since(f.At)), false
}

// refuse records a failed login and blocks until it is saved. If last or locked is set, the failure also
// uses up the retry.
func (r *refusals) refuse(id, secret string, last, locked bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f := r.by[id]
	f.Count++
	if last || locked {
		f.Count = max(f.Count, maxRefusals)
	}

	f.Secret = secret
	f.At = time.Now()
	f.Locked = locked
	r.by[id] = f
	r.evictOldest()
	r.persist()
}

// accept clears an instance's failures after a successful login.
func (r *refusals) accept(id string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, ok := r.by[id]; ok {
		delete(r.by, id)
		r.persist()
	}
}

// evictOldest evicts the oldest entries above maxRemembered. The caller must hold mu.
func (r *refusals) evictOldest() {
	for len(r.by) > maxRemembered {
		delete(r.by, slices.MinFunc(slices.Collect(maps.Keys(r.by)), func(a, b string) int {
			return r.by[a].At.Compare(r.by[b].At)
		}))
	}
}

// persist saves the state. The caller must hold mu, so that an older state never overwrites a newer one.
func (r *refusals) persist() {
	if r.save == nil {
		return
	}
	if data, err := json.Marshal(storedRefusals{Key: r.key[:], Refused: r.by, TCP: r.tcp, Exits: r.exits}); err == nil {
		r.save(data) // encoding cannot fail for strings, numbers and current times
	}
}

// retryDelay returns the retry delay for the current secret, and whether attempts have stopped.
func (w *worker) retryDelay() (wait time.Duration, stopped bool) {
	return w.prober.refusals.retryDelay(w.target.ID, w.secret)
}

// cannotLogIn records that the worker cannot log in, because of f or, if f is nil, an earlier rejection. The
// server is reported as up if it answered the connect probe (greeted), and otherwise as unknown.
func (w *worker) cannotLogIn(f *Failure, greeted bool) {
	if f != nil {
		w.failed(state.ProbeRead, 0, f)
	}

	wait, stopped := w.retryDelay()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.clearStatus()
	if greeted {
		up := true
		w.active.Up = &up
	}

	w.active.Stopped = ""
	until := "the secret's content changes"
	if w.target.Spec.SocketUser != "" {
		until = "the probe's settings change"
	}

	switch {
	case f != nil: // f is the cause, so do not report earlier rejections
	case stopped && wait > 0:
		w.active.Stopped = "the server locked the account after failed logins: the probe retries once an hour, and when " + until
	case stopped:
		w.active.Stopped = "the login was rejected: the probe does not retry until " + until
	case wait > 0:
		w.active.Note = fmt.Sprintf("the login was rejected: the probe retries once, after %v", confirmAfter)
	}
}

// recordLateRejection records a login rejection that arrived while the connection was closing.
func (w *worker) recordLateRejection(c *call) {
	var f *Failure
	if w.session == nil && c.out.session == nil && errors.As(c.out.err, &f) && f.Reason == ReasonAuth && !w.switchesToTCP(f) &&
		!w.switchesPassword(f) {
		w.loginRejected(f)
	}
}
