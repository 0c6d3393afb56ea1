package activeprobe

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// A secret changes before the server does, because an administrator runs the script afterward. Until then, the server
// has the previous password, or no account.

const (
	// maxPending limits how far in the future KeyPendingUntil can be.
	maxPending = time.Hour
	// verifyTime is enough for a login with each password.
	verifyTime = 3 * timeout
	verifyPoll = 50 * time.Millisecond
)

// swap makes the other password of a rotation the one to use.
func (l *Login) swap() {
	password := l.Password
	l.Password = l.other
	l.other = password
}

// pending reports whether the account is expected not to exist yet. Failed logins cannot lock it then.
func (l *Login) pending() bool {
	left := time.Until(l.pendingUntil)
	return left > 0 && left <= maxPending
}

// otherFingerprint returns the fingerprint of the other password of a rotation, or "".
func (r *refusals) otherFingerprint(l *Login) string {
	if len(l.other) == 0 {
		return ""
	}

	swapped := *l
	swapped.swap()
	return r.fingerprint(&swapped)
}

// wrongPassword reports whether another password could succeed.
func wrongPassword(err error) bool {
	f, ok := errors.AsType[*Failure](err)
	return ok && f.Reason == ReasonAuth && !f.Locked && !f.ByRule
}

// attempt describes the credentials of a worker's latest login.
type attempt struct {
	// password is the fingerprint of the password that was sent.
	password string
	// hasPrevious is true if there is still a previous password to try. usePrevious selects it for the next login.
	hasPrevious bool
	usePrevious bool
	pending     bool
}

// choosePassword selects the current password, unless the server has just rejected it.
func (w *worker) choosePassword(l *Login) {
	rotating := len(l.other) > 0
	previous := rotating && w.attempt.usePrevious
	if previous {
		l.swap()
	}

	w.attempt = attempt{
		password:    w.prober.refusals.fingerprint(l),
		hasPrevious: rotating && !previous,
		pending:     l.pending(),
	}
}

// switchesPassword reports whether a rejected login is to be repeated with the previous password.
func (w *worker) switchesPassword(f *Failure) bool {
	w.attempt.usePrevious = w.session == nil && w.attempt.hasPrevious && wrongPassword(f)
	return w.attempt.usePrevious
}

// preferVerified makes a loan start with the password that has last worked, and returns the fingerprint of that.
func (w *worker) preferVerified(l *Loan) string {
	refusals := w.prober.refusals
	verified, _ := w.loginState()
	if verified != "" && verified == refusals.otherFingerprint(&l.Login) {
		l.Login.swap()
	}

	other := refusals.otherFingerprint(&l.Login)
	l.onSwap = func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.verifiedSecret = other
	}
	return refusals.fingerprint(&l.Login)
}

// loginState returns the fingerprint of the verified password, and the number of logins that have had a result.
func (w *worker) loginState() (verified string, logins int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.verifiedSecret, w.logins
}

// allowRetry permits one more login with a rejected secret, unless the account is locked or has just rejected it.
func (r *refusals) allowRetry(id, secret string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()

	f, rejected := r.by[id]
	if !rejected || f.Secret != secret {
		return true
	}
	if f.Locked || time.Since(f.At) < authPause {
		return false
	}

	f.Secret = ""
	r.by[id] = f
	return true
}

// Verify has an instance's probe log in now, unless its current password is known to work. It reports whether only
// the previous password of a rotation does. Call it only for a user, because it repeats a rejected login.
func (p *Prober) Verify(ctx context.Context, id string) (previous bool, _ error) {
	w := p.workerOf(id)
	if w == nil {
		return false, errors.New("its active probe has not started yet")
	}

	ctx, cancel := context.WithTimeout(ctx, verifyTime)
	defer cancel()
	login, err := p.login(ctx, w.wantedTarget())
	if err != nil {
		return false, err
	}
	current := p.refusals.fingerprint(login)
	other := p.refusals.otherFingerprint(login)
	login.wipe()

	verified, _ := w.loginState()
	if verified != current && p.refusals.allowRetry(id, current) {
		verified = w.logInNow(ctx)
	}

	if verified == "" || verified != current && verified != other {
		return false, w.loginError()
	}
	return verified == other, nil
}

func (w *worker) wantedTarget() Target {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.wanted
}

// logInNow requests a login and waits for its result. It returns the fingerprint of the verified password.
func (w *worker) logInNow(ctx context.Context) string {
	w.mu.Lock()
	before := w.logins
	w.relogin = true
	w.mu.Unlock()

	select {
	case w.soon <- struct{}{}:
	default:
	}

	for {
		verified, logins := w.loginState()
		if logins > before || ctx.Err() != nil {
			return verified
		}
		time.Sleep(verifyPoll)
	}
}

// loginError explains why the probe is not logged in.
func (w *worker) loginError() error {
	active := w.result()
	for _, probe := range active.Probes {
		if probe.Err != "" && probe.Kind != state.ProbeWrite {
			return explainFailure(probe.Err)
		}
	}

	if active.Stopped != "" {
		return errors.New(active.Stopped)
	}
	return errors.New("its active probe has not logged in yet")
}

func explainFailure(failure string) error {
	detail, rejected := strings.CutPrefix(failure, ReasonAuth+": ")
	if !rejected {
		return errors.New(failure)
	}
	return fmt.Errorf("the server has rejected the login (%s); a check repeats it at most every %v", detail, authPause)
}
