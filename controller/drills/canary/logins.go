package canary

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mooring-dev/mooring/agent/system/sleep"
)

// connectTimeout is how long a test login waits for the server's next response.
const connectTimeout = 5 * time.Second

// testLogins logs in once per loginInterval until ctx ends, because open sessions can keep working while new clients
// cannot connect. It does not wait for a login that hangs, but it does wait for one that is only slow.
func testLogins(ctx context.Context, connect connectFunc, l *ledger) {
	var workers sync.WaitGroup
	defer workers.Wait()
	for ctx.Err() == nil {
		started := l.now()
		next := time.NewTimer(suspectAfter)
		var rest atomic.Int64
		workers.Go(func() {
			err := testLogin(ctx, connect, func() { next.Reset(suspectAfter) })
			if ctx.Err() == nil {
				l.loggedIn(started, err)
			}
			if err == nil {
				// A slow login shows a busy server, which continuous logins would slow further.
				rest.Store(int64(min(3*(l.now()-started), connectTimeout)))
			}
			next.Reset(0)
		})
		select {
		case <-ctx.Done():
		case <-next.C:
			sleep.For(ctx, max(started+loginInterval-l.now(), time.Duration(rest.Load())))
		}
	}
}

// testLogin opens and closes one session. It calls responded for each response of the server.
func testLogin(ctx context.Context, connect connectFunc, responded func()) error {
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	silence := time.AfterFunc(connectTimeout, cancel)
	defer silence.Stop()
	s, err := connect(ctx, func(e loginEvent) {
		if e == serverSentData {
			silence.Reset(connectTimeout)
			responded()
		}
	})
	if err == nil {
		s.close()
	}
	return err
}
