package activeprobe

import "time"

// stalledQuery is an optional query that keeps its connection while the probe continues on a new one. A view that
// asks other servers ignores the server's timeout, and says nothing about the health of this one.
type stalledQuery struct {
	conn  *limitedConn
	call  *call
	began time.Time
}

// setAsideStalled gives up the connection to the request in flight, if that may be waiting for other servers.
func (w *worker) setAsideStalled() {
	if w.call == nil || !w.call.optional || w.call.finished() || !w.target.Engine.Description().ClusterViews {
		return
	}
	w.stalled = &stalledQuery{w.conn, w.call, w.began}
	w.conn = nil
	w.session = nil
	w.call = nil
}

// awaitsStalled reports whether a stalled query still runs. No other may start, so that sessions do not accumulate.
func (w *worker) awaitsStalled() bool {
	if s := w.stalled; s != nil && (s.call.finished() || time.Since(s.began) > minHangWait) {
		w.closeStalled()
	}
	return w.stalled != nil
}

func (w *worker) closeStalled() {
	if s := w.stalled; s != nil {
		_ = s.conn.Close() // an error means that it is already closed
		<-s.call.done
		w.stalled = nil
	}
}

func (c *call) finished() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}
