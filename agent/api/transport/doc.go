// Package transport protects the ports of the agent and the controller. It reloads TLS certificates, and limits
// connections.
package transport
