package exhaust

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/database/reply"
)

const (
	// fullPause is the interval between logins while the server is full. It logs each refusal.
	fullPause = 500 * time.Millisecond
	// connectFirst limits how long the logins wait for the connections.
	connectFirst = 2 * time.Second
	// serverFull is ER_CON_COUNT_ERROR. Other errors with active.ReasonBusy are limits of the account.
	serverFull = "error 1040"
	// serverDescriptors is how many descriptors must remain for the server's clients and files.
	serverDescriptors = 256
)

// idleSessions is the part of a connection load that logs in, for a server whose limit counts only sessions.
type idleSessions struct {
	logIn func() (reply.Querier, error)
	// open keeps the garbage collector from closing the connections.
	open             []reply.Querier
	started, refused time.Time
}

// newIdleSessions connects in the network namespace of the thread that calls add. It keeps the password, to take the
// place of clients that disconnect.
func newIdleSessions(r change.LoadRule) (*idleSessions, error) {
	loan, err := receive()
	if err != nil {
		return nil, err
	}
	dial := func(ctx context.Context, _ activeprobe.Target) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", r.Address.String())
	}
	logIn := func() (reply.Querier, error) { return loan.OpenWith(context.Background(), dial) }
	return &idleSessions{logIn: logIn, started: time.Now()}, nil
}

// add opens one more session, and reports whether the server has admitted it.
func (s *idleSessions) add() (bool, error) {
	if time.Since(s.refused) < fullPause {
		return false, nil
	}

	session, err := s.logIn()
	if f, ok := errors.AsType[*activeprobe.Failure](err); ok && f.Detail == serverFull {
		s.refused = time.Now()
		return false, nil
	}
	if err != nil {
		return false, loginError(err, len(s.open))
	}
	if len(s.open) == 0 {
		if err := checkConnectionLimit(session); err != nil {
			return false, err
		}
	}

	if _, err := session.Ask("/* mooring */ SET SESSION wait_timeout=0"); err != nil {
		return false, fmt.Errorf("prepare the session: %w", err)
	}

	s.open = append(s.open, session)
	return true, nil
}

func checkConnectionLimit(s reply.Querier) error {
	unlimited, err := s.Ask("/* mooring */ SELECT 1 FROM DUAL WHERE @@max_connections = 0")
	if err != nil {
		return fmt.Errorf("read max_connections: %w", err)
	}
	if unlimited.Len() > 0 {
		return errors.New("max_connections is 0, so TiDB would refuse no client: set a limit, or use net-refuse")
	}
	return nil
}

// prepareSessions checks the login, and that the server has enough descriptors. TiDB exits when it runs out of them.
func (h *Handler) prepareSessions(r change.LoadRule) error {
	loan, err := h.credentials(r)
	if err != nil {
		return fmt.Errorf("connections to TiDB must log in: %w", err)
	}

	loan.Wipe()
	// prlimit would need CAP_SYS_RESOURCE.
	limits, err := os.ReadFile(fmt.Sprintf("%s/%d/limits", h.procRoot, r.PID))
	var limit int64
	if err == nil {
		_, rest, _ := strings.Cut(string(limits), "Max open files")
		_, err = fmt.Sscan(rest, &limit)
	}
	if err != nil {
		return fmt.Errorf("read the server's limit on open files: %w", err)
	}

	used, err := os.ReadDir(fmt.Sprintf("%s/%d/fd", h.procRoot, r.PID))
	if err != nil {
		return fmt.Errorf("count the server's open files: %w", err)
	}
	if spare := limit - int64(len(used)) - serverDescriptors; r.Count > spare {
		return fmt.Errorf("the server could reach its limit of %d open files, at which TiDB exits: "+
			"request at most %d connections", limit, max(0, spare))
	}
	return nil
}
