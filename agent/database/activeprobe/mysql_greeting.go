package activeprobe

import "net"

// minGreeting is the size of the shortest greeting of a MySQL server.
const minGreeting = 55

var errNoGreeting = &Failure{Reason: ReasonProtocol, Detail: "the server's first message is not a MySQL greeting"}

// greetingCheck rejects a server that starts with another protocol. The driver would report a closed connection,
// or panic and leak a goroutine.
type greetingCheck struct {
	net.Conn
	checked, failed bool
}

// Read implements net.Conn.
func (c *greetingCheck) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if !c.checked && n > 4 && b[4] != 0xff { // an error can replace the greeting
		size := 4 + int(b[0]) + int(b[1])<<8
		version := b[4]

		c.failed = size < minGreeting || b[2]|b[3] != 0 || version != 10
		if c.failed {
			return 0, errNoGreeting
		}
	}
	c.checked = true
	return n, err
}
