// Package transport protects the ports of the agent and the controller. It reloads TLS certificates, limits
// connections, and runs HTTP servers.
package transport
