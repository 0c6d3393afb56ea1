//go:build scenario

package scenarios

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// shortSessions connects for every few transfers, like a pool whose connections have a short life.
func shortSessions(k *ledger) func() {
	const (
		clients   = 6
		transfers = 20
		pause     = 400 * time.Millisecond
	)
	session := func() {
		s := k.connect("teller")
		defer s.close()
		for i := 0; i < transfers && s.err == nil; i++ {
			k.timed(transfer(200, 0), s)
			time.Sleep(pause)
		}
		if s.err != nil {
			k.change(func() { k.failed++ })
			time.Sleep(2 * pause)
		}
	}
	return func() {
		for range clients {
			go func() {
				for k.ctx.Err() == nil {
					session()
				}
			}()
		}
	}
}

// listsConnections returns a proof that sessions and top show a row of ended connections.
func listsConnections(row string) func(*ledger) bool {
	return func(k *ledger) bool {
		for _, command := range []string{"sessions", "top --once --interval 2s"} {
			out := k.bed.Kubectl(strings.Fields("mooring " + command + " " + k.Name)...)
			k.bed.T.Log(out)
			require.Regexp(k.bed.T, row+` +\d+\.\d+\.\d+\.\d+`, out)
		}
		return true
	}
}

const probePort = "while sleep 0.3; do : </dev/tcp/$DB_HOST/$DB_PORT; done"

// These clients fail, or seem to, outside of any statement.
var connectionIncidents = map[string]incident{
	// cloudnative-pg/cloudnative-pg#10433: the server loads a certificate from a CA that the clients do not trust yet.
	"certificate-replaced": {
		tls: true, args: "-c ssl_cert_file=/tmp/key", load: shortSessions,
		cause: []string{titled("TLS handshakes fail: clients reject")}, misleads: endsSession + "|" + raisesCPU,
		trigger: func(k *ledger) {
			replace := k.Exec("openssl req -x509 -nodes -newkey rsa:2048 -subj /CN=other -keyout /tmp/new.key -out /tmp/new.crt" +
				" && cat /tmp/new.crt >>/tmp/new.key && install -o postgres -m 600 /tmp/new.key /tmp/key")
			require.NoError(k.bed.T, replace.Wait(k.ctx), replace.Tail())
			k.must("dba", "select pg_reload_conf()")
		},
		happened: func(before, during experience) bool { return during.failed > 100 && during.rate < before.rate/4 },
		proof:    listsConnections("TLS failed +handshake +client +-"),
	},
	// rstudio/pool#86: wait_timeout is shorter than the time for which the pool keeps idle connections.
	"idle-connections-closed": {
		engine: "mysql", tls: true, noLogin: true,
		cause: []string{titled("closes idle connections with 4031")}, misleads: "pooler|" + raisesCPU,
		setup: func(k *ledger) { k.change(func() { k.rate = 8 }) },
		trigger: func(k *ledger) {
			k.must("dba", "set global wait_timeout = 1")
			k.setWork(func(s *ledgerSession) {
				s.run("set session wait_timeout = default")
				transfer(200, 0)(s)
			})
		},
		happened: func(_, during experience) bool { return during.failed > 40 },
		proof:    listsConnections("closed while idle +statements +server +4031"),
	},
	// A load balancer starts its health checks, while a pool keeps retiring its connections.
	"healthy-checks-and-retirement": {
		tls: true, noLogin: true, load: shortSessions, happened: served,
		trigger: func(k *ledger) { k.spawn("balancer", probePort) },
		proof:   listsConnections("unused +accepted +client +-"),
	},
	// The application has nothing to do, and only the health checks continue.
	"healthy-pause-with-checks": {
		engine: "mariadb", noLogin: true,
		setup:   func(k *ledger) { k.spawn("balancer", probePort) },
		trigger: func(k *ledger) { k.setWork(func(*ledgerSession) {}) },
	},
}

func TestFailingConnectionsAreHarm(t *testing.T) {
	node := incidentNode
	node.Alone = false
	node.Calm = true
	playIncidents(t, node, connectionIncidents, len(connectionIncidents), requireCorrect(t))
}
