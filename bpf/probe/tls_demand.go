package probe

import (
	"crypto/tls"
	"fmt"
	"time"
)

const (
	// uprobesAfter is how many unread requests attach the uprobes. A port scan sends fewer.
	uprobesAfter = 8
	// uprobesLinger is how long they stay after the last connection that needs them, for clients that reconnect.
	uprobesLinger = 30 * time.Second
)

// uprobeNeed follows the connections of a server that cannot be read in place.
type uprobeNeed struct {
	// wanted is true while there are any.
	wanted bool
	// latest is the kernel's count of their requests, and past the part that no longer matters.
	latest, past uint32
	// active is when such a connection was last open, or sent a request.
	active time.Time
}

func (n uprobeNeed) after(d *queryCoreUprobeDemand, now time.Time) uprobeNeed {
	if d.Open > 0 || d.Requests != n.latest {
		n.latest = d.Requests
		n.active = now
	}
	if now.Sub(n.active) >= uprobesLinger {
		n.wanted = false
		n.past = n.latest
	}
	n.wanted = n.wanted || n.latest-n.past >= uprobesAfter
	return n
}

// neededBy describes the last connection that could not be read in place, as far as it is known.
func neededBy(d *queryCoreUprobeDemand) string {
	who := "a client"
	if client := addrPort(uint8(d.Family), d.Address, 0).Addr(); client.IsValid() {
		who = "client " + client.String()
	}
	if d.Cipher == 0 {
		return who
	}
	return fmt.Sprintf("%s with %s", who, cipherName(d.Cipher))
}

// otherCiphers has common suites that package tls does not name: those of RFC 8998 and GB/T 38636, and some with CBC.
var otherCiphers = map[uint16]string{
	0x0033: "TLS_DHE_RSA_WITH_AES_128_CBC_SHA",
	0x0039: "TLS_DHE_RSA_WITH_AES_256_CBC_SHA",
	0x003d: "TLS_RSA_WITH_AES_256_CBC_SHA256",
	0x0067: "TLS_DHE_RSA_WITH_AES_128_CBC_SHA256",
	0x006b: "TLS_DHE_RSA_WITH_AES_256_CBC_SHA256",
	0x00c6: "TLS_SM4_GCM_SM3",
	0x00c7: "TLS_SM4_CCM_SM3",
	0xc024: "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA384",
	0xc028: "TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA384",
	0xe011: "ECDHE_SM4_CBC_SM3",
	0xe013: "ECC_SM4_CBC_SM3",
	0xe051: "ECDHE_SM4_GCM_SM3",
	0xe053: "ECC_SM4_GCM_SM3",
}

// cipherName returns the name of a suite, or its number.
func cipherName(suite uint16) string {
	if name, ok := otherCiphers[suite]; ok {
		return name
	}
	return tls.CipherSuiteName(suite)
}
