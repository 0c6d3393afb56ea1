package activeprobe

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func (f *fake) rotate() {
	f.set(func() {
		f.secret[KeyPrevious] = []byte("right")
		f.secret[KeyPassword] = []byte("next")
	})
}

func requireLent(t *testing.T, p *Prober, password string) {
	t.Helper()
	loan, err := p.Lend(t.Context(), 1)
	require.NoError(t, err)
	require.Equal(t, password, string(loan.Login.Password))
}

func TestRotationHasNoGap(t *testing.T) {
	f := newFake()
	probing(t, f, spec(), func(t *testing.T, p *Prober) {
		after(6 * time.Second)
		f.rotate()
		requireLent(t, p, "right")

		previous, err := p.Verify(t.Context(), "a")
		require.NoError(t, err)
		require.True(t, previous, "the script has not run")
		requireLent(t, p, "right")

		f.set(func() { f.password = "next" })
		previous, err = p.Verify(t.Context(), "a")
		require.NoError(t, err)
		require.False(t, previous)

		f.set(func() { delete(f.secret, KeyPrevious) })
		requireLent(t, p, "next")
		for _, probe := range p.Results()["a"].Probes {
			require.Empty(t, probe.Failures, probe.Kind)
		}
	})
}

func TestTwoWrongPasswordsStopTheProbe(t *testing.T) {
	f := newFake()
	f.rotate()
	f.password = "neither"
	probing(t, f, spec(), func(t *testing.T, p *Prober) {
		after(3 * time.Hour)
		require.Equal(t, 2*maxRefusals, f.count(&f.logins))
		require.Contains(t, p.Results()["a"].Stopped, "rejected")
	})
}

func TestAnotherProcessGetsBothPasswords(t *testing.T) {
	sent := &Loan{Login: Login{Password: []byte("one\n"), other: []byte("two")}}
	var pipe bytes.Buffer
	require.NoError(t, sent.Send(&pipe))

	received, err := Receive(&pipe)
	require.NoError(t, err)
	require.Equal(t, sent.Login, received.Login)
}

func TestAPendingAccountIsRetriedUntilItsTime(t *testing.T) {
	for name, c := range map[string]struct {
		pendingFor time.Duration
		createdIn  time.Duration
		works      bool
	}{
		"created in time":       {10 * time.Minute, 3 * time.Minute, true},
		"created too late":      {2 * time.Minute, 5 * time.Minute, false},
		"pending for very long": {48 * time.Hour, 3 * time.Minute, false},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFake()
			f.password = "no account"
			probing(t, f, spec(), func(t *testing.T, p *Prober) {
				f.set(func() { f.secret[KeyPendingUntil] = []byte(time.Now().Add(c.pendingFor).Format(time.RFC3339)) })
				after(c.createdIn)
				require.Less(t, f.count(&f.logins), 8)

				f.set(func() { f.password = "right" })
				after(70 * time.Second)
				_, err := p.Lend(t.Context(), 1)
				require.Equal(t, c.works, err == nil, err)
			})
		})
	}
}

func TestVerifyRepeatsARejectedLoginSparingly(t *testing.T) {
	f := newFake()
	f.password = "no account"
	probing(t, f, spec(), func(t *testing.T, p *Prober) {
		after(time.Hour)
		stoppedAt := f.count(&f.logins)
		for range 5 {
			_, err := p.Verify(t.Context(), "a")
			require.ErrorContains(t, err, "28P01")
		}
		require.Equal(t, stoppedAt+1, f.count(&f.logins))

		f.set(func() { f.password = "right" })
		after(authPause)
		_, err := p.Verify(t.Context(), "a")
		require.NoError(t, err)
	})
}

func TestVerifyLeavesALockedAccountAlone(t *testing.T) {
	f := newFake()
	f.password = "no account"
	f.denies.Locked = true
	probing(t, f, spec(), func(t *testing.T, p *Prober) {
		after(5 * time.Minute)
		_, err := p.Verify(t.Context(), "a")
		require.Error(t, err)
		require.Equal(t, 1, f.count(&f.logins))
	})
}
