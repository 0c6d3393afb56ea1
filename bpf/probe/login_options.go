package probe

import (
	"bytes"
	"encoding/binary"
	"net"
	"net/netip"
	"strings"
)

// loginOptions extracts the application name and the character set from a login event.
func loginOptions(p Protocol, raw []byte, code uint64) (application, encoding string) {
	switch p {
	case ProtocolPostgres:
		parameters, _ := startupParameters(prefix(raw, code))
		return parameters["application_name"], parameters["client_encoding"]
	case ProtocolMySQL:
		return mysqlOptions(prefix(raw[2*sessionName:], uint64(uint32(code))), uint16(code>>32))
	}
	return "", ""
}

func prefix(raw []byte, size uint64) []byte { return raw[:min(size, uint64(len(raw)))] }

// mysqlEncodings has the collations of the character sets that the agent decodes.
var mysqlEncodings = map[uint16]string{
	24: "gb2312", 86: "gb2312", 28: "gbk", 87: "gbk", 248: "gb18030", 249: "gb18030", 250: "gb18030",
}

// mysqlOptions parses the end of a login. See mysql_names in mysql/request.h for the argument login.
func mysqlOptions(rest []byte, login uint16) (application, encoding string) {
	const withDatabase = 8 << 8 // CLIENT_CONNECT_WITH_DB
	collation := login & 0xff
	if login == 0 || login&withDatabase != 0 {
		_, rest, _ = bytes.Cut(rest, []byte{0})
	}
	if login == 0 && len(rest) >= 2 {
		collation = binary.LittleEndian.Uint16(rest)
		rest = rest[2:]
	}

	_, rest, _ = bytes.Cut(rest, []byte{0}) // the plugin
	attributes, _, _ := mysqlString(rest)
	for len(attributes) > 0 {
		key, rest, _ := mysqlString(attributes)
		value, rest, whole := mysqlString(rest)
		if whole && string(key) == "program_name" {
			application = word(value)
		}
		attributes = rest
	}
	return application, mysqlEncodings[collation]
}

// mysqlString splits b after a length-encoded string, which may be truncated.
func mysqlString(b []byte) (s, rest []byte, whole bool) {
	var size int
	switch {
	case len(b) > 0 && b[0] < 0xfb:
		size = int(b[0])
		b = b[1:]
	case len(b) > 2 && b[0] == 0xfc:
		size = int(binary.LittleEndian.Uint16(b[1:]))
		b = b[3:]
	default:
		return nil, nil, false
	}

	n := min(size, len(b))
	return b[:n], b[n:], n == size
}

// proxySource returns the client in a PROXY protocol header. It is invalid for a health check or a local socket.
func proxySource(header []byte) netip.AddrPort {
	const signature = "\r\n\r\n\x00\r\nQUIT\n\x21" // version 2, command PROXY
	var source netip.AddrPort
	switch b, v2 := bytes.CutPrefix(header, []byte(signature)); {
	case !v2:
		if f := strings.Fields(string(header)); len(f) == 6 && f[0] == "PROXY" {
			source, _ = netip.ParseAddrPort(net.JoinHostPort(f[2], f[4])) // an error leaves it invalid
		}
	case len(b) >= 15 && b[0] == 0x11:
		source = netip.AddrPortFrom(netip.AddrFrom4([4]byte(b[3:])), binary.BigEndian.Uint16(b[11:]))
	case len(b) >= 39 && b[0] == 0x21:
		source = netip.AddrPortFrom(netip.AddrFrom16([16]byte(b[3:])), binary.BigEndian.Uint16(b[35:]))
	}
	return netip.AddrPortFrom(source.Addr().Unmap().WithZone(""), source.Port())
}
