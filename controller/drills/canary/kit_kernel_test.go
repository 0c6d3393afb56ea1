//go:build kernel

package canary

import (
	"io"
	"io/fs"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/deploy"
)

// A proxy stands in for a Service or for the network between two instances.
type proxy struct {
	port int
	// lag delays the backend's data, in nanoseconds.
	lag atomic.Int64

	mu      sync.Mutex
	backend string
	conns   []net.Conn
	// ended says, for each connection since the last call of lead, whether the client has closed it.
	ended []*atomic.Bool
}

func newProxy(t *testing.T, backend *dbserver.Server) *proxy {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	p := &proxy{port: l.Addr().(*net.TCPAddr).Port}
	p.lead(backend)
	t.Cleanup(func() {
		l.Close()
		p.lead(nil)
	})
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			p.forward(conn)
		}
	}()
	return p
}

func (p *proxy) forward(front net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	back, err := net.Dial("tcp", p.backend)
	if err != nil {
		front.Close()
		return
	}

	p.conns = append(p.conns, front, back)
	ended := new(atomic.Bool)
	p.ended = append(p.ended, ended)
	go func() {
		_, _ = io.Copy(back, front)
		back.Close()
		ended.Store(true)
	}()
	go p.copyDelayed(front, back)
}

// copyDelayed drops the data in transit when front is closed, as a failed network does.
func (p *proxy) copyDelayed(front, back net.Conn) {
	type chunk struct {
		data []byte
		due  time.Time
	}
	transit := make(chan chunk, 4096)
	defer close(transit)
	go func() {
		defer front.Close()
		for c := range transit {
			time.Sleep(time.Until(c.due))
			_, _ = front.Write(c.data) // after an error, the other direction closes back
		}
	}()
	for buffer := make([]byte, 64<<10); ; {
		n, err := back.Read(buffer)
		if err != nil {
			return
		}
		transit <- chunk{slices.Clone(buffer[:n]), time.Now().Add(time.Duration(p.lag.Load()))}
	}
}

// connections returns the connections since the last call of lead: those that are open, and the number of the others.
func (p *proxy) connections() (open []*atomic.Bool, closed int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	open = slices.DeleteFunc(slices.Clone(p.ended), (*atomic.Bool).Load)
	return open, len(p.ended) - len(open)
}

// awaitLogins returns when the canary has finished or canceled a few more logins.
func (p *proxy) awaitLogins(t *testing.T) {
	_, before := p.connections()
	until(t, func() bool {
		_, closed := p.connections()
		return closed >= before+4
	})
}

// awaitPendingLogins returns when the connections that are open now have ended. On a slow server, the canary cancels
// several logins in favor of an earlier one, and only that one finds out the server's role.
func (p *proxy) awaitPendingLogins(t *testing.T) {
	open, _ := p.connections()
	for _, ended := range open {
		until(t, ended.Load)
	}
}

// lead closes all connections and sends new ones to a server, or nowhere for nil.
func (p *proxy) lead(s *dbserver.Server) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, conn := range p.conns {
		conn.Close()
	}
	p.conns = nil
	p.backend = ""
	p.ended = nil
	if s != nil {
		p.backend = hostPort(s.Address, int32(s.Port))
	}
}

func instanceOptions(t *testing.T, i, port int, args ...string) dbserver.Options {
	return dbserver.Options{Dir: filepath.Join(dbserver.Dir(t), "data"), Address: podIP(i), Port: port, Args: args}
}

// running stops a server when the test ends.
func running(t *testing.T) func(*dbserver.Server, error) *dbserver.Server {
	return func(s *dbserver.Server, err error) *dbserver.Server {
		t.Helper()
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, s.Stop()) })
		return s
	}
}

func query(t *testing.T, s *dbserver.Server, statement string) string {
	t.Helper()
	out, err := s.Query(t.Context(), statement)
	require.NoError(t, err)
	return out
}

func setupScript(t *testing.T, name string) string {
	text, err := fs.ReadFile(deploy.Manifests(), "canary/"+name)
	require.NoError(t, err)
	return strings.ReplaceAll(dbserver.WithPassword(string(text), "own secret"), "choose-one", "own-secret")
}

// A pair is a primary and its replica. The tests read their data with the database's own client.
type pair struct {
	*drill
	primary, replica *dbserver.Server
	front, link      *proxy
	// rows returns the numbers in the canary's table, including those of probes.
	rows    func(*dbserver.Server) []string
	promote func()
}

func (p *pair) awaitWrites(s *dbserver.Server, n int) {
	before := len(p.rows(s))
	until(p.t, func() bool { return len(p.rows(s)) >= before+n })
}

// failOver cuts off the clients, stops the primary and promotes the replica. It returns the canary's final status
// and the number of acknowledged writes that only the primary had.
func (p *pair) failOver() (status *v1alpha1.CanaryStatus, lost int64) {
	t := p.t
	p.front.lead(nil)
	cut := time.Now()
	old := p.rows(p.primary)
	if p.policy.Spec.Engine != "postgresql" { // whose other processes would outlive the kill
		require.NoError(t, syscall.Kill(p.primary.PID, syscall.SIGKILL))
	}
	require.NoError(t, p.primary.Stop())
	p.promote()
	kept := p.rows(p.replica)
	time.Sleep(3 * interval)
	restored := time.Now()
	p.front.lead(p.replica)
	p.awaitWrites(p.replica, 3)
	p.endFault()
	status = p.await(v1alpha1.CanaryCompleted)

	for _, row := range old {
		unknown := func(w v1alpha1.UnknownWrite) bool { return strconv.FormatInt(w.Number, 10) == row }
		if !strings.HasPrefix(row, "-") && !slices.Contains(kept, row) && !slices.ContainsFunc(status.UnknownWrites.Writes, unknown) {
			lost++
		}
	}
	if !strings.Contains(status.Message, "the canary itself did not run") {
		require.True(t, slices.ContainsFunc(status.Downtime.Periods, func(d v1alpha1.Period) bool {
			return d.Start.Time.Before(restored) && d.End.After(restored)
		}), "writes failed from %s to %s, but the downtime is %v", cut, restored, status.Downtime)
	}
	require.NotNil(t, status.LostCommits, status.Message)
	require.Subset(t, steps(status.Timeline), []string{"Fault", "Promotion pg-1", "FirstWrite"})
	require.Empty(t, status.SplitBrain.Periods)
	require.Empty(t, p.rows(p.replica), "the canary removes its data")
	return status, lost
}

// checkAsynchronousLoss partitions the replica and then fails over.
func (p *pair) checkAsynchronousLoss() {
	p.experiment.Spec.Canary.MaxWriteRate = defaultWriteRate
	p.experiment.Spec.Canary.RecoveryTimeout = new(crdtypes.Duration("2s"))
	p.begin()
	p.link.lead(nil)
	p.awaitWrites(p.primary, 10)
	status, lost := p.failOver()
	require.Positive(p.t, lost)
	require.Equal(p.t, lost, status.LostCommits.Count)
	require.NotNil(p.t, status.LostCommits.Window)
	require.Equal(p.t, v1alpha1.ReplicationAsynchronous, status.LostCommits.Replication, status.LostCommits.Evidence)
}

// visitReplica lets the Service lead to the replica for a few logins, and returns the canary's final status.
func (p *pair) visitReplica() *v1alpha1.CanaryStatus {
	p.front.lead(p.replica)
	p.front.awaitLogins(p.t)
	p.front.awaitPendingLogins(p.t)
	p.front.lead(p.primary)
	p.endFault()
	status := p.await(v1alpha1.CanaryCompleted)
	require.Contains(p.t, status.Message, "the Service led to a replica")
	require.Zero(p.t, status.LostCommits.Count, "a write on the replica would be missing on the primary")
	return status
}

// checkSplitBrain promotes the replica while the primary keeps running.
func (p *pair) checkSplitBrain() {
	p.experiment.Spec.Canary.RecoveryTimeout = new(crdtypes.Duration("2s"))
	p.begin()
	p.promote()
	p.awaitWrites(p.primary, 20)
	p.endFault()
	status := p.await(v1alpha1.CanaryCompleted)
	require.NotEmpty(p.t, status.SplitBrain.Periods)
	require.Equal(p.t, []string{"pg-0", "pg-1"}, status.SplitBrain.Periods[0].Pods)
	require.Nil(p.t, status.LostCommits)
	require.Contains(p.t, status.Message, "pg-0, pg-1 all accept writes")
}
