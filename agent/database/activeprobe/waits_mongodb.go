package activeprobe

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/locktree"
)

// mongoOperations leaves the commands on the server, because they contain documents.
const mongoOperations = `{"aggregate": 1, "cursor": {"batchSize": %d}, "maxTimeMS": %d, "pipeline": [
{"$currentOp": {"allUsers": true}},
{"$match": {"$or": [{"locks.Global": {"$exists": true}}, {"waitingForLock": true}, {"writeConflicts": {"$gt": 0}}]}},
{"$project": {"opid": 1, "active": 1, "client": 1, "ns": 1, "op": 1, "app": {"$ifNull": ["$appName", "$desc"]},
"users": "$effectiveUsers.user", "session": "$lsid.id", "waiting": "$waitingForLock", "conflicts": "$writeConflicts",
"ending": {"$or": ["$command.commitTransaction", "$command.abortTransaction", "$command.prepareTransaction",
"$transaction.timePreparedMicros"]},
"age": "$microsecs_running", "open": "$transaction.timeOpenMicros"}},
{"$sort": {"open": -1, "age": -1}}, {"$limit": %d}]}`

// mongoCensus counts the waits that mongoOperations omits.
const mongoCensus = `{"aggregate": 1, "cursor": {}, "maxTimeMS": %d, "pipeline": [{"$currentOp": {"allUsers": true}},
{"$match": {"$or": [{"waitingForLock": true}, {"writeConflicts": {"$gt": 0}}]}},
{"$group": {"_id": {"$eq": ["$waitingForLock", true]}, "operations": {"$sum": 1}}}]}`

const (
	noteWriteConflict = "MongoDB does not report which transaction holds a document: " +
		"the blockers are all older transactions that write to the collection"
	writeConflict = "write conflict"
	lockWait      = "lock"
	// maxOperations keeps the reply to lockInfo, which has no filter, below maxReply.
	maxOperations = 600
)

// mongoOperation is a result of mongoOperations. Its times are in microseconds.
type mongoOperation struct {
	OpID, Conflicts, Age, Open int64
	Active, Waiting, Ending    bool
	Client, NS, Op, App        string
	Users                      []string
	Session                    bson.Binary
}

// mongoLock is an entry in the reply to lockInfo.
type mongoLock struct {
	Resource         string `bson:"resourceId"`
	Granted, Pending []mongoRequest
}

type mongoRequest struct {
	Mode string
	// Debug names the logical session of a transaction, which has no client between its operations.
	Debug  string               `bson:"debugInfo"`
	Client struct{ OpID int64 } `bson:"clientInfo"`
}

var uuidPattern = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)

func (s *mongodb) readWaits(g *locktree.Graph) error {
	var operations struct {
		Cursor struct {
			Batch []mongoOperation `bson:"firstBatch"`
		}
	}
	err := s.decode(fmt.Sprintf(mongoOperations, maxOperations+1, serverTimeout.Milliseconds(), maxOperations), &operations)
	blocked := false
	for _, o := range operations.Cursor.Batch {
		n := o.node()
		n.Own = o.App == "mooring"
		g.Nodes[o.key()] = n
		blocked = blocked || n.Blocked
	}

	switch {
	case err != nil || !blocked:
	case len(operations.Cursor.Batch) == maxOperations:
		g.Note(fmt.Sprintf("Mooring reads the locks of fewer than %d operations: run db.adminCommand({lockInfo: 1})", maxOperations))
		err = s.countWaits(g)
	default:
		err = s.addLocks(g, operations.Cursor.Batch)
	}
	return withMonitorHint(err)
}

func (s *mongodb) countWaits(g *locktree.Graph) error {
	var reply struct {
		Cursor struct {
			Batch []struct {
				ForLock    bool `bson:"_id"`
				Operations int
			} `bson:"firstBatch"`
		}
	}
	err := s.decode(fmt.Sprintf(mongoCensus, serverTimeout.Milliseconds()), &reply)
	for _, group := range reply.Cursor.Batch {
		wait := writeConflict
		if group.ForLock {
			wait = lockWait
		}
		g.Count(wait, group.Operations, group.Operations)
	}
	return unlessAnswered(g, err)
}

func withMonitorHint(err error) error {
	if err != nil && asFailure(err).Reason == ReasonDenied {
		return &Failure{Reason: ReasonDenied, Detail: "grant the role clusterMonitor to the probe's account", Answered: true}
	}
	return err
}

// decode runs a command in extended JSON, and decodes its reply.
func (s *mongodb) decode(text string, reply any) error {
	var command bson.D
	if err := bson.UnmarshalExtJSON([]byte(text), false, &command); err != nil {
		return err
	}
	answer, err := s.do("admin", command...)
	if err == nil && bson.Unmarshal(answer, reply) != nil {
		return errProtocol
	}
	return err
}

// transaction returns the UUID of the logical session, or "" outside a transaction.
func (o *mongoOperation) transaction() string {
	if b := o.Session.Data; o.Open > 0 && len(b) == 16 {
		return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
	}
	return ""
}

func (o *mongoOperation) key() string { return cmp.Or(o.transaction(), fmt.Sprint(o.OpID)) }

func (o *mongoOperation) node() locktree.Node {
	s := state.Session{
		ID: uint64(uint32(o.OpID)), State: state.SessionIdleInTransaction, User: strings.Join(o.Users, ","),
		Application: o.App, Client: o.Client,
		Age: time.Duration(o.Age) * time.Microsecond, TransactionAge: time.Duration(o.Open) * time.Microsecond,
	}
	s.Database, _, _ = strings.Cut(o.NS, ".")
	if o.Active {
		s.State = state.SessionRunning
		s.Text = state.Truncate(o.Op+" "+o.NS, maxName, "…")
	}

	if o.Waiting {
		s.Wait = lockWait
	} else if o.Conflicts > 0 {
		s.Wait = writeConflict
	}

	n := locktree.Node{Session: bounded(s), Blocked: s.Wait != ""}
	switch {
	case o.Ending:
		n.Wait = cmp.Or(n.Wait, locktree.Ending)
		return n
	case o.transaction() == "" && (o.Op == "insert" || o.Op == "update" || o.Op == "remove"):
		return n // each document commits by itself
	case o.NS == "local.oplog.rs": // it feeds a secondary
		return n
	}

	if id := o.transaction(); id != "" {
		n.EndCommand = fmt.Sprintf("db.adminCommand({killSessions: [{id: UUID(%q)}]})", id)
	} else if o.Client != "" { // internal operations must not be ended
		n.EndCommand = fmt.Sprintf("db.killOp(%d)", o.OpID)
	}
	return n
}

func (s *mongodb) addLocks(g *locktree.Graph, operations []mongoOperation) error {
	var reply struct {
		Locks []mongoLock `bson:"lockInfo"`
	}
	if err := s.decode(`{"lockInfo": 1}`, &reply); err != nil {
		return err
	}

	keys := map[int64]string{}
	for _, o := range operations {
		keys[o.OpID] = o.key()
	}

	delete(keys, 0)
	convert := func(all []mongoRequest) (out []locktree.Request) {
		for _, r := range all {
			key := cmp.Or(keys[r.Client.OpID], uuidPattern.FindString(r.Debug), fmt.Sprint(r.Client.OpID))
			out = append(out, locktree.Request{Session: key, Mode: r.Mode})
		}
		return out
	}
	for _, l := range reply.Locks {
		granted := convert(l.Granted)
		g.AddLock(locktree.Lock{Granted: granted, Pending: convert(l.Pending)})
		for _, o := range operations {
			if o.Conflicts > 0 && !o.Waiting && strings.HasSuffix(l.Resource, ", "+o.NS+"}") {
				addWriteConflict(g, o.key(), granted)
			}
		}
	}
	return nil
}

// addWriteConflict makes a write that keeps retrying wait for the older transactions in its collection.
func addWriteConflict(g *locktree.Graph, writer string, holders []locktree.Request) {
	for _, r := range holders {
		if r.Mode == "IX" && r.Session != writer && g.Nodes[r.Session].TransactionAge > g.Nodes[writer].Age {
			g.Block(writer, r.Session)
			g.Guess = true
			g.Note(noteWriteConflict)
		}
	}
}
