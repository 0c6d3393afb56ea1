package wire

import (
	"fmt"
	"strings"
)

// RESP is a command as clients of Redis send it.
func RESP(words ...string) []byte {
	var b strings.Builder
	fmt.Fprintf(&b, "*%d\r\n", len(words))
	for _, w := range words {
		fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(w), w)
	}
	return []byte(b.String())
}

// Redis are the scenarios of RESP2 and RESP3.
func Redis() []Scenario {
	say := func(text string) Step { return Server([]byte(text)) }
	ok := say("+OK\r\n")
	// What the server reads next looks like a command of a replica.
	cut := join(RESP("SET", "k", strings.Repeat("v", 16384-56)), RESP("SET", "k", "a sync"), RESP("SET", "k", "v"))
	list := []Scenario{
		{Name: "a pipeline longer than the server's buffer",
			Steps:  []Step{Client(cut[:16384]), ok, Client(cut[16384:]), say("+OK\r\n+OK\r\n"), Client(RESP("GET", "k")), say("$-1\r\n")},
			Want:   map[string]uint64{"write": 2, "read": 1},
			Detail: Detail{Statements: 4, FallbackStatements: 3}},
		{Name: "one longer than the client's, cut before a key", Steps: []Step{
			Client(append(RESP("SET", "k", strings.Repeat("v", 8000)), "*3\r\n$3\r\nSET\r\n$12\r\n"...)), ok,
			Client([]byte("auth:token:7\r\n$1\r\nv\r\n")), ok},
			Want: map[string]uint64{"write": 2}},
		{Name: "lines, one of them long",
			Steps: []Step{Client([]byte("SET k " + strings.Repeat("v", 8000) + "\r\n")), ok, Client([]byte("FLUSHALL\r\n")), ok},
			Want:  map[string]uint64{"write": 1, "admin": 1}},
		{Name: "a reader of a stream, which waits",
			Steps: []Step{
				Client(RESP("XREADGROUP", "GROUP", "g", "c", "BLOCK", "0", "STREAMS", "s", ">")), say("*0\r\n"),
				Client(RESP("WAIT", "1", "0")), say(":1\r\n"),
			},
			Want: map[string]uint64{}},
		{Name: "commands that their beginning does not tell",
			Steps: []Step{Client(RESP("HGETALL", "h")), say("*0\r\n"), Client(RESP("HGETDEL", "h", "FIELDS", "1", "f")), say("*0\r\n"),
				Client(RESP("SWAPDB", "0", "1")), ok, Client(RESP("SLAVEOF", "NO", "ONE")), ok},
			Want: map[string]uint64{"read": 1, "write": 2, "admin": 1}},
		{Name: "commands one by one",
			Steps: []Step{
				Client(RESP("SET", "k", "v")), ok, Client(RESP("GET", "k")), say("$1\r\nv\r\n"), Client([]byte("PING\r\n")),
				say("+PONG\r\n"),
			},
			Want: map[string]uint64{"write": 1, "read": 1, "ping": 1}},
		{Name: "a pipeline",
			Steps:  []Step{Client(join(RESP("GET", "a"), RESP("GET", "b"), RESP("GET", "c"))), say("$-1\r\n$-1\r\n$-1\r\n")},
			Want:   map[string]uint64{"read": 1},
			Detail: Detail{Statements: 3}},
		{Name: "an error in the middle of a pipeline",
			Steps: []Step{
				Client(join(RESP("GET", "a"), RESP("GET", "b"), RESP("GET", "c"))), say("$-1\r\n-WRONGTYPE Operation\r\n$1\r\nx\r\n"),
			},
			Want:   map[string]uint64{"read!": 1},
			Detail: Detail{Statements: 3, Codes: []string{"WRONGTYPE"}}},
		{Name: "a value with a list",
			Steps:  []Step{Client(join(RESP("GET", "a"), RESP("GET", "b"))), say("$-1\r\n$18\r\npayees:\n-SMITH 100\r\n")},
			Want:   map[string]uint64{"read": 1},
			Detail: Detail{Statements: 2}},
		{Name: "a word that Redis does not have", Steps: []Step{Client(RESP("EVAL", "x", "0")), say("-SMITH has no money\r\n")},
			Want: map[string]uint64{"call!": 1}, Detail: Detail{Codes: []string{""}}},
		{Name: "a value like an error",
			Steps: []Step{
				Client(join(RESP("GET", "a"), RESP("GET", "*"))), say("$-1\r\n$11\r\n-ERR no one\r\n"), Client(RESP("KEYS", "*")),
				say("*0\r\n"),
			},
			Want:   map[string]uint64{"read": 2},
			Detail: Detail{Statements: 3}},
		{Name: "a client that wants no replies",
			Steps:  []Step{Client(RESP("CLIENT", "REPLY", "OFF")), Client(RESP("SET", "k", "v")), Client(RESP("SET", "k", "v"))},
			Want:   map[string]uint64{},
			Detail: Detail{Stream: true}},
		{Name: "a client that wants replies",
			Steps: []Step{
				Client(RESP("CLIENT", "REPLY", "ON")), ok, Client([]byte("client reply on\r\n")), ok, Client(RESP("SET", "k", "v")), ok,
			},
			Want: map[string]uint64{"set": 2, "write": 1}},
		{Name: "TLS, received as libssl does: the head of a record and the rest",
			Steps: []Step{
				Client([]byte("\x16\x03\x03\x00\x07"), []byte("GET k\r\n")), say("\x14\x03\x03\x00\x01\x01"),
				Client([]byte("\x17\x03\x03\x00\x07"), []byte("GET k\r\n")), say("\x17\x03\x03\x00\x07+OK....")},
			Want: map[string]uint64{"tls": 1}},
		{Name: "what only begins like TLS",
			Steps: []Step{
				Client([]byte("\x16\x03\x03\r\n")), say("-ERR unknown command\r\n"), Client(RESP("SET", "k", "v")), ok},
			Want: map[string]uint64{"write": 1}},
		{
			Name:  "blank lines before a command",
			Steps: []Step{Client(append([]byte("\r\n \t\r\n\n"), RESP("SET", "k", "v")...)), ok},
			Want:  map[string]uint64{"write": 1},
		},
		{Name: "a pause", Steps: []Step{Client(RESP("GET", "k")), say("$-1\r\n"), Pause(), Client(RESP("GET", "k")), say("$-1\r\n")},
			Want: map[string]uint64{"read": 2}},
		{Name: "a value in several sends, one of which begins like an error",
			Steps:  []Step{Client(RESP("GET", "k")), say("$12\r\n"), say("a\r\n"), Pause(), say("-ERR none\r\n")},
			Want:   map[string]uint64{"read": 1},
			Detail: Detail{Waits: true}},
		{Name: "elements in several sends, each behind what announces it",
			Steps: []Step{Client(RESP("KEYS", "*")), say("*2\r\n"), Pause(), say("$1\r\na\r\n$20000\r\n"),
				Pause(), say(strings.Repeat("v", 20000) + "\r"), Pause(), say("\n")},
			Want:   map[string]uint64{"read": 1},
			Detail: Detail{Waits: true}},
		{Name: "an error in the last send of a pipeline",
			Steps: []Step{
				Client(join(RESP("GET", "a"), RESP("GET", "b"))), say("$5\r\nab"), Pause(), say("cde\r\n-WRONGTYPE Operation\r\n"),
			},
			Want:   map[string]uint64{"read!": 1},
			Detail: Detail{Statements: 2, Codes: []string{"WRONGTYPE"}, Waits: true}},
		{Name: "what is said unasked behind a long reply",
			Steps: []Step{Client(RESP("LRANGE", "l", "0", "-1")), say("*1\r\n$16000\r\n" + strings.Repeat("v", 16000) + "\r\n"),
				Pause(), say(">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nl\r\n")},
			Want: map[string]uint64{"read": 1}},
		{Name: "MULTI in one go",
			Steps:  []Step{Client(join(RESP("MULTI"), RESP("SET", "k", "v"), RESP("EXEC"))), say("+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n")},
			Want:   map[string]uint64{"txn": 1},
			Detail: Detail{Statements: 3}},
		{Name: "MULTI step by step",
			Steps: []Step{
				Client(RESP("MULTI")), ok, Client(RESP("INCR", "k")), say("+QUEUED\r\n"), Client(RESP("EXEC")), say("*1\r\n:1\r\n"),
			},
			Want: map[string]uint64{"txn": 2, "write": 1}},
		{Name: "a subscription", Steps: []Step{Client(RESP("SUBSCRIBE", "c")), say("*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n"),
			say("*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1\r\nx\r\n")}, Want: map[string]uint64{}, Detail: Detail{Stream: true}},
		{Name: "a subscription that ends", Steps: []Step{Client(RESP("SUBSCRIBE", "c")), say("*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n"),
			Client(RESP("UNSUBSCRIBE", "c")), say("*3\r\n$11\r\nunsubscribe\r\n$1\r\nc\r\n:0\r\n"), Client(RESP("SET", "k", "v")), ok},
			Want: map[string]uint64{"other": 1, "write": 1}},
		{
			Name:  "MONITOR that is refused",
			Steps: []Step{Client(RESP("MONITOR")), say("-NOPERM no\r\n"), Client(RESP("SET", "k", "v")), ok},
			Want:  map[string]uint64{"write": 1},
		},
		{Name: "a replica that is refused",
			Steps:  []Step{Client(RESP("PSYNC", "?", "-1")), say("-NOPERM no\r\n"), Client(RESP("SET", "k", "v")), ok},
			Want:   map[string]uint64{"admin!": 1, "write": 1},
			Detail: Detail{Codes: []string{"NOPERM"}}},
		{Name: "another node of a cluster",
			Steps: []Step{Client([]byte("RCmb\x00\x00\x00\x0c"), []byte("\x00\x01ab")), say("RCmb\x00\x00\x00\x0c\x00\x01ab"),
				Client([]byte("RCmb\x00\x00\x00\x0c"), []byte("\x00\x01ab")), say("RCmb\x00\x00\x00\x0c\x00\x01ab")},
			Want: map[string]uint64{}},
		{Name: "a client that only begins like one",
			Steps:  []Step{Client([]byte("RCmb\r\n")), say("-ERR unknown command\r\n"), Client(RESP("SET", "k", "v")), ok},
			Want:   map[string]uint64{"other!": 1, "write": 1},
			Detail: Detail{Codes: []string{"ERR"}}},
		{
			Name:   "MONITOR",
			Steps:  []Step{Client(RESP("MONITOR")), ok, say("+1 [0 x] \"GET\" \"k\"\r\n")},
			Want:   map[string]uint64{},
			Detail: Detail{Stream: true},
		},
		{
			Name:   "a replica",
			Steps:  []Step{Client(RESP("PSYNC", "?", "-1")), say("+FULLRESYNC x 0\r\n"), say("$3\r\nabc")},
			Want:   map[string]uint64{},
			Detail: Detail{Stream: true},
		},
		{Name: "a replica whose handshake was not seen", Steps: []Step{
			Client(RESP("REPLCONF", "ACK", "0")), say(string(RESP("SET", "k", "v"))),
			Client(RESP("REPLCONF", "ACK", "27", "FACK", "0")), say(string(RESP("PING"))),
		}, Want: map[string]uint64{}, Detail: Detail{Stream: true}},
		{Name: "a client that imitates a replica", Steps: []Step{
			Client(RESP("REPLCONF", "capa", "eof")), ok,
			Client(RESP("REPLCONF", "ACK", "0")), Client(RESP("REPLICAOF", "NO", "ONE")), ok,
		}, Want: map[string]uint64{"admin": 2}},
		{Name: "a pop that waits", Steps: []Step{Client(RESP("BLPOP", "k", "0")), say("*2\r\n$1\r\nk\r\n$1\r\nv\r\n")},
			Want: map[string]uint64{}},
		{Name: "a pop that fails", Steps: []Step{
			Client(RESP("BLPOP", "k", "0")), say("*-1\r\n"), Client(RESP("BLPOP", "k", "0")), say("-WRONGTYPE Operation\r\n"),
			Client(RESP("XREADGROUP", "GROUP", "g", "c", "BLOCK", "0", "STREAMS", "s", ">")), say("-NOGROUP No such key\r\n"),
		}, Want: map[string]uint64{"other!": 1, "write!": 1}, Detail: Detail{Codes: []string{"WRONGTYPE", "NOGROUP"}}},
		{
			Name:   "an error",
			Steps:  []Step{Client(RESP("INCR", "k")), say("-WRONGTYPE Operation\r\n")},
			Want:   map[string]uint64{"write!": 1},
			Detail: Detail{Codes: []string{"WRONGTYPE"}},
		},
		{Name: "cluster redirects", Steps: []Step{Client(RESP("SET", "k", "v")), say("-MOVED 7629 127.0.0.1:7001\r\n"),
			Client(RESP("GET", "k")), say("-ASK 7629 127.0.0.1:7001\r\n"), Client(RESP("GET", "a")), say("$-1\r\n"),
			Client(join(RESP("GET", "a"), RESP("GET", "k"))), say("$-1\r\n-MOVED 7629 127.0.0.1:7001\r\n")},
			Want: map[string]uint64{"write": 1, "read": 3}, Detail: Detail{Codes: []string{"MOVED", "ASK", "MOVED"}}},
		{Name: "an error after a redirect",
			Steps:  []Step{Client(join(RESP("GET", "k"), RESP("GET", "a"))), say("-MOVED 7629 127.0.0.1:7001\r\n-WRONGTYPE Operation\r\n")},
			Want:   map[string]uint64{"read!": 1},
			Detail: Detail{Codes: []string{"MOVED", "WRONGTYPE"}, FallbackCodes: []string{"WRONGTYPE"}}},
		{Name: "an error of RESP3",
			Steps:  []Step{Client(RESP("INCR", "k")), say("!13\r\nWRONGTYPE bad\r\n")},
			Want:   map[string]uint64{"write!": 1},
			Detail: Detail{Codes: []string{"WRONGTYPE"}}},
		{Name: "RESP3",
			Steps: []Step{Client(RESP("HELLO", "3")), say("%1\r\n$5\r\nproto\r\n:3\r\n"), Client(RESP("HGETALL", "h")),
				say("%1\r\n$1\r\na\r\n#t\r\n"),
				say(">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nh\r\n")},
			Want: map[string]uint64{"set": 1, "read": 1}},
		{Name: "one client too many", Steps: []Step{say("-ERR max number of clients reached\r\n")},
			Want: map[string]uint64{"auth!": 1}, Detail: Detail{Codes: []string{"ERR"}}},
		{Name: "the protected mode", Steps: []Step{say("-DENIED Redis is running in protected mode\r\n")},
			Want: map[string]uint64{"auth!": 1}, Detail: Detail{Codes: []string{"DENIED"}}},
		{Name: "the end of a reply from before", Steps: []Step{say("-ERR no such key\r\n")}, Want: map[string]uint64{}},
		{Name: "a login",
			Steps:  []Step{Client(RESP("AUTH", "secret")), say("-WRONGPASS no\r\n"), Client(RESP("GET", "k")), say("-NOAUTH no\r\n")},
			Want:   map[string]uint64{"auth!": 1, "read!": 1},
			Detail: Detail{Codes: []string{"WRONGPASS", "NOAUTH"}}},
		{Name: "a long value in pieces",
			Steps: []Step{
				Client(RESP("SET", "k", strings.Repeat("v", 40000))[:16384], RESP("SET", "k", strings.Repeat("v", 40000))[16384:]), ok,
			},
			Want: map[string]uint64{"write": 1}},
	}
	for i := range list {
		list[i].Calls = ReadWrite
	}
	return list
}
