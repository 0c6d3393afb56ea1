package activeprobe

import (
	"net"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestPeerLoginUsesTheServersUserID(t *testing.T) {
	const passwd = "root:x:0:0:root:/root:/bin/bash\nmysql:x:999:999::/nonexistent:/bin/false\nbroken:x:many:0::/:\nmooring:x:998:998::/:/usr/sbin/nologin\n"
	for name, id := range map[string]int{"mooring": 998, "mysql": 999, "root": 0, "nobody-here": 0, "broken": 0, "": 0} {
		require.Equal(t, id, userID(passwd, name), name)
	}

	for _, c := range []struct {
		uidMap   string
		in, here int
	}{
		{"         0          0 4294967295\n", 998, 998},
		{"         0     524288      65536\n", 998, 525286},
		{"         0     524288      65536\n", 0, 524288},
		{"0 1000 1\n1 100000 65536\n", 1, 100000},
	} {
		here, err := hostUID(c.uidMap, c.in)
		require.NoError(t, err)
		require.Equal(t, c.here, here)
	}

	for _, uidMap := range []string{"", "0 524288 100\n", "x y z\n"} {
		_, err := hostUID(uidMap, 998)
		require.ErrorContains(t, err, "not mapped in the server's user namespace")
	}
}

// socketSpec is spec without a secret.
func socketSpec() state.ProbeSpec {
	s := spec()
	s.Secret = ""
	s.SocketUser = "mooring"
	return s
}

func TestPasswordlessLoginsAreRateLimited(t *testing.T) {
	f := newFake()
	f.secret = nil
	f.password = "wanted all the same"
	probing(t, f, socketSpec(), func(t *testing.T, p *Prober) {
		after(time.Hour)
		require.Equal(t, 2, f.logins)
		require.Empty(t, f.passwords[0])
		require.Contains(t, p.Results()["a"].Stopped, "until the probe's settings change")
		f.set(func() { f.password = "" })
		after(time.Hour)
		require.Equal(t, 2, f.logins)
		other := socketSpec()
		other.Read++
		p.Set([]Target{{ID: "a", Engine: state.PostgreSQL, PID: 1, Spec: other}})
		after(time.Minute)
		require.Equal(t, 3, f.logins)
		require.True(t, *p.Results()["a"].Up)
		loan, err := p.Lend(t.Context(), 1)
		require.NoError(t, err)
		require.Equal(t, "mooring", loan.Login.Username)
	})
}

func TestLivenessWithoutAUnixSocket(t *testing.T) {
	self := Target{Engine: state.PostgreSQL, PID: os.Getpid(), Spec: socketSpec()}
	reason := func() string {
		_, err := Dialer("/proc")(t.Context(), self)
		require.Error(t, err)
		return asFailure(err).Reason
	}
	require.Equal(t, ReasonGone, reason(), "as one that recovers from a crash")
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	self.Ports = []uint16{uint16(l.Addr().(*net.TCPAddr).Port)}
	require.Equal(t, ReasonSecret, reason())
}

func TestMissingSetuidPermissionLeavesLivenessUnknown(t *testing.T) {
	f := newFake()
	f.refused = &Failure{Reason: ReasonSecret, Detail: "cannot log in over the unix socket: the agent needs the capability SETUID"}
	probing(t, f, socketSpec(), func(t *testing.T, p *Prober) {
		after(time.Minute)
		require.Nil(t, p.Results()["a"].Up)
		require.Contains(t, of(p, state.ProbeRead).Err, "SETUID")
		require.Zero(t, f.logins)
	})
}
