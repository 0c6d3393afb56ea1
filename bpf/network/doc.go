// Package network injects network faults and limits egress, with traffic control in the network namespace of a server.
package network
