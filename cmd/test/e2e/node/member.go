package node

import "fmt"

// Member numbers the nodes of a cluster from 1. The constants Name, IP, Address and PodCIDR describe the first.
type Member int

// Name returns the name of the Node object.
func (m Member) Name() string { return fmt.Sprintf("node%d", int(m)) }

// IP returns the node's own address.
func (m Member) IP() string { return fmt.Sprintf("172.31.0.%d", 10+int(m)) }

// Address returns where the guest's server listens.
func (m Member) Address() string { return m.IP() + ":7411" }

// PodCIDR returns the network of the node's pods.
func (m Member) PodCIDR() string { return fmt.Sprintf("10.244.%d.0/24", int(m)) }

// Tap returns the host's end of the node's link. Every run has a network namespace of its own.
func (m Member) Tap() string { return fmt.Sprintf("tap%d", int(m)-1) }
