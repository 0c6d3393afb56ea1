package catalog

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/database/budget"
	"github.com/mooring-dev/mooring/agent/database/reply"
)

// These bound the cost of one survey, for the server and for the agent.
const (
	maxTables    = 20_000
	maxAccounts  = 5_000
	maxIndexes   = 100_000
	maxObjects   = 5_000
	maxDatabases = 200
	maxSessions  = 1_000
)

// Survey says what to read.
type Survey struct {
	// Dial logs in. An empty name selects the probe's database.
	Dial func(database string) (activeprobe.Conn, error)
	// Budget paces the requests, and limits their memory. The connections of Dial charge it.
	Budget *budget.Budget
	// MoreSettings are read in addition to the listed ones, if their values cannot be secrets.
	MoreSettings []string
	// Brief reads only the version, the settings and the sessions.
	Brief bool
	// Features are the objects that are wanted. Others are read only where that costs nothing.
	Features []Feature
}

// surveyor has the queries of a family of engines.
type surveyor struct {
	settings, sessions func(*survey) error
	// rest reads all other parts, and notes their gaps.
	rest func(*survey)
}

var surveyors = map[state.Engine]surveyor{
	state.PostgreSQL: {postgresSettings, postgresSessions, surveyPostgres},
	state.MySQL:      {mysqlSettings, mysqlSessions, surveyMySQL},
	state.MariaDB:    {mysqlSettings, mysqlSessions, surveyMySQL},
	state.TiDB:       {mysqlSettings, mysqlSessions, surveyMySQL},
	state.Redis:      {redisSettings, redisSessions, surveyRedis},
	state.MongoDB:    {mongoSettings, mongoSessions, surveyMongoDB},
}

// Read reads the facts of a server until ctx ends. It fails only if it cannot log in. The engine must have a Catalog.
func Read(ctx context.Context, engine state.Engine, what Survey) (*Facts, error) {
	s := &survey{Survey: what, ctx: ctx, Facts: &Facts{Settings: map[string]Setting{}, Gaps: map[Part]Gap{}}}
	s.Engine = engine.Catalog()
	defer s.disconnect()
	if err := s.connect(); err != nil {
		return nil, err
	}

	queries := surveyors[s.Engine]
	s.read(Settings, queries.settings)
	s.read(Sessions, queries.sessions)
	s.read(Sessions, sessionsComplete)
	if !s.Brief {
		queries.rest(s)
		inheritSuperuser(s.Accounts)
	}
	return s.Facts, nil
}

// survey is a Survey in progress.
type survey struct {
	Survey
	*Facts
	ctx      context.Context
	conn     activeprobe.Conn
	database string
	// lost is set once the server has stopped answering, or the budget has declined.
	lost    error
	indexes int
	objects map[Feature]int
}

func (s *survey) connect() (err error) {
	if s.conn != nil {
		return nil
	}
	if err := s.pause(); err != nil {
		return err
	}
	s.conn, err = s.Dial(s.database)
	return err
}

// pause waits until earlier work is paid for, so that the server gets small pieces at long intervals.
func (s *survey) pause() error {
	wanted := budget.Burst
	if s.Brief {
		wanted = 0
	}
	if s.Budget.Wait(s.ctx, wanted) != nil || s.ctx.Err() != nil {
		return errOutOfTime
	}
	return nil
}

func (s *survey) disconnect() {
	if s.conn != nil {
		_ = s.conn.Close() // the server ends the session in any case
		s.conn = nil
	}
}

// Ask implements reply.Querier, at the pace of the budget.
func (s *survey) Ask(words ...string) (reply.Rows, error) {
	if s.lost != nil {
		return reply.Rows{}, s.lost
	}
	if err := s.connect(); err != nil {
		return reply.Rows{}, err
	}
	if err := s.pause(); err != nil {
		return reply.Rows{}, err
	}

	rows, err := s.conn.Ask(words...)
	if budget.IsDeclined(err) {
		s.disconnect()
		s.lost = err
	}
	if f, ok := errors.AsType[*activeprobe.Failure](err); ok && !f.Answered {
		s.disconnect()
		if f.Reason != activeprobe.ReasonProtocol {
			s.lost = err
		}
	}
	return rows, err
}

// cut is an error that already is a Gap.
type cut struct{ Gap }

func (c *cut) Error() string { return c.Reason }

func cutBy(reason, remedy string) error { return &cut{Gap{Reason: reason, Remedy: remedy}} }

var (
	errOutOfTime = cutBy("the time of an inspection was used up", "inspect again when the server is less busy")
	errDenied    = &activeprobe.Failure{Reason: activeprobe.ReasonDenied, Answered: true}
)

func tooMany(limit int, things string) error {
	return cutBy(
		fmt.Sprintf("the server has more than %d %s, and the rest was cut", limit, things),
		"review the rest with the server's own tools, and exempt the check",
	)
}

// read notes the first gap of a part.
func (s *survey) read(part Part, query func(*survey) error) {
	err := query(s)
	if _, noted := s.Gaps[part]; err == nil || noted {
		return
	}

	gap := Gap{Reason: fmt.Sprintf("the %s cannot be read (%v)", part, err), Remedy: "check the server's log, and inspect again"}
	f, _ := errors.AsType[*activeprobe.Failure](err)
	declined, _ := errors.AsType[*budget.Declined](err)
	switch c, ok := errors.AsType[*cut](err); {
	case ok:
		gap = c.Gap
	case errors.Is(err, reply.ErrMalformed):
		gap = Gap{Reason: err.Error(), Remedy: "check that the policy names the right engine"}
	case declined != nil:
		gap = Gap{Reason: declined.Reason, Remedy: declined.Remedy}
	case f != nil && (f.Reason == activeprobe.ReasonDenied || f.Reason == activeprobe.ReasonSchema):
		gap = Gap{Reason: fmt.Sprintf("the probe's account may not read the %s", part), Remedy: s.grantFor(part)}
	case f != nil && f.Reason == activeprobe.ReasonProtocol:
		gap.Reason = fmt.Sprintf("the list of %s is too long for one reply, and was cut", part)
		gap.Remedy = "review it with the server's own tools, and exempt the check"
	}

	gap.Denied = gap.Denied || f != nil && f.Answered && f.Reason != activeprobe.ReasonTimeout
	s.Gaps[part] = gap
}

// grants has what each part needs. The scripts in deploy/probes/inspection contain all of them.
var grants = map[state.Engine]map[Part]string{
	state.PostgreSQL: {
		Allowlist: "create the function mooring.client_rules", Archiving: "grant EXECUTE on pg_ls_archive_statusdir",
		Sequences: "create the function mooring.sequence_value in every database",
		FreeSpace: "create the function mooring.row_width in every database",
	},
	state.MySQL: {
		Accounts: "create the view mooring.accounts", Tables: "grant REFERENCES on *.*", Modified: "grant PROCESS",
		IndexUse:   "grant SELECT on the tables of performance_schema for index use and setup",
		Routines:   "create the function mooring.routines",
		Privileges: "create or replace the view mooring.accounts",
		Prepared:   "grant PROCESS",
		Hints:      "create the function mooring.index_hints",
	},
	state.MariaDB: {
		Accounts: "create the view mooring.accounts", Tables: "grant REFERENCES on *.*", Modified: "grant PROCESS",
		IndexUse:   "create the function mooring.index_reads, or grant SELECT on the tables of performance_schema",
		Routines:   "create the function mooring.routines",
		Privileges: "create or replace the view mooring.accounts",
		Prepared:   "grant PROCESS",
		Hints:      "create the function mooring.index_hints",
	},
	state.TiDB: {
		Accounts: "create the view mooring.accounts", Tables: "grant REFERENCES on *.*",
		Modified: "grant SELECT on mysql.stats_meta",
	},
	state.Redis: {Sessions: "grant +client|list", Accounts: "grant +acl|users and +acl|dryrun"},
	state.MongoDB: {
		Settings: "grant clusterMonitor", Sessions: "grant clusterMonitor", Tables: "grant listCollections and clusterMonitor",
	},
}

// revealingGrants has the remedies for the parts whose grant also reveals secrets. No script contains these.
var revealingGrants = map[state.Engine]map[Part]string{
	state.Redis:   {Settings: "review the settings yourself, and exempt the check; +config|get would also reveal passwords"},
	state.MongoDB: {Accounts: "review the accounts yourself, and exempt the check; viewUser would also reveal password hashes"},
}

var scriptTypes = map[state.Engine]string{state.Redis: ".txt", state.MongoDB: ".js"}

func (s *survey) grantFor(part Part) string {
	if remedy := revealingGrants[s.Engine][part]; remedy != "" {
		return remedy
	}

	script := "deploy/probes/inspection/" + string(s.Engine) + ".sql"
	if ext := scriptTypes[s.Engine]; ext != "" {
		script = strings.TrimSuffix(script, ".sql") + ext
	}
	script += ", which `kubectl mooring login` prints"
	if grant := grants[s.Engine][part]; grant != "" {
		return grant + ", as in " + script
	}
	return "run " + script
}

// addTable fails when a limit is reached.
func (s *survey) addTable(t *Table) error {
	if len(s.Tables) >= maxTables {
		return tooMany(maxTables, "tables")
	}

	s.indexes += len(t.Indexes)
	if s.indexes > maxIndexes {
		return tooMany(maxIndexes, "indexes")
	}

	s.Tables = append(s.Tables, t)
	return nil
}

func (s *survey) addAccount(a Account) error {
	if len(s.Accounts) >= maxAccounts {
		return tooMany(maxAccounts, "accounts")
	}
	s.Accounts = append(s.Accounts, a)
	return nil
}

// addObject drops those above a limit for each feature, because one is enough to violate a ban.
func (s *survey) addObject(o Object) {
	if s.objects == nil {
		s.objects = map[Feature]int{}
	}

	s.objects[o.Feature]++
	if s.objects[o.Feature] <= maxObjects {
		s.Objects = append(s.Objects, o)
	}
}

// addSession takes an address without a port.
func (s *survey) addSession(user, application, address string, socket bool) {
	ip, _ := netip.ParseAddr(strings.Trim(address, "[]")) // a host name stays unknown
	s.Sessions = append(s.Sessions, Session{User: user, Application: application, Address: ip.Unmap(), Socket: socket})
}

func sessionsComplete(s *survey) error {
	if len(s.Sessions) > maxSessions {
		return tooMany(maxSessions, "different clients")
	}
	return nil
}

// withoutPort takes HOST:PORT, in which an IPv6 address may lack its brackets.
func withoutPort(address string) string {
	return address[:max(0, strings.LastIndexByte(address, ':'))]
}
