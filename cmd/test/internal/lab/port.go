package lab

import (
	"fmt"
	"math/rand/v2"
	"net"
)

// FreePort returns a TCP port of loopback that was free a moment ago. It is below those
// that the kernel gives to clients.
func FreePort() (port int, err error) {
	for range 20 {
		port = 20000 + rand.IntN(12000)
		var l net.Listener
		if l, err = net.Listen("tcp4", fmt.Sprintf("127.0.0.1:%d", port)); err == nil {
			return port, l.Close()
		}
	}
	return 0, fmt.Errorf("find a free port: %w", err)
}
