package activeprobe

import (
	"context"
	"net"
	"os"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// lender lends a login to a server that is the test itself.
type lender struct {
	port    uint16
	refused bool
}

func (l *lender) Lend(_ context.Context, pid int) (*Loan, error) {
	return &Loan{
		Target: Target{Engine: state.PostgreSQL, PID: pid, Ports: []uint16{l.port}, TCP: true, Spec: state.ProbeSpec{Database: "own"}},
		Login:  Login{Username: "mooring", Password: []byte("secret")},
	}, nil
}

func (l *lender) Refused(*Loan, bool) { l.refused = true }

// rejecting starts a PostgreSQL server that answers one login with an error.
func rejecting(t *testing.T, code string) (port uint16) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		c, err := l.Accept()
		if err != nil {
			return
		}
		defer c.Close()
		server := pgproto3.NewBackend(c, c)
		_, _ = server.ReceiveStartupMessage()
		server.Send(&pgproto3.ErrorResponse{Severity: "FATAL", Code: code})
		_ = server.Flush()
	}()
	return uint16(l.Addr().(*net.TCPAddr).Port)
}

func TestOnlyARejectionOfItsOwnLoginStopsTheProbe(t *testing.T) {
	const (
		byRule     = "28000"
		byPassword = "28P01"
	)
	for name, c := range map[string]struct {
		database, code string
		refused        bool
	}{
		"a rule for another database":     {"other", byRule, false},
		"a rule for the probe's database": {"", byRule, true},
		"a wrong password":                {"other", byPassword, true},
	} {
		logins := &lender{port: rejecting(t, c.code)}
		_, _, err := LoginDialer{Logins: logins, ProcRoot: "/proc"}.Open(t.Context(), &state.Instance{MainPID: os.Getpid()}, c.database)
		require.ErrorContains(t, err, c.code, name)
		require.Equal(t, c.refused, logins.refused, name)
	}
}
