// Package rpc is the group that serves the agent's gRPC API: the listeners, the handlers, and the conversions between the
// agent's types and the messages of agentpb. It may import every group but daemon, which gives it the Components. Start with
// server.go.
//
// # Access
//
// The Unix socket belongs to root, who can call every method. access.go lists the methods that controllers can call.
// ServerConfig.Listen accepts only mutual TLS 1.3 with a certificate that a CA in ca.crt has signed for the DNS name
// ServerConfig.ControllerName. The files are reloaded when they change, and connections end after an hour, which limits the
// use of a withdrawn certificate. Missing or invalid certificates only keep controllers out.
//
// Each change from a controller carries its epoch. The agent saves the highest epoch before it applies the change,
// and rejects lower ones. Requests on the socket carry no epoch.
package rpc
