package wire

import (
	"encoding/binary"
	"strings"
)

// OceanBase20 is a frame of OceanBase's protocol 2.0: the header of an uncompressed packet of
// the compressed protocol, one of its own with the magic 0x20AB, the payload and a checksum. In
// the payload, extra stands before the packets with its length, if there is any. Checksums of 0
// are not looked at (ob_2_0_protocol_processor.cpp).
func OceanBase20(number byte, extra string, packets []byte) []byte {
	var flags uint32
	payload := packets
	if extra != "" {
		flags = 1
		payload = join(le32(uint32(len(extra))), []byte(extra), packets)
	}
	frame := []byte{0xab, 0x20, 20, 0, 1, 0, 0, 0, 2, 0, 0, number}
	frame = binary.LittleEndian.AppendUint32(frame, uint32(len(payload)))
	frame = binary.LittleEndian.AppendUint32(frame, flags)
	return Compressed(number, join(frame, []byte{0, 0, 0, 0}, payload, []byte{0, 0, 0, 0}), false)
}

// traced is what OBProxy adds to a request: the client's address, here.
const traced = "\xd3\x07\x10\x00\x00\x00client_ip=10.0.0.1"

// proxied is a command as OBProxy sends it and OceanBase reads it: at once.
func proxied(command string) Step { return Client(OceanBase20(0, traced, Packet(0, command))) }

// forProxy is an answer as OBProxy gets it. An OK for itself stands behind all that is none.
func forProxy(packets []byte, changes string) Step {
	ok := Packet(9, "\x00\x00\x00\x02\x00\x00\x00\x00"+changes)
	return Server(OceanBase20(1, "", join(packets, ok)))
}

// obOK is an OK packet for OBProxy: an empty message ends it.
func obOK(affected byte, status uint16) []byte {
	return Packet(1, string([]byte{0, affected, 0, byte(status), byte(status >> 8), 0, 0, 0}))
}

// oceanBase are conversations with OceanBase. Those by its protocol 2.0 are of what OBProxy and
// its server do, by their sources.
func oceanBase() []Scenario {
	one := mysqlRows(1, 1, autocommit)
	rows := forProxy(one, "")
	done := Server(OceanBase20(1, "", obOK(1, autocommit)))
	closed := OceanBase20(0, "", Packet(0, "\x19\x06\x00\x00\x00"))
	long := Packet(0, "\x18\x07\x00\x00\x00\x00\x00"+strings.Repeat("\x03DROP", 200))
	insert := []Step{proxied(comPrepare + "INSERT INTO t VALUES (?)"), forProxy(preparedOK(7), "")}
	split := OceanBase20(0, traced, Packet(0, comQuery+"UPDATE t SET a=1"))
	// The server reads the first packet of a connection in pieces of 36 bytes.
	login := greeted(0x81a285)
	response := join(login[1].Pieces...)
	login[1] = Client(response[:36], response[36:])
	return []Scenario{
		{Name: "OceanBase: hints", Steps: []Step{asked(comQuery + "/*+ parallel(4) */ SELECT 1"), Server(one),
			asked(comQuery + "select /*+ query_timeout(1000) */ 1"), Server(one)}, Want: map[string]uint64{"select": 2}},
		{Name: "OceanBase 2.0: text",
			Calls: ReadWrite,
			Steps: []Step{proxied(comQuery + "SELECT 1"), rows, proxied("\x0e"), done, proxied("\x02db"), done, proxied("\x01")},
			Want:  map[string]uint64{"select": 1, "ping": 1, "set": 1}},
		{Name: "OceanBase 2.0: rows written",
			Calls:  ReadWrite,
			Steps:  []Step{proxied(comQuery + "DELETE FROM t"), Server(OceanBase20(1, "changes", obOK(4, autocommit)))},
			Want:   map[string]uint64{"delete": 1},
			Detail: Detail{Rows: 4}},
		{Name: "OceanBase 2.0: a client without a proxy", Calls: ReadWrite, Steps: []Step{
			Client(OceanBase20(0, "", Packet(0, comQuery+"SELECT 1"))), Server(OceanBase20(1, "", one)),
			Client(OceanBase20(0, "", Packet(0, comQuery+"BURN t"))), Server(OceanBase20(1, "", mysqlError(1, 1064, "42000")))},
			Want: map[string]uint64{"select": 1, "other!": 1}, Detail: Detail{Codes: []string{"1064"}}},
		{Name: "OceanBase 2.0: a prepared statement",
			Calls: ReadWrite,
			Steps: []Step{
				insert[0], insert[1], proxied(executed(7)), done, proxied(executed(7)), done, Client(closed), Pause(),
				proxied("\x0e"), done,
			},
			Want:   map[string]uint64{"prepare": 1, "insert": 2, "ping": 1},
			Detail: Detail{Rows: 3}},
		{Name: "OceanBase 2.0: a statement closed with the next request",
			Calls: ReadWrite,
			Steps: []Step{insert[0], insert[1], Client(join(closed, closed, OceanBase20(0, traced, Packet(0, executed(7))))), done,
				Client(join(closed, split[:70]), split[70:]), done},
			Want:   map[string]uint64{"prepare": 1, "insert": 1, "update": 1},
			Detail: Detail{Rows: 2}},
		{Name: "OceanBase 2.0: long data in several frames", Calls: ReadWrite, Steps: []Step{insert[0], insert[1],
			Client(OceanBase20(0, traced, long[:600])), Client(OceanBase20(1, "", long[600:800])[:100], OceanBase20(1, "",
				long[600:800])[100:]), Client(OceanBase20(2, "", long[800:len(long)-3])), Client(OceanBase20(3, "", long[len(long)-3:])),
			Pause(), proxied(executed(7)), done}, Want: map[string]uint64{"prepare": 1, "insert": 1}, Detail: Detail{Rows: 1}},
		{Name: "OceanBase 2.0: an error",
			Calls:  ReadWrite,
			Steps:  []Step{proxied(comQuery + "SELECT * FROM nothing"), forProxy(mysqlError(1, 1146, "42S02"), "\x05trace")},
			Want:   map[string]uint64{"select!": 1},
			Detail: Detail{Codes: []string{"1146"}}},
		{Name: "OceanBase 2.0: an error behind rows", Calls: ReadWrite, Steps: []Step{
			proxied(comQuery + "SELECT f(a) FROM t"), forProxy(join(one[:len(one)-9], mysqlError(5, 1317, "70100")), "\x05trace"),
			proxied(comQuery + "SELECT f(a) FROM t"), Server(OceanBase20(1, "", one[:len(one)-9])),
			forProxy(mysqlError(5, 1317, "70100"), "")},
			Want: map[string]uint64{"select!": 2}, Detail: Detail{Codes: []string{"1317", "1317"}}},
		{Name: "OceanBase 2.0: a transaction that a SELECT opens",
			Calls: ReadWrite,
			Steps: []Step{proxied(comQuery + "SELECT 1 FOR UPDATE"), forProxy(mysqlRows(1, 1, inTransaction), ""),
				proxied(comQuery + "COMMIT"), Server(OceanBase20(1, "", obOK(0, autocommit)))},
			Want:   map[string]uint64{"select": 1, "txn": 1},
			Detail: Detail{Transactions: []string{"commit"}}},
		{Name: "OceanBase 2.0: a request in two pieces",
			Calls:  ReadWrite,
			Steps:  []Step{Client(split[:20], split[20:]), done, Client(split[:70], split[70:80], split[80:]), done},
			Want:   map[string]uint64{"update": 2},
			Detail: Detail{Rows: 2}},
		{Name: "OceanBase 2.0: a login", Calls: ReadWrite, Steps: append(login, proxied(comQuery+"SELECT 1"), rows),
			Want: map[string]uint64{"auth": 1, "select": 1}},
		{Name: "OceanBase 2.0: compressed by its proxy",
			Calls: ReadWrite,
			Steps: []Step{
				Client(Compressed(0, OceanBase20(0, traced, Packet(0, comQuery+"SELECT 1"))[7:], true)),
				Server(Compressed(1, OceanBase20(1, "", one)[7:], true)),
			},
			Want: map[string]uint64{"other": 1}},
	}
}
