package rig

import (
	"errors"
	"fmt"

	"github.com/prometheus/procfs"
)

// Received returns what the network stack of a process has received: datagrams for closed ports, and all bytes. Unlike
// the counters of its interfaces, these show the effect of network faults.
func Received(pid int) (datagrams, bytes float64, err error) {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return 0, 0, fmt.Errorf("find process %d: %w", pid, err)
	}

	snmp, err := p.Snmp()
	if err != nil {
		return 0, 0, fmt.Errorf("read UDP counters of process %d: %w", pid, err)
	}

	netstat, err := p.Netstat()
	if err != nil {
		return 0, 0, fmt.Errorf("read IP counters of process %d: %w", pid, err)
	}
	if snmp.Udp.NoPorts == nil || netstat.InOctets == nil {
		return 0, 0, errors.New("the kernel does not count NoPorts and InOctets")
	}
	return *snmp.Udp.NoPorts, *netstat.InOctets, nil
}
