package active

import (
	"errors"
	"net"
)

// tidb is a session with a TiDB server. It reports no role or lag, because every server accepts writes
// and the storage layer replicates the data.
type tidb struct{ *mysqlSession }

func loginTiDB(conn net.Conn, t Target, l *Login) (session, error) {
	s, err := loginMySQL(conn, t, l)
	if err != nil {
		return nil, err
	}
	return tidb{s.(*mysqlSession)}, nil
}

// Read implements session.
func (s tidb) Read() (reading, error) {
	readOnly, err := s.readOnlyFlag("tidb_super_read_only")
	var f *Failure
	if errors.As(err, &f) && f.Detail == "error 1193" { // no such variable before 5.3.1
		return reading{}, nil
	}
	return reading{readOnly: readOnly}, err
}
