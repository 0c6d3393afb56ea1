package main

import (
	"bufio"
	"encoding/binary"
	"net"
	"strings"
)

func serve(port string) error {
	l, err := net.Listen("tcp4", "127.0.0.1:"+port)
	if err != nil {
		return err
	}
	for {
		conn, err := l.Accept()
		if err != nil {
			return err
		}
		go answer(conn)
	}
}

func message(kind byte, body string) string {
	return string(binary.BigEndian.AppendUint32([]byte{kind}, uint32(len(body)+4))) + body
}

// answer accepts any SHA-256 login. Each statement has one text parameter and updates three rows.
func answer(conn net.Conn) {
	defer conn.Close()
	ready, done := message('Z', "I"), message('C', "UPDATE 3\x00")
	replies := map[byte]string{
		0:   message('R', "\x00\x00\x00\x0a\x00\x00\x00\x02"+strings.Repeat("ab", 36)+"\x00\x00\x08\x00"),
		'p': message('R', "\x00\x00\x00\x00") + message('K', "12345678") + ready,
		'P': message('1', ""), 'B': message('2', ""), 'C': message('3', ""),
		'D': message('t', "\x00\x01\x00\x00\x00\x19") + message('n', ""),
		'E': done, 'S': ready, 'Q': done + ready,
	}
	in, out := bufio.NewReader(conn), bufio.NewWriter(conn)
	for kind := byte(0); ; kind, _ = in.ReadByte() { // the startup message has no type
		var size int32
		if binary.Read(in, binary.BigEndian, &size) != nil {
			return
		}
		in.Discard(int(size) - 4)
		out.WriteString(replies[kind])
		if strings.IndexByte("\x00pSQ", kind) >= 0 {
			out.Flush()
		}
	}
}
