package agentpb

// Values of ReachReply.Outcome.
const (
	// ReachAnswered means that the server replied or closed the connection.
	ReachAnswered = "answered"
	// ReachSilent means that the port accepted the connection, but the server did not reply.
	ReachSilent = "silent"
	// ReachOpen means that the port accepts connections. The agent did not wait for a reply.
	ReachOpen = "open"
	// ReachRefused means that the host, or a firewall, refused the connection.
	ReachRefused = "refused"
	// ReachUnreachable means that the host did not respond.
	ReachUnreachable = "unreachable"
)
