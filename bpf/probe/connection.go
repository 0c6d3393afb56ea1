package probe

// Bits of connection.flags in headers/connection.h.
const (
	connServer     = 1 << 1
	connListener   = 1 << 2
	connStream     = 1 << 3
	connCompressed = 1 << 4
	connLoginRead  = 1 << 5
	connUnsynced   = 1 << 9
	reqOpen        = 1 << 16
)

// connIgnored is the role of a descriptor that is neither connServer nor connListener.
const connIgnored = 0

// Values of connection.state.
const (
	stateNew = iota
	statePlaintext
	stateTLSRead
	stateTLSUnread
	stateUnclear
	stateStream
	stateIgnored
)

// Values of connection.reader.
const (
	readerInPlace = 1
	readerUprobes = 2
	readerStack   = 3
)

// Bits of connection.notes.
const (
	notePolled  = 16
	noteUnsplit = 32
)

// Values of connection.phase.
const (
	phaseIdle    = 0
	phaseRequest = 1
)

// Values of connection.operation.
const (
	operationAuth = 16
	operationTLS  = 17
)

// preparedOn is prepared_on of statements.h.
func preparedOn(c *queryCoreConnection, key uint64) uint64 {
	if c.Cookie != 0 {
		return c.Cookie
	}
	return key
}

// isEncrypted includes a connection whose server has yet to confirm it.
func isEncrypted(c *queryCoreConnection) bool {
	return c.State == stateTLSRead || c.State == stateTLSUnread || c.Operation == operationTLS
}

// hasRequests is false for listeners, streams, the client side and other protocols.
func hasRequests(c *queryCoreConnection) bool {
	return c.State < stateStream && c.Flags&connListener == 0
}

func inFlight(c *queryCoreConnection, polls bool) bool {
	if c.Operation == operationTLS && c.Flags&connStream != 0 {
		return false // an acknowledgement: see is_unprompted
	}
	// If MySQL receives again inside TLS, the previous command may have needed no reply.
	done := c.WaitingSince != 0 && Protocol(c.Protocol) == ProtocolMySQL && !polls
	// A started reply may be complete, unless the client has stalled it.
	return c.Phase == phaseRequest && !done || c.Phase > phaseRequest && (c.Flags&reqOpen != 0 || c.Stalled != 0)
}

// isRunning is inFlight, unless the client has paused in the middle of a pipeline.
func isRunning(c *queryCoreConnection, polls bool) bool {
	return inFlight(c, polls) && (c.WaitingSince == 0 || Protocol(c.Protocol) != ProtocolPostgres)
}

func isUnreadable(c *queryCoreConnection) bool {
	return c.Operation == operationTLS || c.Flags&connCompressed != 0
}

// inTransaction is false for a prepared transaction, which another connection may already have ended.
func inTransaction(c *queryCoreConnection) bool { return c.Transaction != 0 && c.Detached == 0 }
