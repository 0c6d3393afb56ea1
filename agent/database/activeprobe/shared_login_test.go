package activeprobe

import (
	"bytes"
	"context"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestOnlyAcceptedLoginsAreShared(t *testing.T) {
	f := newFake()
	probing(t, f, spec(), func(t *testing.T, p *Prober) {
		require.False(t, p.Asks(2))
		_, err := p.Lend(t.Context(), 2)
		require.ErrorContains(t, err, "set spec.probe in its policy")
		after(0)
		_, err = p.Lend(t.Context(), 1)
		require.ErrorContains(t, err, "has not logged in yet", "the first login is the probe's")

		after(6 * time.Second)
		require.True(t, p.Asks(1))
		loan, err := p.Lend(t.Context(), 1)
		require.NoError(t, err)
		require.Equal(t, "right", string(loan.Login.Password))
		require.Equal(t, "a", loan.Target.ID)
		require.Equal(t, 1, f.logins, "to lend is not to log in")

		f.set(func() {
			f.secret[KeyPassword] = []byte("next")
			f.password = "next"
		})
		_, err = p.Lend(t.Context(), 1)
		require.ErrorContains(t, err, "has not logged in yet with the current secret: try again in 10s",
			"nobody knows whether this one is right")
		after(10 * time.Second)
		loan, err = p.Lend(t.Context(), 1)
		require.NoError(t, err, "the probe has found out")
		require.Equal(t, 2, f.logins)

		loan.Wipe()
		p.Refused(loan, false)
		after(time.Minute)
		_, err = p.Lend(t.Context(), 1)
		require.ErrorContains(t, err, "was rejected")
		require.Equal(t, 2, f.logins, "what the server refused is not tried at once")
		after(confirmAfter)
		_, err = p.Lend(t.Context(), 1)
		require.ErrorContains(t, err, "has not logged in yet", "nor by anybody but the probe")
		after(10 * time.Second)
		_, err = p.Lend(t.Context(), 1)
		require.NoError(t, err)
		require.Equal(t, 3, f.logins)
	})
}

func TestSharedLoginFailuresCountTowardTheLimit(t *testing.T) {
	for _, locked := range []bool{false, true} {
		f := newFake()
		probing(t, f, spec(), func(t *testing.T, p *Prober) {
			after(6 * time.Second)
			one, err := p.Lend(t.Context(), 1)
			require.NoError(t, err)
			two, err := p.Lend(t.Context(), 1)
			require.NoError(t, err)
			p.Refused(one, locked)
			if !locked { // which nobody is to make sure of
				p.Refused(two, false)
			}

			for range 3 {
				_, err = p.Lend(t.Context(), 1)
				require.ErrorContains(t, err, "was rejected")
				after(confirmAfter)
			}
			require.Equal(t, 1, f.logins, "a third one may lock the account")
		})
	}
}

func TestRejectedLoginIsNotShared(t *testing.T) {
	f := newFake()
	probing(t, f, spec(), func(t *testing.T, p *Prober) {
		after(6 * time.Second)
		_, err := p.Lend(t.Context(), 1)
		require.NoError(t, err)
		f.set(func() { f.password = "next" })
		p.Set([]Target{{ID: "a", Engine: state.PostgreSQL, PID: 2, Spec: spec()}})
		after(20 * time.Second)
		require.Equal(t, 2, f.logins)
		require.ErrorContains(t, p.checkVerified(&Loan{Target: Target{ID: "a"}, secret: p.workerOf("a").secret}), "was rejected")
		p.refusals.accept("a") // as if the time for the next attempt had come
		_, err = p.Lend(t.Context(), 2)
		require.ErrorContains(t, err, "has not logged in yet", "the next attempt is the probe's")
	})
}

func TestALoginEndsWithItsContext(t *testing.T) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	for _, e := range []state.Engine{state.PostgreSQL, state.MariaDB, state.Redis} {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(100*time.Millisecond, cancel)
		loan := &Loan{ProcRoot: "/proc", Login: Login{Username: "mooring", Password: []byte("right")}, Target: Target{
			ID: "a", Engine: e, PID: os.Getpid(), Ports: []uint16{uint16(l.Addr().(*net.TCPAddr).Port)}, Spec: spec(),
		}}
		begun := time.Now()
		_, err = loan.Open(ctx) // the kernel connects, and nobody ever answers
		var f *Failure
		require.ErrorAs(t, err, &f)
		require.Less(t, time.Since(begun), loginTimeout/2, e)
	}
}

func TestSharedLoginRoundTrip(t *testing.T) {
	loan := &Loan{
		ProcRoot: "/proc",
		Target:   Target{ID: "a", PID: 7, Spec: spec()},
		Login:    Login{Username: "mooring", Password: []byte("pass\nword\x00"), CA: []byte("pem")},
	}
	var pipe bytes.Buffer
	require.NoError(t, loan.Send(&pipe))
	head, _, _ := strings.Cut(pipe.String(), "\n")
	require.NotContains(t, head, "pass", "no encoder has seen it")
	got, err := Receive(&pipe)
	require.NoError(t, err)
	require.Equal(t, loan, got)
	got.Wipe()
	require.Equal(t, make([]byte, 10), got.Login.Password)

	loan.Login.CA = make([]byte, MaxLoan)
	require.ErrorContains(t, loan.Send(&pipe), "keep only the database's CA in ca.crt")
	_, err = Receive(strings.NewReader(strings.Repeat("x", MaxLoan+1)))
	require.Error(t, err)
	_, err = Receive(strings.NewReader("{"))
	require.ErrorContains(t, err, "does not match this agent version")
}
