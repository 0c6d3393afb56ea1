package activeprobe

import (
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/locktree"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/system/panics"
)

// These limits keep an answer about lock waits below maxReply. maxStatement is in characters.
const (
	maxSessions  = 300
	maxStatement = 400
	maxName      = 128
)

const (
	noteTruncated = "Mooring follows only the first 90 to 300 waiting sessions, so other blockers may be missing"
	noteUncounted = "the server did not count its waiting sessions in time, so their number is a lower bound"
	notePrepared  = "a blocker without an ID is a prepared transaction or a background task: see "
)

// normalized returns a statement from a server's view without its literals. The server may have truncated it, and a
// view does not show whether the server has accepted it.
func normalized(d sqltext.Dialect, statement string) string {
	defer panics.Recover(nil)

	raw := []byte(statement)
	truncated := utf8.RuneCountInString(statement) >= maxStatement
	if sqltext.Privileges(d, raw) {
		_, raw = sqltext.Accounts(d, raw)
	} else if sqltext.Sensitive(d, raw) {
		return ""
	}

	text := string(sqltext.AppendNormalized(nil, d, raw, 2*maxStatement))
	if !truncated && sqltext.Unterminated(d|sqltext.Complete, raw) {
		return sqltext.Outline(d, text)
	}
	text = sqltext.Guarded(d, text)
	if truncated && !strings.HasSuffix(text, "…") {
		text += " …"
	}
	return text
}

// bounded limits the names that a server has reported, and makes them valid UTF-8.
func bounded(s state.Session) state.Session {
	for _, name := range []*string{&s.User, &s.Database, &s.Application, &s.Client, &s.Wait} {
		*name = state.Truncate(*name, maxName, "")
	}
	return s
}

// sessionID parses a session's number, or returns 0. Suggested commands contain only this, and no text of the server.
func sessionID(text string) uint64 {
	id, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0
	}
	return id
}

// unlessAnswered keeps the blockers that are known if only their count has failed, and the connection is still usable.
func unlessAnswered(g *locktree.Graph, err error) error {
	if err != nil && asFailure(err).Answered {
		g.Note(noteUncounted)
		return nil
	}
	return err
}

// sessionCount parses a number of sessions, or returns 0.
func sessionCount(text string) int {
	n, err := strconv.ParseUint(text, 10, 24)
	if err != nil {
		return 0
	}
	return int(n)
}

// ageOf parses seconds, or returns 0.
func ageOf(text string) time.Duration {
	if d := secondsOf([]byte(text)); d != nil {
		return *d
	}
	return 0
}
