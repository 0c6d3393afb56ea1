package canary

import (
	"context"
	"errors"
	"strconv"

	"github.com/go-sql-driver/mysql"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// tiDB is a session with a TiDB server. All servers accept writes, and none has a copy of the data.
type tiDB struct{ *mySQL }

func openTiDB(ctx context.Context, l *login, dial dialFunc) (session, error) {
	s, err := connectMySQL(ctx, l, dial)
	if err != nil {
		return nil, err
	}
	return tiDB{s}, nil
}

func (tiDB) checkPrimary(context.Context) error { return nil }

func (tiDB) checkLogin(context.Context) error { return nil }

func (tiDB) durability(context.Context) (durability, error) {
	return durability{v1alpha1.ReplicationUnknown, "TiKV replicates the data, and the canary does not read its settings"}, nil
}

// write treats a conflict as a rejection. After a timeout of TiKV or PD, the outcome is unknown.
func (s tiDB) write(ctx context.Context, number int64) error {
	err := s.mySQL.write(ctx, number)
	e, ok := errors.AsType[*mysql.MySQLError](err)
	if ok && state.TiDB.ErrorCode(strconv.Itoa(int(e.Number))).Class == state.ErrorConflict {
		return classified{err, errRejected}
	}
	return err
}

func (s tiDB) probe(ctx context.Context, _ int64) (probeResult, error) {
	latest, err := s.latest(ctx)
	return probeResult{multiPrimary: true, latest: latest}, err
}

func (s tiDB) remove(ctx context.Context) error { return s.removeIf(ctx, s.checkPrimary) }
