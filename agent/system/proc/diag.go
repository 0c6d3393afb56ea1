package proc

import (
	"encoding/binary"
	"fmt"
	"math"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"
)

// Sizes and offsets from include/uapi/linux/inet_diag.h and tcp.h. The kernel only appends fields to tcp_info.
const (
	// diagRequestType is TCPDIAG_GETSOCK. Unlike its successor, it covers IPv4 and IPv6 in one dump
	// (inet_diag_dump_compat in net/ipv4/inet_diag.c).
	diagRequestType = 18
	diagRequestSize = 60
	diagMessageSize = 72
	diagInfo        = 2 // INET_DIAG_INFO

	// In both inet_diag_req and inet_diag_msg.
	familyAt     = 0
	cookieAt     = 44
	localPortAt  = 4
	localAt      = 8
	remotePortAt = 6
	remoteAt     = 24
	// In inet_diag_req.
	extensionsAt = 3
	statesAt     = 52
	// In inet_diag_msg.
	stateAt = 1
	userAt  = 64
	inodeAt = 68
	// In tcp_info.
	unackedAt       = 24
	roundTripAt     = 68
	retransmittedAt = 100
	deliveredAt     = 192
	lastSentAt      = 44
	lastReceivedAt  = 52
	dataSentAt      = 156
)

// Ends identifies a connection in little memory.
type Ends struct {
	local, remote         [16]byte
	localPort, remotePort uint16
}

// EndsOf returns the Ends of a connection.
func EndsOf(local, remote netip.AddrPort) Ends {
	return Ends{local.Addr().As16(), remote.Addr().As16(), local.Port(), remote.Port()}
}

// appendRequest appends a netlink message with a struct inet_diag_req.
func (n *Network) appendRequest(b []byte, flags uint16, states States, e Ends) []byte {
	var r [diagRequestSize]byte
	local := netip.AddrFrom16(e.local).Unmap()
	remote := netip.AddrFrom16(e.remote).Unmap()
	r[familyAt] = unix.AF_INET6
	if local.Is4() {
		r[familyAt] = unix.AF_INET
	}
	if n.Statistics {
		r[extensionsAt] = 1 << (diagInfo - 1)
	}
	copy(r[localAt:], local.AsSlice())
	copy(r[remoteAt:], remote.AsSlice())
	binary.BigEndian.PutUint16(r[localPortAt:], e.localPort)
	binary.BigEndian.PutUint16(r[remotePortAt:], e.remotePort)
	binary.NativeEndian.PutUint64(r[cookieAt:], math.MaxUint64) // INET_DIAG_NOCOOKIE
	binary.NativeEndian.PutUint32(r[statesAt:], uint32(states))

	b = binary.NativeEndian.AppendUint32(b, unix.NLMSG_HDRLEN+diagRequestSize)
	b = binary.NativeEndian.AppendUint16(b, diagRequestType)
	b = binary.NativeEndian.AppendUint16(b, unix.NLM_F_REQUEST|flags)
	b = binary.NativeEndian.AppendUint64(b, 0) // sequence number and sender
	return append(b, r[:]...)
}

// parseMessage parses a struct inet_diag_msg and its attributes.
func parseMessage(m []byte) (Socket, error) {
	if len(m) < diagMessageSize {
		return Socket{}, fmt.Errorf("socket message of %d bytes is too short", len(m))
	}

	info := attribute(m[diagMessageSize:], diagInfo)
	return Socket{
		Local:          addressAt(m, localAt, localPortAt),
		Remote:         addressAt(m, remoteAt, remotePortAt),
		State:          1 << m[stateAt],
		UID:            wordAt(m, userAt),
		Inode:          uint64(wordAt(m, inodeAt)),
		Cookie:         uint64(wordAt(m, cookieAt)) | uint64(wordAt(m, cookieAt+unix.SizeofInt))<<32,
		RoundTrip:      time.Duration(min(wordAt(info, roundTripAt), math.MaxInt32)) * time.Microsecond,
		Silent:         time.Duration(min(wordAt(info, lastSentAt), wordAt(info, lastReceivedAt))) * time.Millisecond,
		Unacknowledged: wordAt(info, unackedAt),
		Retransmitted:  wordAt(info, retransmittedAt),
		Delivered:      wordAt(info, deliveredAt),
		DataSent:       wordAt(info, dataSentAt),
	}, nil
}

// attribute returns the value of a netlink attribute, or nil.
func attribute(all []byte, kind uint16) []byte {
	for len(all) >= unix.NLA_HDRLEN {
		size := int(binary.NativeEndian.Uint16(all))
		if size < unix.NLA_HDRLEN || size > len(all) {
			break
		}
		if binary.NativeEndian.Uint16(all[unix.SizeofShort:]) == kind {
			return all[unix.NLA_HDRLEN:size]
		}
		padded := (size + unix.NLA_ALIGNTO - 1) &^ (unix.NLA_ALIGNTO - 1)
		all = all[min(padded, len(all)):]
	}
	return nil
}

// wordAt returns 0 for a field that the kernel has not sent.
func wordAt(b []byte, at int) uint32 {
	if len(b) < at+unix.SizeofInt {
		return 0
	}
	return binary.NativeEndian.Uint32(b[at:])
}

func addressAt(m []byte, at, portAt int) netip.AddrPort {
	address := netip.AddrFrom16([16]byte(m[at:])).Unmap()
	if m[familyAt] == unix.AF_INET {
		address = netip.AddrFrom4([4]byte(m[at:]))
	}
	return netip.AddrPortFrom(address, binary.BigEndian.Uint16(m[portAt:]))
}
