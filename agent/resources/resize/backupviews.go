package resize

import (
	"context"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/reply"
)

// Some remote backups show only in the server's own views. Reading those needs a login and scans all sessions, so the
// agent does it only before a shrink.

const (
	// backupViewTimeout limits the time for reading a view.
	backupViewTimeout = 5 * time.Second

	// mysqlClones counts the connections over which a donor serves a clone.
	mysqlClones = "SELECT /* mooring */ COUNT(*) FROM information_schema.PROCESSLIST WHERE COMMAND = 'clone'"

	// mongoDumps counts the connections of mongodump, and the cursors that mongos has opened for it.
	mongoDumps = `{"aggregate": 1, "cursor": {}, "maxTimeMS": 4000, "pipeline": [
{"$currentOp": {"allUsers": true, "idleConnections": true, "idleCursors": true}},
{"$match": {"$or": [{"appName": "mongodump"}, {"cursor.originatingCommand.$client.application.name": "mongodump"}]}},
{"$count": "dumps"}]}`
)

// backupView is a request whose result counts the backups that a server is serving.
type backupView struct {
	request []string
	// meaning describes a count above 0.
	meaning string
}

var backupViews = map[state.Engine]backupView{
	state.MySQL:   {[]string{mysqlClones}, "the server is being cloned"},
	state.Percona: {[]string{mysqlClones}, "the server is being cloned"},
	state.MongoDB: {[]string{mongoDumps, "cursor/firstBatch/0/dumps"}, "mongodump is connected"},
}

// reportedBackup describes a backup that the server reports, or returns "". It can block on the server, so the caller
// must hold no lock.
func (si *serverInspector) reportedBackup(ctx context.Context, in *state.Instance) string {
	view, ok := backupViews[in.Engine]
	if !ok || !si.canLogIn(in) {
		return ""
	}

	server, err := si.session(ctx, in)
	if err != nil {
		return "" // askCache rejects a server that is not serving
	}
	defer server.Close()

	if err := server.Within(backupViewTimeout); err != nil {
		return ""
	}
	return view.read(server)
}

// read returns "" if the account may not read the view, which is like having no login.
func (v backupView) read(server reply.Querier) string {
	count, err := reply.QueryRow[int64](server, v.request...)
	if err != nil || count == 0 {
		return ""
	}
	return "a backup is running (" + v.meaning + ")"
}
