package active

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// MaxLoan is the most that Send writes, in bytes: what a pipe takes with nobody at its
// other end.
const MaxLoan = 60 << 10

// Loan is a server with the login that its probe has: for a session that is not the
// probe's own, in a process of its own. Whoever has one calls Wipe in the end.
type Loan struct {
	// ProcRoot is where the host's proc file system is.
	ProcRoot string
	Target   Target
	Login    Login
	// secret is the fingerprint of what the login was read from. Send leaves it out.
	secret string
}

// Wipe overwrites the password.
func (l *Loan) Wipe() { l.Login.wipe() }

// Asks says whether the server that is process pid is one to be probed.
func (p *Prober) Asks(pid int) bool {
	_, ok := p.served(pid)
	return ok
}

// served returns the target whose server is process pid.
func (p *Prober) served(pid int) (Target, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t := range p.targets {
		if t.PID == pid && p.able(t) {
			return t, true
		}
	}
	return Target{}, false
}

// Lend returns the login of the server that is process pid, if its probe was let in
// with it: nobody else is to be the one who tries a password. Where that was refused the error
// is a *Failure. It reads the secret and blocks for at most two seconds.
func (p *Prober) Lend(ctx context.Context, pid int) (*Loan, error) {
	t, ok := p.served(pid)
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
	l := &Loan{Target: t, Login: *login, secret: p.refusals.fingerprint(login)}
	if err := p.tried(t.ID, l.secret); err != nil {
		login.wipe()
		return nil, err
	}
	return l, nil
}

// tried says whether a secret is the one that let an instance's probe in last. Where it
// is not, the probe is to log in with it at its next turn.
func (p *Prober) tried(id, secret string) error {
	if wait, stopped := p.refusals.judge(id, secret); stopped || wait > 0 {
		return &Failure{Reason: ReasonAuth, Detail: fmt.Sprintf("the login of instance %q was rejected, and only the active probe retries it: correct the secret or the account", id)}
	}
	w := p.workerOf(id)
	if w == nil {
		return fmt.Errorf("the active probe of instance %q has not started: try again in a few seconds", id)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.proven != secret {
		w.anew = true
		return fmt.Errorf("the active probe of instance %q has not logged in yet with the current secret: try again in %v, or see `mooringctl instances --long`", id, 2*w.wanted.Spec.Read)
	}
	return nil
}

// Refused remembers that a login was refused to whom it was lent, and whether the server
// has locked the account. The loan may be wiped by then.
func (p *Prober) Refused(l *Loan, locked bool) {
	if w := p.workerOf(l.Target.ID); w != nil {
		w.doubt()
	}
	p.refused(l.Target, l.secret, locked)
}

// refused remembers a refusal. Servers that are all alike count those of all together: if each
// were asked a second time, they would lock the account.
func (p *Prober) refused(t Target, secret string, locked bool) {
	p.refusals.refuse(t.ID, secret, p.engines[t.Engine].alike, locked)
}

// workerOf returns what probes an instance, nil where nothing does.
func (p *Prober) workerOf(id string) *worker {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.workers[id]
}

// Send writes the loan for Receive. The password follows in plain behind the rest, so
// that no encoder keeps a copy of it.
func (l *Loan) Send(w io.Writer) error {
	head, err := json.Marshal(l)
	if err != nil {
		return fmt.Errorf("encode a login: %w", err)
	}
	if n := len(head) + 1 + len(l.Login.Password); n > MaxLoan {
		return fmt.Errorf("the login has %d bytes, but the limit is %d: keep only the database's CA in ca.crt", n, MaxLoan)
	}
	for _, part := range [][]byte{head, {'\n'}, l.Login.Password} {
		if _, err := w.Write(part); err != nil {
			return fmt.Errorf("send the login: %w", err)
		}
	}
	return nil
}

// Receive reads to the end what Send wrote.
func Receive(r io.Reader) (*Loan, error) {
	all := make([]byte, MaxLoan)
	defer clear(all)
	n, err := io.ReadFull(r, all)
	if !errors.Is(err, io.ErrUnexpectedEOF) {
		return nil, fmt.Errorf("receive a login of %d bytes: %w", n, err)
	}
	head, password, _ := bytes.Cut(all[:n], []byte{'\n'})
	l := &Loan{}
	if err := json.Unmarshal(head, l); err != nil {
		return nil, errors.New("receive the login: the format does not match this agent version")
	}
	l.Login.Password = bytes.Clone(password)
	return l, nil
}

// asker is a session that can be asked anything.
type asker interface {
	// Close says goodbye to the server.
	Close()
	// ask returns the rows of the answer as texts. NULL is the empty text.
	ask(words ...string) ([][]string, error)
}

var _, _, _, _, _, _ asker = (*postgres)(nil), (*mysqlSession)(nil), (*redis)(nil), (*mongodb)(nil), oceanBase{}, tidb{}

// Session is a login on a connection of its own. One goroutine may use it.
type Session struct {
	conn *guarded
	asker
}

// letIn is how long a server may take to let somebody in.
const letIn = 20 * time.Second

// Open connects and logs in. It tries once, and blocks for as long as the server takes
// to let us in, up to 20 seconds or until ctx ends, which the session outlives. Errors of
// the server are a *Failure.
func (l *Loan) Open(ctx context.Context) (*Session, error) {
	t := l.Target
	t.awaitSocket = true
	return open(ctx, Dialer(l.ProcRoot), t, func(conn *guarded) (asker, error) {
		s, err := engines()[l.Target.Engine].login(conn, l.Target, &l.Login)
		if err != nil {
			return nil, err
		}
		return s.(asker), nil
	})
}

// open connects, and has begin say the first words.
func open(ctx context.Context, dial Dial, t Target, begin func(*guarded) (asker, error)) (*Session, error) {
	dialling, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	c, err := dial(dialling, t)
	if err != nil {
		return nil, asFailure(err)
	}
	conn := guard(c)
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() }) // which ends the login, whatever it waits for
	var s asker
	if err = conn.SetDeadline(time.Now().Add(letIn)); err == nil {
		s, err = begin(conn)
	}
	if err == nil {
		err = conn.SetDeadline(time.Time{})
	}
	if !stop() && err == nil {
		err = net.ErrClosed
	}
	if err != nil {
		_ = conn.Close() // the first error is the one to tell
		return nil, asFailure(err)
	}
	return &Session{conn, s}, nil
}

// Ask has the server carry out one statement, or one command of Redis in words, and
// returns the rows of its answer as texts. Further words of SQL stand for its parameters.
// A command of MongoDB is extended JSON, for the database admin, and further words are
// the paths of what is wanted from its answer, such as "wiredTiger/cache/bytes read into cache".
// It blocks until the server has answered; errors are a *Failure.
func (s *Session) Ask(words ...string) ([][]string, error) {
	s.conn.allow(maxReply)
	rows, err := s.ask(words...)
	if err != nil {
		return nil, asFailure(err)
	}
	return rows, nil
}

// Within gives the server so long to answer all that it is asked from now on.
func (s *Session) Within(limit time.Duration) error {
	if err := s.conn.SetDeadline(time.Now().Add(limit)); err != nil {
		return transportFailure(err)
	}
	return nil
}

// Abort ends the connection at once, from any goroutine: a question under way fails.
func (s *Session) Abort() error { return s.conn.Close() }

// Close ends the session, and with it whatever it holds in the server.
func (s *Session) Close() error {
	s.conn.goodbye(s.asker.Close)
	if err := s.conn.Close(); err != nil && !errors.Is(err, net.ErrClosed) { // a driver closes what it was given
		return fmt.Errorf("close the session: %w", err)
	}
	return nil
}

// ask implements asker.
func (s *postgres) ask(words ...string) ([][]string, error) {
	var args [][]byte
	for _, a := range words[1:] {
		args = append(args, []byte(a))
	}
	r := s.pg.ExecParams(context.Background(), words[0], args, nil, nil, nil).Read()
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

// ask implements asker.
func (s *mysqlSession) ask(words ...string) ([][]string, error) {
	_, rows, err := s.rows(words[0], words[1:]...)
	return rows, err
}

// ask implements asker. A list is one row.
func (s *redis) ask(words ...string) ([][]string, error) {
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

// settled notes that the secret read last has let the probe in.
func (w *worker) settled() {
	w.prober.refusals.accept(w.target.ID)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.proven = w.secret
}

// refuse remembers that the server refused the secret read last.
func (w *worker) refuse(f *Failure) {
	w.doubt()
	w.prober.refused(w.target, w.secret, f.Locked)
}

// doubt has nobody log in before the probe itself was let in again.
func (w *worker) doubt() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.proven = ""
}
