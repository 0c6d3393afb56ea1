package planner

import (
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/database/reply"
)

// session is the one connection of a Planner.
type session struct {
	dial   Dial
	budget Budget
	reader catalog.Reader

	// conn is nil until connect has succeeded. database is the name that was passed to it.
	conn     activeprobe.Conn
	database string
	tables   map[catalog.Name]*catalog.Table
}

// connect logs in, unless the session already uses the database. It keeps a new connection only if restrict succeeds.
func (s *session) connect(database string, restrict func() error) error {
	if s.conn != nil && s.database == database {
		return nil
	}

	s.close()
	conn, err := s.dial(database)
	if err != nil {
		return loginFailure(database, err)
	}

	s.conn = conn
	s.database = database
	s.tables = map[catalog.Name]*catalog.Table{}
	if err = restrict(); err != nil {
		s.close()
	}
	return err
}

// Ask implements reply.Querier. It closes a connection that is out of step with its server.
func (s *session) Ask(words ...string) (reply.Rows, error) {
	if s.conn == nil {
		return reply.Rows{}, &activeprobe.Failure{Reason: activeprobe.ReasonGone, Detail: "the connection ended"}
	}
	rows, err := s.conn.Ask(words...)
	if err != nil && !serverFailure(err).Answered {
		s.close()
	}
	return rows, err
}

// table returns nil for a name that is not that of a table.
func (s *session) table(name catalog.Name) (*catalog.Table, error) {
	if t, ok := s.tables[name]; ok {
		return t, nil
	}
	t, err := s.reader.Table(name)
	if err == nil {
		s.tables[name] = t
	}
	return t, err
}

func (s *session) close() {
	if s.conn != nil {
		_ = s.conn.Close() // the server ends the session in any case
		s.conn = nil
	}
}
