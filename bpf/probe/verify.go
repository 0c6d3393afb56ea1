package probe

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

// verifyID cannot be the ID of a server: those are printable.
const verifyID = "\x00verify"

// verifyTimeout bounds a Verify whose context has no deadline.
const verifyTimeout = 5 * time.Second

// Verify checks that the probe works. It watches the calling process, sends one PostgreSQL query over loopback,
// and requires the hash of its text and one count with a plausible duration. Watched servers keep their counters.
//
// It fails in a container that does not share the node's PID namespace, because PIDs there differ from the
// kernel's, and on a kernel that cannot read user memory.
func (s *Statements) Verify(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, verifyTimeout)
	defer cancel()
	defer func() {
		if err != nil {
			err = fmt.Errorf("verify statement timer (%s): %w", s.mode, err)
		}
	}()
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp4", "127.0.0.1:0")
	if err != nil {
		return fmt.Errorf("listen on loopback: %w", err)
	}
	defer func() { err = errors.Join(err, listener.Close()) }()

	servers := s.watched()
	port := uint16(listener.Addr().(*net.TCPAddr).Port)
	self := Watched{ID: verifyID, Protocol: ProtocolPostgres, PIDs: []int{os.Getpid()}, Ports: []uint16{port}}
	defer func() { err = errors.Join(err, s.Set(servers)) }()
	if err := s.Set(append(servers, self)); err != nil {
		return err
	}
	var textErr error
	took, err := converse(ctx, listener, func() { textErr = s.checkText() })
	if err != nil {
		return fmt.Errorf("converse over loopback: %w", err)
	}
	if err := s.checkVerified(took); err != nil {
		return err
	}
	return textErr
}

// checkText requires that a connection of the test server has the hash of the query.
func (s *Statements) checkText() error {
	s.mu.RLock()
	slot := s.servers[verifyID].slot
	s.mu.RUnlock()
	text := []byte(verifyText)
	found := false
	want := textHash(ProtocolPostgres, 0, text, uint32(len(text)), shaped)
	err := kernel.Each(s.coll.Maps["connections"], func(_ uint64, c *queryCoreConnection) {
		found = found || c.Slot == slot && c.Text == want
	})
	if err == nil && !found {
		return errors.New("the probe counted a test query, but misread its text")
	}
	return err
}

// checkVerified compares what was counted with one select that took at most took.
func (s *Statements) checkVerified(took time.Duration) error {
	ops, readErr := s.Read(verifyID)
	lost, err := s.LostOf(verifyID)
	if err := errors.Join(readErr, err); err != nil {
		return err
	}
	if lost["unreadable"] > 0 {
		return kernel.ErrNoUserReads
	}
	if len(ops) == 0 {
		return errors.New("the probe missed a test query; " +
			"the agent must share the node's PID namespace (hostPID)")
	}

	op := ops[0]
	if len(ops) != 1 || op.Name != "select" || op.Error || op.Count != 1 {
		return fmt.Errorf("one query was counted as %+v", ops)
	}
	if counted := time.Duration(op.SumNanoseconds); counted <= 0 || counted > took {
		return fmt.Errorf("a query that took at most %v was timed as %v", took, counted)
	}
	return nil
}

// The query and its answer as PostgreSQL would send it: CommandComplete and
// ReadyForQuery.
const (
	verifyText  = "SELECT 1\x00"
	verifyQuery = "Q\x00\x00\x00\x0d" + verifyText
	verifyReply = "C\x00\x00\x00\x0dSELECT 1\x00Z\x00\x00\x00\x05I"
)

// converse sends the query and answers it with the system calls that a server uses, whereas Go would use read and
// write. It returns an upper bound for the statement's duration, and calls inspect while the connection is open.
func converse(ctx context.Context, listener net.Listener, inspect func()) (time.Duration, error) {
	client, err := (&net.Dialer{}).DialContext(ctx, "tcp4", listener.Addr().String())
	if err != nil {
		return 0, err
	}
	defer client.Close() // nothing is buffered, an error of close means nothing
	server, err := listener.Accept()
	if err != nil {
		return 0, err
	}
	defer server.Close() // likewise
	if deadline, ok := ctx.Deadline(); ok {
		if err := errors.Join(client.SetDeadline(deadline), server.SetDeadline(deadline)); err != nil {
			return 0, err
		}
	}

	started := time.Now()
	if _, err := client.Write([]byte(verifyQuery)); err != nil {
		return 0, err
	}
	if err := answer(server.(*net.TCPConn)); err != nil {
		return 0, err
	}

	took := time.Since(started)
	inspect()
	_, err = client.Read(make([]byte, len(verifyReply)))
	return took, err
}

// answer receives the query and sends the reply.
func answer(conn *net.TCPConn) error {
	raw, err := conn.SyscallConn()
	if err != nil {
		return err
	}

	var failed error
	err = raw.Read(func(fd uintptr) bool {
		_, _, failed = unix.Recvfrom(int(fd), make([]byte, 8192), 0)
		return !errors.Is(failed, unix.EAGAIN)
	})
	if err := errors.Join(err, failed); err != nil {
		return fmt.Errorf("receive: %w", err)
	}

	err = raw.Write(func(fd uintptr) bool {
		failed = unix.Send(int(fd), []byte(verifyReply), 0)
		return true
	})
	if err := errors.Join(err, failed); err != nil {
		return fmt.Errorf("send: %w", err)
	}
	return nil
}
