package exhaust

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
)

// Logins provides a server's credentials by its PID. *active.Prober implements it.
type Logins interface {
	Lend(ctx context.Context, pid int) (*activeprobe.Loan, error)
	// Refused reports that the server rejected the credentials, and whether it locked the account.
	Refused(l *activeprobe.Loan, locked bool)
}

const (
	// sessionTimeout is how long a load may take to open all its sessions and get a response.
	sessionTimeout = 10 * time.Second
	// credentialsTimeout is the timeout for reading credentials. It is short because starting a fault reads them
	// three times and blocks the node's other faults.
	credentialsTimeout = 700 * time.Millisecond
	// These prefixes of a load's exit reason indicate a rejected login and a locked account.
	refused   = "the login of the active probe was refused: "
	lockedOut = "the account of the active probe is locked: "
)

// needsLogin reports whether a load opens database sessions.
func needsLogin(r change.LoadRule) bool {
	return r.Resource == change.Lock || r.Resource == change.Statements || r.LogIn
}

// credentials returns the credentials for the rule's server. The caller wipes them.
func (h *Handler) credentials(r change.LoadRule) (*activeprobe.Loan, error) {
	if h.Logins == nil {
		return nil, errors.New("this agent has no database logins")
	}
	ctx, cancel := context.WithTimeout(context.Background(), credentialsTimeout)
	defer cancel()
	l, err := h.Logins.Lend(ctx, r.PID)
	if err != nil {
		return nil, err
	}
	l.ProcRoot = h.procRoot
	return l, nil
}

// openSession creates the counters and a pipe that passes the credentials to the load process.
func openSession(loan *activeprobe.Loan) (files []*os.File, err error) {
	defer func() {
		if err != nil {
			for _, f := range files {
				_ = f.Close() // cleanup after an error
			}
			files = nil
		}
	}()
	for range 2 {
		counter, err := openCounter()
		if err != nil {
			return files, err
		}
		files = append(files, counter)
	}

	out, in, err := os.Pipe()
	if err != nil {
		return files, fmt.Errorf("create a pipe for a login: %w", err)
	}

	files = append(files, out)
	// The pipe buffers active.MaxLoan bytes, so the write blocks only if the node is short of pipe
	// memory.
	if err := in.SetWriteDeadline(time.Now().Add(time.Second)); err != nil {
		return files, errors.Join(fmt.Errorf("hand over a login: %w", err), in.Close())
	}
	return files, errors.Join(loan.Send(in), in.Close())
}

// Additional descriptors of a load that logs in.
const (
	failedFD = fileFD + 1 + iota // its size is the number of failed statements
	loginFD
	sessionNamespaceFD // only for connections
)

// receive reads the credentials from their pipe, leaving it empty.
func receive() (*activeprobe.Loan, error) {
	pipe := os.NewFile(loginFD, "login")
	defer pipe.Close()
	return activeprobe.Receive(pipe)
}

// open opens the sessions one by one, and stops at the first failed login.
func open(loan *activeprobe.Loan, sessions int) ([]*activeprobe.Session, error) {
	defer loan.Wipe()
	var all []*activeprobe.Session
	for len(all) < sessions {
		s, err := loan.Open(context.Background())
		if err != nil {
			return nil, loginError(err, len(all))
		}
		all = append(all, s)
	}
	return all, nil
}

// loginError explains a failed login. opened is the number of earlier sessions.
func loginError(err error, opened int) error {
	switch f, ok := errors.AsType[*activeprobe.Failure](err); {
	case ok && f.Locked:
		return fmt.Errorf("%s%w", lockedOut, err)
	case ok && f.Reason == activeprobe.ReasonAuth:
		return fmt.Errorf("%s%w", refused, err)
	case ok && f.Reason == activeprobe.ReasonBusy:
		return fmt.Errorf("the probe's account allows only %d more sessions (%w): "+
			"raise its connection limit, or request fewer sessions", opened, err)
	}
	return fmt.Errorf("log in: %w", err)
}

// AwaitLogin waits up to ten seconds for the server's first response to a load that logs in. It returns
// immediately for other loads. Revert may be called concurrently.
func (h *Handler) AwaitLogin(c change.Change) error {
	if !needsLogin(*c.Load) {
		return nil
	}

	h.mu.Lock()
	p := h.running[encodeRule(*c.Load)]
	h.mu.Unlock()
	if p == nil {
		return errors.New("the load has already finished")
	}

	for deadline := time.Now().Add(sessionTimeout); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
		if n, err := h.Hits(c); err != nil || n > 0 {
			return err
		}
		if p.ended() {
			h.report(p)
			return fmt.Errorf("the load exited immediately: %s", p.why)
		}
	}
	return fmt.Errorf("the server did not accept and answer the load's session within %v", sessionTimeout)
}

// report notifies the active probe, which supplied the credentials, if the database rejected the helper process's
// login. It does so at most once.
func (h *Handler) report(p *runningLoad) {
	p.reportOnce.Do(func() {
		if locked := strings.HasPrefix(p.why, lockedOut); locked || strings.HasPrefix(p.why, refused) {
			h.Logins.Refused(p.loan, locked)
		}
	})
}

// count sets the size of a counter.
func count(fd int, n int64) error {
	if err := unix.Ftruncate(fd, n); err != nil {
		return fmt.Errorf("count statements: %w", err)
	}
	return nil
}
