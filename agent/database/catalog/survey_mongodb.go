package catalog

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/database/reply"
)

const (
	mongoSessionsPipeline = `[{"$currentOp": {"allUsers": true, "idleConnections": true}}, {"$unwind": "$effectiveUsers"},
{"$group": {"_id": {"user": "$effectiveUsers.user", "app": "$appName",
	"client": {"$arrayElemAt": [{"$split": ["$client", ":"]}, 0]}}}}, {"$replaceRoot": {"newRoot": "$_id"}}, {"$limit": %d}]`
	mongoSizePipeline = `[{"$collStats": {"storageStats": {}}}, {"$project": {"rows": "$storageStats.count",
"bytes": {"$add": ["$storageStats.storageSize", "$storageStats.totalIndexSize"]}}}]`
	// The filter of a partial index contains literals, so only its presence is read.
	mongoIndexesPipeline = `[{"$indexStats": {}}, {"$project": {"name": 1, "keys": {"$objectToArray": "$key"},
"scans": "$accesses.ops", "since": {"$toLong": "$accesses.since"}, "unique": {"$toBool": "$spec.unique"},
"hidden": {"$toBool": "$spec.hidden"}, "sparse": {"$toBool": "$spec.sparse"}, "collation": "$spec.collation",
"partial": {"$ne": [{"$type": "$spec.partialFilterExpression"}, "missing"]},
"expires": {"$ne": [{"$type": "$spec.expireAfterSeconds"}, "missing"]}}}]`
	mongoBatch = 1000
)

// command runs a command whose arguments, in JSON, complete its format. The server's timeout is that of a probe.
func (s *survey) command(into any, database, format string, args ...any) error {
	text := fmt.Sprintf(format, args...)
	if !strings.HasPrefix(text, `"getMore"`) {
		text += `, "maxTimeMS": 1900`
	}
	response, err := reply.QueryRow[string](s, fmt.Sprintf(`{%s, "$db": %s}`, text, quoted(database)), "")
	if err != nil {
		return err
	}
	d := json.NewDecoder(strings.NewReader(response))

	d.UseNumber()
	if d.Decode(into) != nil {
		return reply.ErrMalformed
	}

	return nil
}

func quoted(text string) string {
	data, _ := json.Marshal(text) // strings always encode
	return string(data)
}

type mongoCursor[T any] struct {
	Cursor struct {
		ID                    int64
		FirstBatch, NextBatch []T
	}
}

// aggregate returns one batch, which the pipelines do not exceed.
func aggregate[T any](s *survey, database, target, pipeline string) ([]T, error) {
	var response mongoCursor[T]
	err := s.command(&response, database, `"aggregate": %s, "pipeline": %s, "cursor": {"batchSize": %d}`, target, pipeline, mongoBatch+1)
	return response.Cursor.FirstBatch, err
}

type document = map[string]any

func lookup(d document, path ...string) any {
	for _, name := range path[:len(path)-1] {
		d, _ = d[name].(document)
	}
	return d[path[len(path)-1]]
}

func mongoSettings(s *survey) error {
	var parameters, options, status document
	names := ""
	for _, name := range s.listedNames() {
		if !strings.Contains(name, ".") {
			names += ", " + quoted(name) + ": 1"
		}
	}
	if err := s.command(&parameters, "admin", `"getParameter": 1%s`, names); err != nil {
		return err
	}
	// The server replaces the passwords among its options.
	if err := s.command(&options, "admin", `"getCmdLineOpts": 1`); err != nil {
		return err
	}
	if err := s.command(&status, "admin", `"serverStatus": 1, "metrics": 0, "locks": 0, "tcmalloc": 0`); err != nil {
		return err
	}
	options, _ = options["parsed"].(document)
	set := func(name string, value any) {
		if value != nil {
			s.addSetting(name, Setting{Value: fmt.Sprint(value)})
		}
	}
	set("storage.journal.enabled", true) // the options list it only if it is set
	for _, name := range s.listedNames() {
		set(name, parameters[name])
		set(name, lookup(options, strings.Split(name, ".")...))
	}
	s.Version, _ = status["version"].(string)
	set("storage.engine", lookup(status, "storageEngine", "name"))
	if size, ok := lookup(status, "wiredTiger", "cache", "maximum bytes configured").(json.Number); ok {
		bytes, _ := size.Float64()
		s.addSetting("storage.wiredTiger.engineConfig.cacheSizeGB",
			Setting{Value: fmt.Sprint(bytes / (1 << 30)), Native: strconv.FormatInt(int64(bytes), 10)})
	}
	// Authentication between members implies access control.
	internal := lookup(options, "security", "keyFile") != nil || lookup(options, "security", "clusterAuthMode") != nil
	enforced := internal || lookup(options, "security", "authorization") == "enabled"

	set("security.authorization", "disabled")
	if enforced && lookup(options, "security", "transitionToAuth") != true {
		set("security.authorization", "enabled")
	}

	name, _ := lookup(status, "repl", "setName").(string)

	set("replication.replSetName", name)
	if name == "" {
		return nil
	}

	var config document
	err := s.command(&config, "admin", `"replSetGetConfig": 1`)
	set("replication.writeConcernMajorityJournalDefault", lookup(config, "config", "writeConcernMajorityJournalDefault"))
	if err != nil {
		return err
	}

	// Only the configuration servers know the default of a sharded cluster, and a shard rejects the question.
	concern := lookup(status, "defaultRWConcern", "defaultWriteConcern", "w")
	isShard := lookup(options, "sharding", "clusterRole") == "shardsvr"
	if concern == nil && !isShard && !AtLeast(s.Version, 5) {
		concern = 1 // before 5.0, the status lists only a default that a user has set
	}
	set("replication.defaultWriteConcern", concern)
	return nil
}

func mongoSessions(s *survey) error {
	all, err := aggregate[struct{ User, App, Client string }](s, "admin", "1", fmt.Sprintf(mongoSessionsPipeline, maxSessions+1))
	for _, x := range all {
		s.addSession(x.User, x.App, x.Client, x.Client == "anonymous unix socket")
	}
	return err
}

func surveyMongoDB(s *survey) {
	s.read(Accounts, mongoAccounts)
	s.read(Tables, mongoDatabases)
}

// mongoSuperusers are the roles of the database admin that can grant any privilege.
var mongoSuperusers = []string{"root", "__system", "userAdminAnyDatabase", "userAdmin", "dbOwner"}

func mongoAccounts(s *survey) error {
	type role struct{ Role, DB string }
	var response struct {
		Users []struct {
			User, DB string
			Roles    []role
		}
		Roles []struct {
			role
			InheritedRoles []role
		}
	}
	// Only a role of the database admin can include one of that database.
	if err := s.command(&response, "admin", `"rolesInfo": 1`); err != nil {
		return err
	}

	names := slices.Clone(mongoSuperusers)
	grantsAll := func(r role) bool { return r.DB == "admin" && slices.Contains(names, r.Role) }
	for _, r := range response.Roles {
		if slices.ContainsFunc(r.InheritedRoles, grantsAll) {
			names = append(names, r.Role)
		}
	}

	err := s.command(&response, "admin", `"usersInfo": {"forAllDBs": true}`)
	for _, u := range response.Users {
		err = s.addAccount(Account{Name: u.User, Database: u.DB, CanLogin: true, Superuser: slices.ContainsFunc(u.Roles, grantsAll)})
	}
	return err
}

func mongoDatabases(s *survey) error {
	var response struct{ Databases []struct{ Name string } }
	err := s.command(&response, "admin", `"listDatabases": 1, "nameOnly": true, "authorizedDatabases": false`)
	for _, db := range response.Databases {
		if err == nil && !slices.Contains([]string{"admin", "local", "config"}, db.Name) {
			err = mongoCollections(s, db.Name)
		}
	}
	return err
}

func mongoCollections(s *survey, database string) error {
	type collection struct{ Name, Type string }
	var response mongoCursor[collection]
	err := s.command(&response, database, `"listCollections": 1, "nameOnly": true, "cursor": {"batchSize": %d}`, mongoBatch)
	all := response.Cursor.FirstBatch
	for err == nil && response.Cursor.ID != 0 && len(all) <= maxTables { // the server expires a cursor that is left
		id := response.Cursor.ID
		response = mongoCursor[collection]{}
		err = s.command(&response, database,
			`"getMore": {"$numberLong": "%d"}, "collection": "$cmd.listCollections", "batchSize": %d`, id, mongoBatch)
		all = append(all, response.Cursor.NextBatch...)
	}

	if err == nil && response.Cursor.ID != 0 {
		err = tooMany(maxTables, "tables")
	}

	for _, c := range all {
		if c.Type == "view" {
			s.addObject(Object{Feature: Views, Kind: "VIEW", Schema: database, Name: c.Name})
		}
		if c.Type != "collection" || strings.HasPrefix(c.Name, "system.") {
			continue
		}
		failure := mongoCollection(s, Name{database, c.Name})
		if f, ok := errors.AsType[*activeprobe.Failure](failure); failure != nil && (!ok || f.Detail != mongoDropped) {
			return failure
		}
	}
	return err
}

// mongoDropped is NamespaceNotFound.
const mongoDropped = "error 26"

type mongoIndex struct {
	Name                                     string
	Keys                                     []struct{ K, V any }
	Scans, Since                             int64
	Unique, Hidden, Sparse, Partial, Expires bool
	Collation                                json.RawMessage
}

func mongoCollection(s *survey, name Name) error {
	sizes, err := aggregate[struct{ Rows, Bytes float64 }](s, name.Schema, quoted(name.Table), mongoSizePipeline)
	if len(sizes) == 0 {
		return err
	}

	indexes, err := aggregate[mongoIndex](s, name.Schema, quoted(name.Table), mongoIndexesPipeline)
	if err != nil {
		return err
	}

	t := &Table{Name: name, Rows: int64(sizes[0].Rows), DataBytes: int64(sizes[0].Bytes)}
	for _, m := range indexes {
		x := Index{
			Name: m.Name, Primary: m.Name == "_id_", Unique: m.Unique || m.Name == "_id_", Fixed: m.Name == "_id_" || m.Expires,
			Invalid: m.Hidden, Ordered: true, Variant: fmt.Sprint(m.Sparse, string(m.Collation)), Scans: m.Scans,
			CountedSince: time.UnixMilli(m.Since),
		}
		for _, key := range m.Keys {
			direction, isNumber := key.V.(json.Number)
			x.Parts = append(x.Parts, fmt.Sprint(key.K, " ", strings.HasPrefix(string(direction), "-")))
			if !isNumber || m.Partial || strings.HasSuffix(fmt.Sprint(key.K), "$**") {
				x.Variant = m.Name
			}
		}
		t.Indexes = append(t.Indexes, x)
	}
	return s.addTable(t)
}
