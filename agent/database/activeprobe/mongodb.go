package activeprobe

import (
	"cmp"
	"crypto/md5" // what SCRAM-SHA-1 of MongoDB takes for a password
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/xdg-go/scram"
	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// greetMongoDB sends the hello command, which requires no login.
func greetMongoDB(conn net.Conn, t Target) error {
	if t.usesTLS() {
		return greetTLS(conn)
	}
	_, err := (&mongodb{conn: conn}).hello()
	return err
}

// loginMongoDB logs in to MongoDB. It uses the probe's database as the authentication database.
func loginMongoDB(conn net.Conn, t Target, l *Login) (session, error) {
	conn, err := withTLS(conn, t, l)
	if err != nil {
		return nil, err
	}

	s := &mongodb{conn: conn}
	db := cmp.Or(t.Spec.Database, "admin")
	// The server accepts client metadata only in the first hello.
	client := bson.D{
		{
			Key:   "application",
			Value: bson.D{{Key: "name", Value: "mooring"}},
		}, {Key: "driver", Value: bson.D{{Key: "name", Value: "mooring"}, {Key: "version", Value: "1"}}},
		{Key: "os", Value: bson.D{{Key: "type", Value: "Linux"}}},
	}
	h, err := s.hello(bson.E{Key: "client", Value: client}, bson.E{Key: "saslSupportedMechs", Value: db + "." + l.Username})
	if err != nil {
		return nil, err
	}

	is := func(name string) bool { v, _ := h.Lookup(name).BooleanOK(); return v }
	switch router, _ := h.Lookup("msg").StringValueOK(); {
	case is("arbiterOnly"):
		return s, nil // an arbiter has no accounts and reports its state without a login
	case !is("isWritablePrimary") && !is("ismaster") && !is("secondary") && router == "":
		// The member may not have replicated the accounts yet, and would reject a correct password.
		return nil, &Failure{Reason: ReasonStarting, Detail: "the server is neither primary nor secondary yet"}
	}

	var can []string
	if list, ok := h.Lookup("saslSupportedMechs").ArrayOK(); ok {
		values, err := list.Values()
		if err != nil {
			return nil, errProtocol
		}
		for _, v := range values {
			name, _ := v.StringValueOK()
			can = append(can, name)
		}
	}
	return s, s.authenticate(db, l, can)
}

// mongodb is a session with MongoDB. It needs no heartbeat, because a primary writes its own every ten
// seconds.
type mongodb struct {
	conn net.Conn
	last uint32
	// noDefaultConcern is true once the server has declined to report it, as a member of a shard does.
	noDefaultConcern bool
}

// mongoMessage is the OP_MSG opcode of MongoDB 3.6 and later (src/mongo/rpc/op_msg.h). mongoHeaderSize is the
// size of the fields before the document: length, requestID, responseTo, opcode, flags and section kind.
const (
	mongoMessage    = 2013
	mongoHeaderSize = 21
)

// do runs one command and returns the reply.
func (s *mongodb) do(db string, command ...bson.E) (bson.Raw, error) {
	asked, err := bson.Marshal(append(bson.D(command), bson.E{Key: "$db", Value: db}))
	if err != nil {
		return nil, &Failure{Reason: ReasonError, Detail: "the command cannot be encoded"}
	}

	s.last++
	order := binary.LittleEndian
	message := make([]byte, mongoHeaderSize, mongoHeaderSize+len(asked))
	order.PutUint32(message, uint32(mongoHeaderSize+len(asked)))
	order.PutUint32(message[4:], s.last)
	order.PutUint32(message[12:], mongoMessage)
	if _, err := s.conn.Write(append(message, asked...)); err != nil {
		return nil, transportFailure(err)
	}

	var front [mongoHeaderSize]byte
	if _, err := io.ReadFull(s.conn, front[:]); err != nil {
		return nil, transportFailure(err)
	}

	size := order.Uint32(front[:])
	if size < mongoHeaderSize || size > maxReply || order.Uint32(front[8:]) != s.last || order.Uint32(front[12:]) != mongoMessage ||
		order.Uint32(front[16:]) != 0 || front[20] != 0 {
		return nil, errProtocol
	}

	answer := make(bson.Raw, size-mongoHeaderSize)
	if _, err := io.ReadFull(s.conn, answer); err != nil {
		return nil, transportFailure(err)
	}
	if answer.Validate() != nil {
		return nil, errProtocol
	}
	if ok, _ := answer.Lookup("ok").AsInt64OK(); ok != 1 {
		return nil, mongoFailure(answer)
	}
	return answer, nil
}

// mongoFailure classifies an error by its code (src/mongo/base/error_codes.yml).
func mongoFailure(answer bson.Raw) error {
	code, ok := answer.Lookup("code").AsInt64OK()
	if !ok {
		return errProtocol
	}

	f := &Failure{Reason: ReasonError, Detail: fmt.Sprintf("error %d", code), Answered: true}
	switch code {
	case 18, 11, 334: // AuthenticationFailed, UserNotFound, MechanismUnavailable
		f.Reason = ReasonAuth
	case 13:
		f.Reason = ReasonDenied
	case 50, 262:
		f.Reason = ReasonTimeout
	case 91, 11600, 11602:
		f.Reason = ReasonStarting
	case 10107, 13435:
		f.Reason = ReasonReadOnly
	}
	return f
}

// noCommand is CommandNotFound. Servers before 4.4.2 have isMaster instead of hello.
const noCommand = "error 59"

// hello queries the server's role and capabilities.
func (s *mongodb) hello(more ...bson.E) (bson.Raw, error) {
	more = append(more, bson.E{Key: "maxTimeMS", Value: serverTimeout.Milliseconds()})
	h, err := s.do("admin", slices.Concat([]bson.E{{Key: "hello", Value: 1}}, more)...)
	var f *Failure
	if errors.As(err, &f) && f.Detail == noCommand {
		h, err = s.do("admin", slices.Concat([]bson.E{{Key: "isMaster", Value: 1}}, more)...)
	}
	return h, err
}

// authenticate logs in with SCRAM, which does not send the password.
func (s *mongodb) authenticate(db string, l *Login, can []string) error {
	name := "SCRAM-SHA-256"
	password := unsafeString(l.Password)
	prepare := scram.SHA256.NewClient
	if !slices.Contains(can, name) && slices.Contains(can, "SCRAM-SHA-1") {
		sum := md5.Sum([]byte(l.Username + ":mongo:" + password))
		name = "SCRAM-SHA-1"
		password = hex.EncodeToString(sum[:])
		prepare = scram.SHA1.NewClientUnprepped
	}
	client, err := prepare(l.Username, password, "")
	if err != nil {
		return &Failure{Reason: ReasonSecret, Detail: "username or password contains characters that MongoDB does not allow"}
	}
	talk := client.NewConversation()
	command := []bson.E{{Key: "saslStart", Value: 1}, {Key: "mechanism", Value: name}}
	payload := []byte(nil)
	for {
		if !iterationsWithinLimit(payload) {
			return errProtocol
		}
		message, err := talk.Step(string(payload))
		if err != nil {
			return &Failure{Reason: ReasonAuth, Detail: "the server could not prove that it knows the password"}
		}
		answer, err := s.do(db, append(command, bson.E{Key: "payload", Value: []byte(message)})...)
		if err != nil {
			return err
		}
		var ok bool

		_, payload, ok = answer.Lookup("payload").BinaryOK()
		if !ok {
			return errProtocol
		}

		if done, _ := answer.Lookup("done").BooleanOK(); done {
			if talk.Done() {
				return nil
			}
			if _, err := talk.Step(string(payload)); err != nil || !talk.Valid() {
				return &Failure{Reason: ReasonAuth, Detail: "the server could not prove that it knows the password"}
			}
			return nil
		}
		command = []bson.E{{Key: "saslContinue", Value: 1}, {Key: "conversationId", Value: answer.Lookup("conversationId")}}
	}
}

// iterationsWithinLimit reports whether the SCRAM iteration count is within the limit. The server chooses the count
// (i= in RFC 5802). The default is 15,000.
func iterationsWithinLimit(payload []byte) bool {
	for part := range strings.SplitSeq(string(payload), ",") {
		if text, ok := strings.CutPrefix(part, "i="); ok {
			n, err := strconv.Atoi(text)
			return err == nil && n <= maxHashIterations
		}
	}
	return true
}

const membersUnreadable = "replication cannot be read: grant the role clusterMonitor"

// Read implements session.
func (s *mongodb) Read() (reading, error) {
	h, err := s.hello()
	if err != nil {
		return reading{}, err
	}

	r := roleOf(h)
	if r.role != state.RoleReplica {
		return r, nil
	}
	if r.votes == nil {
		r.votes, err = s.ownVote(h)
		if err != nil {
			return reading{}, err
		}
	}

	members, err := s.do("admin", bson.E{Key: "replSetGetStatus", Value: 1}, bson.E{Key: "maxTimeMS", Value: serverTimeout.Milliseconds()})
	var f *Failure
	switch {
	case errors.As(err, &f) && f.Answered:
		r.partial = f
		r.note = membersUnreadable
	case err != nil:
		return reading{}, err
	default:
		voters, _ := members.Lookup("votingMembersCount").AsInt64OK()
		r.lag = memberLag(members)
		r.voters = int(voters)
	}
	return r, nil
}

// ownVote looks up the member in the replica set's configuration. It returns nil if that cannot be read.
func (s *mongodb) ownVote(hello bson.Raw) (*bool, error) {
	config, err := s.do("admin",
		bson.E{Key: "replSetGetConfig", Value: 1}, bson.E{Key: "maxTimeMS", Value: serverTimeout.Milliseconds()})
	if f, ok := errors.AsType[*Failure](err); ok && f.Answered {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return voteIn(config, hello), nil
}

func voteIn(config, hello bson.Raw) *bool {
	list, _ := config.Lookup("config", "members").ArrayOK()
	members, _ := list.Values()
	for _, v := range members {
		m, _ := v.DocumentOK()
		if votes, ok := m.Lookup("votes").AsInt64OK(); ok && m.Lookup("host").Equal(hello.Lookup("me")) {
			return new(votes > 0)
		}
	}
	return nil
}

// roleOf parses a hello reply. Routers, arbiters and members that are not ready have no role.
func roleOf(h bson.Raw) reading {
	is := func(name string) bool { v, _ := h.Lookup(name).BooleanOK(); return v }
	if kind, _ := h.Lookup("msg").StringValueOK(); kind == "isdbgrid" {
		return reading{}
	}

	writes := is("isWritablePrimary") || is("ismaster")
	readOnly := !writes
	r := reading{readOnly: &readOnly}
	r.replication.Group, _ = h.Lookup("setName").StringValueOK()
	switch {
	case writes:
		r.role = state.RolePrimary
	case is("secondary"):
		r.role = state.RoleReplica
		r.replication.Upstream, _ = h.Lookup("primary").StringValueOK()
	}

	if r.replication.Group == "" {
		if is("isreplicaset") { // it was removed from its set, or has no configuration
			r.copy = state.CopyRecovering
		}
		return r
	}
	// Only a member with priority 0, which is passive, can lack a vote.
	if !is("passive") {
		r.votes = new(true)
	}

	switch {
	case is("arbiterOnly"):
		r.copy = state.CopyNoData
	case r.role == "":
		r.copy = state.CopyRecovering
	case !writes && r.replication.Upstream == "":
		r.copy = state.CopyStopped
	case is("passive"):
		r.copy = state.CopyPassive
	}
	return r
}

// memberLag returns the time between the last operations that the primary and this member applied.
// It returns nil if either is unknown.
func memberLag(status bson.Raw) *time.Duration {
	const primary = 1
	var own, source time.Time
	list, _ := status.Lookup("members").ArrayOK()
	members, err := list.Values()
	if err != nil {
		return nil
	}

	for _, v := range members {
		m, ok := v.DocumentOK()
		if !ok {
			return nil
		}

		// The precision is milliseconds, or seconds before MongoDB 5.
		at, ok := m.Lookup("lastAppliedWallTime").TimeOK()
		if !ok {
			at, _ = m.Lookup("optimeDate").TimeOK()
		}
		if is, _ := m.Lookup("state").AsInt64OK(); is == primary {
			source = at
		}
		if self, _ := m.Lookup("self").BooleanOK(); self {
			own = at
		}
	}

	if own.Unix() <= 0 || source.Unix() <= 0 {
		return nil
	}

	lag := max(0, source.Sub(own))
	return &lag
}

// Write implements session.
func (s *mongodb) Write(string) error {
	return &Failure{Reason: ReasonEngine, Detail: "heartbeats are not supported for MongoDB"}
}

// Close implements session.
func (s *mongodb) Close() {}

// execute implements querier. The first word is a command for the admin database in extended JSON. The other
// words are slash-separated paths of the reply fields to return. The empty path selects the whole reply, in JSON.
func (s *mongodb) execute(words ...string) ([][]string, error) {
	var command bson.D
	if err := bson.UnmarshalExtJSON([]byte(words[0]), false, &command); err != nil {
		return nil, &Failure{Reason: ReasonError, Detail: "the command is not valid JSON", Answered: true}
	}

	db := "admin"
	if last := len(command) - 1; last > 0 && command[last].Key == "$db" {
		db = fmt.Sprint(command[last].Value)
		command = command[:last]
	}

	answer, err := s.do(db, command...)
	if err != nil {
		return nil, err
	}

	row := make([]string, len(words)-1)
	for i, path := range words[1:] {
		v := answer.Lookup(strings.Split(path, "/")...)
		if path == "" {
			text, _ := bson.MarshalExtJSON(answer, false, false) // the reply was validated
			row[i] = string(text)
		} else if n, ok := v.AsInt64OK(); ok {
			row[i] = strconv.FormatInt(n, 10)
		} else if text, ok := v.StringValueOK(); ok {
			row[i] = text
		}
	}
	return [][]string{row}, nil
}
