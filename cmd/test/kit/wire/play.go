package wire

import (
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// Calls are the system calls by which a server receives and sends.
type Calls int

// The calls of the servers known.
const (
	RecvSend  Calls = iota // recvfrom and sendto: PostgreSQL, MySQL, MariaDB
	ReadWrite              // read and write: Redis, servers written in Go
	Messages               // recvmsg and sendmsg: MongoDB
)

// Step is bytes that one side sends; the other receives all of them before the
// next step.
type Step struct {
	FromServer bool
	// Pieces are what the server receives or sends by one call each. A client
	// sends them by one.
	Pieces [][]byte
	// Rest is how long nothing happens first. A server that is to receive something waits for it.
	Rest time.Duration
	// Before, if set, runs first, while no bytes are in transit.
	Before func()
}

// Scenario is one connection's conversation, and what must be counted of it.
type Scenario struct {
	Name  string
	Calls Calls
	// Apart says that the server answers on another thread than it reads on.
	Apart bool
	Steps []Step
	// Want is how often each operation must be counted, failed ones with a "!"
	// behind the name.
	Want map[string]uint64
	// FallbackWant replaces Want where only system calls are traced, if it is set.
	FallbackWant map[string]uint64
	// Detail is what else is to be known of it.
	Detail Detail
}

// Detail is what a scenario holds beyond operations. Zero values say nothing
// where the protocol does not tell.
type Detail struct {
	// Statements is how many there are, where requests are known to hold several:
	// those in one text are not told apart.
	Statements uint64
	// FallbackStatements are those that tracing system calls alone finds, if it does not find all.
	FallbackStatements uint64
	// Rows are those returned or affected, but of several statements where one returns some
	// by the last alone.
	Rows uint64
	// LastRows are those that tracing system calls alone tells of, if it does not tell of all.
	LastRows uint64
	// Codes are the errors' codes.
	Codes []string
	// FallbackCodes replaces Codes in system call mode, if it is set.
	FallbackCodes []string
	// Transactions are their outcomes: commit, rollback, unknown.
	Transactions []string
	// TwoPhase is true if system call mode reports all of these outcomes as unknown.
	TwoPhase bool
	// Stream says that bytes go by that belong to no request.
	Stream bool
	// Waits says that the pauses are in the middle of a reply, and count.
	Waits bool
}

// Pause is a step in which nothing happens. Its time belongs to no statement, but see Detail.Waits.
func Pause() Step { return Step{Rest: 300 * time.Millisecond} }

// Client and Server make a step of one piece for each argument.
func Client(pieces ...[]byte) Step { return Step{Pieces: pieces} }

// Server is the same for what the server sends.
func Server(pieces ...[]byte) Step { return Step{FromServer: true, Pieces: pieces} }

// Play has the conversation on a connection to the listener, whose server side
// is this process too. It returns when both sides are closed.
func Play(ctx context.Context, l *net.TCPListener, s Scenario) error {
	c, err := Open(ctx, l, s.Calls)
	if err != nil {
		return err
	}

	answer := func(do func() error) error { return do() }
	if s.Apart {
		// Nothing else runs on this goroutine's thread.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		answer = func(do func() error) error {
			done := make(chan error)
			go func() { done <- do() }()
			return <-done
		}
	}

	for i, step := range s.Steps {
		if step.Before != nil {
			step.Before()
		}
		if err := play(c.Client, c.Server, s.Calls, step, answer); err != nil {
			return errors.Join(fmt.Errorf("step %d: %w", i+1, err), c.Abandon())
		}
	}
	return c.Close()
}

// play does one step. What the server sends is sent by answer.
func play(client, server *net.TCPConn, calls Calls, step Step, answer func(func() error) error) error {
	var all []byte
	for _, p := range step.Pieces {
		all = append(all, p...)
	}

	done := make(chan error, 1)
	if !step.FromServer {
		go func() {
			time.Sleep(step.Rest)
			_, err := client.Write(all)
			done <- err
		}()
		// A server puts what comes behind what it has.
		var err error
		buffer := make([]byte, len(all))
		for _, p := range step.Pieces {
			if err = receiveFull(server, calls, buffer[:len(p)]); err != nil {
				break
			}
			buffer = buffer[len(p):]
		}
		return errors.Join(err, <-done)
	}

	time.Sleep(step.Rest)
	go func() {
		got := make([]byte, len(all))
		var err error
		for n := 0; n < len(got) && err == nil; {
			var m int
			m, err = client.Read(got[n:])
			n += m
		}
		done <- err
	}()
	err := answer(func() error {
		for _, p := range step.Pieces {
			if err := send(server, calls, p); err != nil {
				return err
			}
		}
		return nil
	})
	return errors.Join(err, <-done)
}

// receiveFull fills the buffer, by more than one call where the bytes do not come at
// once.
func receiveFull(c *net.TCPConn, calls Calls, buffer []byte) error {
	for len(buffer) > 0 {
		got, err := receive(c, calls, buffer)
		if err != nil {
			return err
		}
		if got == 0 {
			return fmt.Errorf("the client closed %d bytes too early", len(buffer))
		}
		buffer = buffer[got:]
	}
	return nil
}

// receive asks once the socket is ready, so that a piece is one call.
func receive(c *net.TCPConn, calls Calls, buffer []byte) (n int, err error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return 0, err
	}

	var failed error
	err = raw.Read(func(fd uintptr) bool {
		switch calls {
		case RecvSend:
			n, _, failed = unix.Recvfrom(int(fd), buffer, 0)
		case ReadWrite:
			n, failed = unix.Read(int(fd), buffer)
		case Messages:
			n, _, _, _, failed = unix.Recvmsg(int(fd), buffer, nil, 0)
		}
		return !errors.Is(failed, unix.EAGAIN)
	})
	if err := errors.Join(err, failed); err != nil {
		return 0, fmt.Errorf("receive: %w", err)
	}
	return n, nil
}

func send(c *net.TCPConn, calls Calls, data []byte) error {
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}

	for len(data) > 0 {
		var n int
		var failed error
		err := raw.Write(func(fd uintptr) bool {
			n, failed = sendOnce(int(fd), calls, data)
			return !errors.Is(failed, unix.EAGAIN)
		})
		if err := errors.Join(err, failed); err != nil {
			return fmt.Errorf("send: %w", err)
		}
		data = data[n:]
	}
	return nil
}

func sendOnce(fd int, calls Calls, data []byte) (int, error) {
	switch calls {
	case ReadWrite:
		return unix.Write(fd, data)
	case Messages:
		return unix.SendmsgN(fd, data, nil, nil, 0)
	}
	// sendto without an address; package unix has none that returns the count.
	return sendto(fd, data)
}
