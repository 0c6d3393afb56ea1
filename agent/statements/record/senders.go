package record

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// censusPeriod is the least time between two counts of an instance's connections, which visit those of the whole node.
const censusPeriod = 10 * time.Second

// logins counts who logs in to one instance.
type logins struct {
	senders []state.Sender
	refused bool
	census  time.Time
}

func (l *logins) add(of string, who session) {
	l.senders = state.AddSender(l.senders, state.Sender{Of: of, User: who.user, Application: who.Application, Count: 1})
	l.refused = l.refused || of == state.SentRefusedLogin
}

// TakeLogins returns who has tried to log in since the last call. While logins fail, it adds who holds the connections.
func (r *Recorder) TakeLogins(id string) []state.Sender {
	r.mu.Lock()
	defer r.mu.Unlock()
	w := r.watched[id]
	if w == nil {
		return nil
	}

	l := w.logins
	if l.refused && r.now().Sub(l.census) >= censusPeriod {
		l.census = r.now()
		for c, who := range r.sessions {
			if c.id == id {
				l.add(state.SentConnection, who.unpack())
			}
		}
		for p, who := range r.inherited {
			if p.id == id {
				l.add(state.SentConnection, who.unpack())
			}
		}
	}

	w.logins = logins{census: l.census}
	return l.senders
}
