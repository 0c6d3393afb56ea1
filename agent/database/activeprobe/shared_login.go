package activeprobe

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/mooring-dev/mooring/agent/database/reply"
)

// MaxLoan is the maximum number of bytes that Send writes. It fits in a pipe's buffer, so Send does not
// need a reader.
const MaxLoan = 60 << 10

// Loan contains a probe's target and credentials, so that other code or another process can open its own
// session. Call Wipe after use.
type Loan struct {
	// ProcRoot is the mount point of the host's procfs.
	ProcRoot string
	Target   Target
	Login    Login
	// OnRequest, if set, is called for each message to the server, including those of the login.
	OnRequest func() `json:"-"`
	// secret is the fingerprint of the credentials. Send omits it.
	secret string
	// onSwap, if set, is called when only the other password of a rotation has worked.
	onSwap func()
}

// loanHeader precedes the passwords that Send writes.
type loanHeader struct {
	*Loan
	// OtherBytes is the length of the other password of a rotation, which comes first.
	OtherBytes int
}

// Wipe overwrites the password.
func (l *Loan) Wipe() { l.Login.wipe() }

// Asks reports whether the server with this PID has an active probe.
func (p *Prober) Asks(pid int) bool {
	_, ok := p.targetByPID(pid)
	return ok
}

// targetByPID returns the target whose server is process pid.
func (p *Prober) targetByPID(pid int) (Target, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t := range p.targets {
		if t.PID == pid && p.supports(t) {
			return t, true
		}
	}
	return Target{}, false
}

// Lend returns the credentials for the server with this PID. The probe must have logged in with them
// first, so that callers never try an unverified password. If the server rejected them, the error is a
// *Failure. Lend reads the secret and blocks for at most two seconds.
func (p *Prober) Lend(ctx context.Context, pid int) (*Loan, error) {
	t, ok := p.targetByPID(pid)
	if !ok {
		return nil, fmt.Errorf("process %d has no active probe whose login can be used: set spec.probe in its policy, or add it to the --probe-logins file", pid)
	}

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	login, err := p.login(ctx, t)
	if err != nil {
		return nil, fmt.Errorf("read the login of instance %q: %w", t.ID, err)
	}

	t.TCP = p.refusals.usesTCP(t.ID) || p.socketHangs(t.ID)
	if w := p.workerOf(t.ID); w != nil {
		t = w.withEncryption(w.ports.narrow(t))
		t.own = w.own
	}

	l := &Loan{Target: t, Login: *login, secret: p.refusals.fingerprint(login)}
	if err := p.checkVerified(l); err != nil {
		login.wipe()
		return nil, err
	}
	return l, nil
}

// checkVerified returns an error unless the probe's last successful login used this secret. If the secret is
// new, it schedules a login for the next probe.
func (p *Prober) checkVerified(l *Loan) error {
	id := l.Target.ID
	if wait, stopped := p.refusals.retryDelay(id, l.secret); stopped || wait > 0 {
		return &Failure{
			Reason: ReasonAuth,
			Detail: fmt.Sprintf(
				"the login of instance %q was rejected, and only the active probe retries it: correct the secret or the account", id),
		}
	}

	w := p.workerOf(id)
	if w == nil {
		return fmt.Errorf("the active probe of instance %q has not started: try again in a few seconds", id)
	}

	secret := w.preferVerified(l)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.verifiedSecret != secret {
		if e, ok := p.refusals.exitOf(w.wanted); ok && e.Confirmed {
			return fmt.Errorf("instance %q exited after a login, so Mooring does not log in: see `mooringctl instances --long`", id)
		}
		w.relogin = true
		return fmt.Errorf("the active probe of instance %q has not logged in yet with the current secret: try again in %v, or see `mooringctl instances --long`", id, 2*w.wanted.Spec.Read)
	}
	return nil
}

// Refused records that the server rejected the loan's credentials, and whether it has locked the
// account. It may be called after Wipe.
func (p *Prober) Refused(l *Loan, locked bool) {
	if w := p.workerOf(l.Target.ID); w != nil {
		w.clearVerified()
	}
	p.recordRejection(l.Target, l.secret, locked)
}

// recordRejection records a failed login. Multi-primary engines get no retry: they count failures across all
// servers, so one retry per server would lock the account.
func (p *Prober) recordRejection(t Target, secret string, locked bool) {
	p.refusals.refuse(t.ID, secret, p.engines[t.Engine].multiPrimary, locked)
}

// workerOf returns an instance's worker, or nil.
func (p *Prober) workerOf(id string) *worker {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.workers[id]
}

// Send encodes the loan for Receive. It writes the raw password after the JSON, so that no encoder keeps
// a copy of it.
func (l *Loan) Send(w io.Writer) error {
	head, err := json.Marshal(loanHeader{l, len(l.Login.other)})
	if err != nil {
		return fmt.Errorf("encode a login: %w", err)
	}
	if n := len(head) + 1 + len(l.Login.other) + len(l.Login.Password); n > MaxLoan {
		return fmt.Errorf("the login has %d bytes, but the limit is %d: keep only the database's CA in ca.crt", n, MaxLoan)
	}

	for _, part := range [][]byte{head, {'\n'}, l.Login.other, l.Login.Password} {
		if _, err := w.Write(part); err != nil {
			return fmt.Errorf("send the login: %w", err)
		}
	}
	return nil
}

// Receive reads r until EOF and decodes the output of Send.
func Receive(r io.Reader) (*Loan, error) {
	all := make([]byte, MaxLoan)
	defer clear(all)
	n, err := io.ReadFull(r, all)
	if !errors.Is(err, io.ErrUnexpectedEOF) {
		return nil, fmt.Errorf("receive a login of %d bytes: %w", n, err)
	}

	head, password, _ := bytes.Cut(all[:n], []byte{'\n'})
	l := &Loan{}
	header := loanHeader{Loan: l}
	if err := json.Unmarshal(head, &header); err != nil || header.OtherBytes < 0 || header.OtherBytes > len(password) {
		return nil, errors.New("receive the login: the format does not match this agent version")
	}

	l.Login.other = append([]byte(nil), password[:header.OtherBytes]...)
	l.Login.Password = bytes.Clone(password[header.OtherBytes:])
	return l, nil
}

// querier is a session that can run arbitrary statements.
type querier interface {
	// Close logs out.
	Close()
	// execute runs a statement and returns its rows as strings. NULL becomes "".
	execute(words ...string) ([][]string, error)
}

var _, _, _, _, _, _ querier = (*postgres)(nil), (*mysqlSession)(nil), (*redis)(nil), (*mongodb)(nil), oceanBase{}, tidb{}

// Session is a dedicated connection to a server. It is not safe for concurrent use.
type Session struct {
	conn *limitedConn
	querier
}

// loginTimeout limits the duration of a login.
const loginTimeout = 20 * time.Second

// Open connects and logs in, and retries only with the other password of a rotation. It blocks for up to 20 seconds or until ctx ends. ctx
// does not affect the returned session. Server errors are of type *Failure.
func (l *Loan) Open(ctx context.Context) (*Session, error) {
	return l.OpenWith(ctx, Dialer(l.ProcRoot))
}

// OpenWith is like Open, but connects with dial.
func (l *Loan) OpenWith(ctx context.Context, dial Dial) (*Session, error) {
	s, err := l.logIn(ctx, dial)
	if len(l.Login.other) == 0 || !wrongPassword(err) {
		return s, err
	}

	l.Login.swap()
	s, err = l.logIn(ctx, dial)
	if err == nil && l.onSwap != nil {
		l.onSwap()
	}
	return s, err
}

func (l *Loan) logIn(ctx context.Context, dial Dial) (*Session, error) {
	t := l.Target
	t.awaitSocket = true
	return open(ctx, dial, t, func(conn *limitedConn) (querier, error) {
		loggedIn := false
		conn.onWrite = func(request []byte) {
			if l.OnRequest != nil {
				l.OnRequest()
			}
			if loggedIn {
				t.own.recordCommand(t, request)
			}
		}
		s, err := engines()[l.Target.Engine].login(conn, l.Target, &l.Login)
		if err != nil {
			return nil, err
		}

		loggedIn = true
		return s.(querier), nil
	})
}

// open connects and calls begin to perform the handshake.
func open(ctx context.Context, dial Dial, t Target, begin func(*limitedConn) (querier, error)) (*Session, error) {
	dialling, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	c, err := dial(dialling, t)
	if err != nil {
		return nil, asFailure(err)
	}

	conn := newLimitedConn(c)
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() }) // closing interrupts the login
	var s querier
	if err = conn.SetDeadline(time.Now().Add(loginTimeout)); err == nil {
		s, err = begin(conn)
	}
	if err == nil {
		err = conn.SetDeadline(time.Time{})
	}

	if !stop() && err == nil {
		err = net.ErrClosed
	}
	if err != nil {
		_ = conn.Close() // report the original error
		return nil, asFailure(err)
	}
	return &Session{conn, s}, nil
}

// Ask runs one statement or command and returns the result rows. It blocks until the server
// responds. Errors are of type *Failure.
//
// For SQL, words are the statement and its parameters. For Redis, they are the command and its
// arguments. For MongoDB, the first word is a command for the admin database in extended JSON. The other
// words are paths of reply fields, such as "wiredTiger/cache/bytes read into cache", or "" for the whole
// reply in JSON. A last field "$db" in the command selects another database.
func (s *Session) Ask(words ...string) (reply.Rows, error) {
	s.conn.allow(maxReply)
	rows, err := s.execute(words...)
	if err != nil && s.conn.left.Load() <= 0 { // a driver can hide the cause
		return reply.Rows{}, ErrReplyTooLarge
	}
	if err != nil {
		return reply.Rows{}, asFailure(err)
	}
	return reply.Of(rows...), nil
}

// Within sets one deadline, counted from now, for all subsequent requests.
func (s *Session) Within(limit time.Duration) error {
	if err := s.conn.SetDeadline(time.Now().Add(limit)); err != nil {
		return transportFailure(err)
	}
	return nil
}

// Abort closes the connection immediately, which fails any request in flight. Any goroutine may call it.
func (s *Session) Abort() error { return s.conn.Close() }

// Close ends the session, which releases its locks and other resources on the server.
func (s *Session) Close() error {
	s.conn.logout(s.querier.Close)
	if err := s.conn.Close(); err != nil && !errors.Is(err, net.ErrClosed) { // the driver may have closed it already
		return fmt.Errorf("close the session: %w", err)
	}
	return nil
}

// execute implements querier.
func (s *postgres) execute(words ...string) ([][]string, error) {
	var args [][]byte
	for _, a := range words[1:] {
		args = append(args, []byte(a))
	}

	r := s.send(words[0], args)
	if _, tooLarge := errors.AsType[*pgproto3.ExceededMaxBodyLenErr](r.Err); tooLarge {
		return nil, ErrReplyTooLarge
	}
	if r.Err != nil {
		return nil, postgresFailure(r.Err, !s.pg.IsClosed())
	}

	var out [][]string
	for _, row := range r.Rows {
		var texts []string
		for _, v := range row {
			texts = append(texts, string(v))
		}
		out = append(out, texts)
	}
	return out, nil
}

// execute implements querier.
func (s *mysqlSession) execute(words ...string) ([][]string, error) {
	_, rows, err := s.rows(words[0], words[1:]...)
	return rows, err
}

// execute implements querier. It returns an array reply as one row.
func (s *redis) execute(words ...string) ([][]string, error) {
	v, err := s.r.do(words...)
	if err != nil {
		return nil, err
	}
	if v.list == nil {
		return [][]string{{string(v.text)}}, nil
	}

	row := make([]string, len(v.list))
	for i := range v.list {
		row[i] = string(v.list[i].text)
	}
	return [][]string{row}, nil
}

// loginSucceeded records a successful login with the current secret.
func (w *worker) loginSucceeded() {
	w.prober.refusals.accept(w.target.ID)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.verifiedSecret = w.attempt.password
	w.logins++
}

// loginRejected records that the server rejected the current secret.
func (w *worker) loginRejected(f *Failure) {
	if !w.attempt.pending || f.Locked {
		w.prober.recordRejection(w.target, w.secret, f.Locked)
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.verifiedSecret = ""
	w.logins++
}

// clearVerified makes Lend fail until the probe has logged in again.
func (w *worker) clearVerified() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.verifiedSecret = ""
}
