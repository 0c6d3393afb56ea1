package sqltext

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// mongoCollectionCommands are the commands whose first value names a collection.
var mongoCollectionCommands = set(`aggregate cloneCollectionAsCapped collMod collStats compact convertToCapped count create createIndexes
	createSearchIndexes delete deleteIndexes distinct drop dropIndexes dropSearchIndex find findAndModify findandmodify insert
	killCursors listIndexes mapReduce mapreduce reIndex update validate`)

// mongoOther contains the commands whose first value is omitted, because it is meaningless or sensitive.
var mongoOther = set(`abortTransaction authenticate buildInfo buildinfo bulkWrite commitTransaction connectionStatus connPoolStats createRole
	createUser currentOp dbHash dbStats dbstats dropAllRolesFromDatabase dropAllUsersFromDatabase dropDatabase dropRole dropUser
	endSessions explain features fsync fsyncUnlock getCmdLineOpts getDefaultRWConcern getFreeMonitoringStatus getLastError getLog
	getMore getParameter getnonce grantPrivilegesToRole grantRolesToRole grantRolesToUser hello hostInfo isMaster ismaster
	killAllSessions killOp killSessions listCollections listCommands listDatabases logRotate logout ping planCacheClear profile
	refreshSessions renameCollection replSetGetConfig replSetGetStatus replSetHeartbeat replSetInitiate replSetReconfig
	replSetStepDown replSetUpdatePosition revokePrivilegesFromRole revokeRolesFromRole revokeRolesFromUser rolesInfo saslContinue
	saslStart serverStatus setFeatureCompatibilityVersion setParameter shutdown startSession top updateRole updateUser usersInfo
	whatsmyuri`)

// mongoSecrets contains the commands that can carry passwords or authentication data.
var mongoSecrets = set("authenticate createRole createUser getnonce hello isMaster ismaster saslContinue saslStart setParameter updateRole updateUser usersInfo")

// mongoShaped contains the command fields whose structure is part of the digest.
var mongoShaped = set(
	"filter query q u sort projection pipeline updates deletes key keys hint limit skip collection fields update remove new upsert multi")

// mongoWrites are the fields that hold the statements of a write.
var mongoWrites = set("updates deletes")

// mongoBulk is how many statements of a bulk write affect the digest. The kernel hashes the same number.
const mongoBulk = 8

const mongoDepth = 6

// mongo reads a command: its name, its collection and the shape of its fields.
func (l *lexer) mongo() {
	s := bsonOf(l.text)
	cmd, ok := s.next()
	known := ok && (mongoCollectionCommands[string(cmd.name)] || mongoOther[string(cmd.name)])
	if !known {
		l.literal()
		return
	}

	l.mongoName(cmd.name)
	if mongoSecrets[string(cmd.name)] {
		return
	}
	if mongoCollectionCommands[string(cmd.name)] {
		l.mongoCollection(cmd)
	}
	if string(cmd.name) == "explain" && cmd.kind == bsonDocument {
		inner := *l
		inner.text = cmd.data
		inner.mongo()
		*l = inner
		return
	}

	for !l.stop {
		e, ok := s.next()
		if !ok {
			l.mongoSequence()
			return
		}
		if !mongoShaped[string(e.name)] || string(e.name) == "collection" && string(cmd.name) != "getMore" {
			continue
		}

		l.mongoName(e.name)
		if string(e.name) == "collection" {
			l.mongoCollection(e)
			continue
		}

		l.sign(':', false)
		if e.kind == bsonArray && mongoWrites[string(e.name)] {
			l.mongoStatements(bsonOf(e.data), false)
			continue
		}
		l.mongoValue(e, string(e.name) == "u" || string(e.name) == "update", 1)
	}
}

// mongoSequence emits the OP_MSG document sequence (section kind 1) after the command, in the same form
// as the equivalent array field.
func (l *lexer) mongoSequence() {
	section := l.text[min(max(bsonSize(bsonDocument, l.text), 0), len(l.text)):]
	if len(section) < 5 || section[0] != 1 {
		return
	}
	name, documents, ok := bytes.Cut(bsonOf(section[1:]).b, []byte{0})
	if !ok || !mongoWrites[string(name)] {
		return
	}
	l.mongoName(name)
	l.sign(':', false)
	l.mongoStatements(bson{documents}, true)
}

// mongoStatements emits the statements of a write, from an array or a document sequence. Each distinct
// shape among the first mongoBulk is emitted once, so the statement count does not affect the key. A
// truncated statement is ignored unless it is the first.
func (l *lexer) mongoStatements(s bson, sequence bool) {
	l.bracket(opening, '[')
	shapes := make([]uint64, 0, mongoBulk)
	for n := 0; n < mongoBulk && !l.stop; n++ {
		var e element
		var ok bool
		if sequence {
			e, ok = s.nextDocument()
		} else {
			e, ok = s.next()
		}
		if !ok || n > 0 && bsonSize(e.kind, e.data) > len(e.data) {
			break
		}

		p := l.lookahead()
		if shape := p.mongoElement(bsonArray, e, false, 1, 0); !slices.Contains(shapes, shape) {
			shapes = append(shapes, shape)
			l.mongoElement(bsonArray, e, false, 1, 0)
		}
	}

	if !l.stop {
		l.bracket(closing, ']')
	}
}

// mongoCollection emits e as a collection name, or a placeholder if it is not a valid name.
func (l *lexer) mongoCollection(e element) {
	if collection := e.shortString(); collection != nil {
		l.mongoName(collection)
		return
	}
	l.prev = none
	l.literal()
}

func (l *lexer) mongoName(b []byte) { l.mongoNameAs(b, b) }

// mongoNameAs hashes a name, and writes shown in its place.
func (l *lexer) mongoNameAs(b, shown []byte) {
	l.h = mix(l.h, uint64(len(b))<<8|tagQuoted)
	l.chunks(b)
	l.prev = name
	if l.keep {
		l.writeName(shown, false)
	}
}

// mongoValue emits the structure of a value. For an update it emits only the operators, because the
// updated field names can be user data.
func (l *lexer) mongoValue(e element, update bool, depth int) {
	if e.kind != bsonDocument && e.kind != bsonArray || depth > mongoDepth {
		l.prev = none
		l.literal()
		return
	}

	c := byte('{')
	d := byte('}')
	if e.kind == bsonArray {
		c = '['
		d = ']'
	}

	l.bracket(opening, c)
	s := bsonOf(e.data)
	last := uint64(0)
	for !l.stop {
		f, ok := s.next()
		if !ok {
			break
		}
		last = l.mongoElement(e.kind, f, update, depth, last)
	}

	if !l.stop {
		l.bracket(closing, d)
	}
}

// mongoElement emits a document field or an array element, and returns the hash of its shape. In an
// array or update, it omits an element whose hash equals last, the hash of the previous one.
func (l *lexer) mongoElement(in byte, f element, update bool, depth int, last uint64) uint64 {
	before := *l
	l.h = 1
	switch {
	case in == bsonArray:
		l.mongoValue(f, update, depth+1)
	case update && (len(f.name) == 0 || f.name[0] != '$'):
		l.prev = none
		l.literal()
	default:
		switch {
		case !mongoField(f.name):
			l.literal()
		case l.keep:
			l.mongoNameAs(f.name, shownKey(f.name, l.nestedKeys))
		default:
			l.mongoName(f.name)
		}

		l.sign(':', false)
		if update {
			l.literal()
		} else {
			l.nestedKeys = nestsKeys(f.name, before.nestedKeys, depth)
			l.mongoValue(f, string(f.name) == "u", depth+1)
			l.nestedKeys = before.nestedKeys
		}
	}

	shape := l.h
	if !l.stop && shape == last && (in == bsonArray || update) {
		*l = before
		return shape
	}

	l.h = mix(before.h, shape)
	return shape
}

// mongoField reports whether a field name looks like part of a schema rather than user data.
func mongoField(b []byte) bool {
	if len(b) == 0 || len(b) > 64 {
		return false
	}

	digits := 0
	for _, c := range b {
		switch k := classes[c]; {
		case c >= 0x80 || k != cWord && k != cDigit && k != cDollar && k != cDot && c != '-':
			return false
		case k == cDigit:
			digits++
		}
	}
	return digits <= 4
}

// mongoSecret reports whether text is a command in mongoSecrets or cannot be parsed.
func mongoSecret(text []byte) bool {
	s := bsonOf(text)
	cmd, ok := s.next()
	return !ok || mongoSecrets[string(cmd.name)]
}

// mongoDoes implements Does for MongoDB. A truncated aggregation counts as a write, because its last
// stage could be $out or $merge.
func mongoDoes(text []byte) Deeds {
	s := bsonOf(text)
	if cmd, ok := s.next(); !ok || string(cmd.name) != "aggregate" {
		return 0
	}

	for {
		e, ok := s.next()
		if !ok {
			return Writes
		}
		if string(e.name) != "pipeline" {
			continue
		}
		if len(e.data) < 4 || int(binary.LittleEndian.Uint32(e.data)) > len(e.data) {
			return Writes
		}

		for stages := bsonOf(e.data); ; {
			stage, ok := stages.next()
			if !ok {
				return Reads
			}
			inner := bsonOf(stage.data)
			if f, ok := inner.next(); ok && (string(f.name) == "$out" || string(f.name) == "$merge") {
				return Writes
			}
		}
	}
}
