package fleet

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Reason is why an agent is unavailable, in the form of a condition's reason.
type Reason string

// Reasons for which an agent is unavailable.
const (
	// Missing means that no agent pod runs on the node.
	Missing Reason = "AgentMissing"
	// NotReady means that the agent's pod does not report ready.
	NotReady Reason = "AgentNotReady"
	// Connecting means that the first connection attempt is in progress.
	Connecting Reason = "AgentConnecting"
	// Unreachable means that there is no connection.
	Unreachable Reason = "AgentUnreachable"
	// Certificate means that one side rejects the other's certificate, or that the controller's
	// certificate cannot be read.
	Certificate Reason = "AgentCertificate"
	// TooOld means that the agent's protocol version is not supported.
	TooOld Reason = "AgentTooOld"
	// Stale means that the agent is connected but sends no status.
	Stale Reason = "AgentStale"
	// WrongNode means that the agent reports a different node name.
	WrongNode Reason = "AgentWrongNode"
	// Replaced means that the agent has reconnected since the caller read its status.
	Replaced Reason = "AgentReplaced"
	// NotLeading means that this controller does not hold the lease.
	NotLeading Reason = "NotLeading"
)

// Error explains why a node's agent is unavailable. No request was sent.
type Error struct {
	Node   string
	Reason Reason
	// Err is the underlying error, or nil.
	Err error
}

func (e *Error) Error() string {
	message := fmt.Sprintf("the agent on node %q ", e.Node)
	switch e.Reason {
	case Missing:
		message = fmt.Sprintf("no agent runs on node %q", e.Node)
	case NotReady:
		message += "is not ready"
	case Connecting:
		message += "is not connected yet"
	case Unreachable:
		message += "cannot be reached"
	case Certificate:
		message += "and the controller do not trust each other's certificates"
	case TooOld:
		message += "is too old for this controller"
	case Stale:
		message += "is connected but does not respond"
	case WrongNode:
		message += "reports a different node name"
	case Replaced:
		message += "has reconnected since its last status"
	case NotLeading:
		message = "this controller is not the leader"
	}

	if e.Err != nil {
		message += ": " + Text(e.Err)
	}
	return message
}

func (e *Error) Unwrap() error { return e.Err }

// Text returns the message of err without gRPC's prefix.
func Text(err error) string {
	if status.Code(err) == codes.Unimplemented {
		return "the agent is too old for this request: upgrade it"
	}
	if s, ok := status.FromError(err); ok && s.Code() != codes.OK {
		return s.Message()
	}
	return err.Error()
}

// Uncertain reports whether a request that failed with err may still have been executed. It is false if
// the request was not sent or the agent rejected it.
func Uncertain(err error) bool {
	var unsent *Error
	if err == nil || errors.As(err, &unsent) {
		return false
	}
	switch status.Code(err) {
	case codes.InvalidArgument, codes.FailedPrecondition, codes.NotFound, codes.AlreadyExists,
		codes.PermissionDenied, codes.Unauthenticated, codes.Unimplemented, codes.OutOfRange:
		return false
	}
	return true
}

// reasonOf classifies the error that ended a session. handshake is the error of the TLS handshake, or
// nil.
func reasonOf(err, handshake error) Reason {
	var own *Error
	if errors.As(err, &own) {
		return own.Reason
	}

	var files *filesError
	var verify *tls.CertificateVerificationError
	var alert tls.AlertError
	switch {
	case errors.As(handshake, &files), errors.As(handshake, &verify), errors.As(handshake, &alert):
		return Certificate
	case handshake != nil && strings.Contains(handshake.Error(), "tls: "):
		return Certificate
	case strings.Contains(err.Error(), "remote error: tls: "):
		// With TLS 1.3, the client learns only at its first read that its certificate was rejected. gRPC
		// keeps only the text of that error.
		return Certificate
	case status.Code(err) == codes.PermissionDenied, status.Code(err) == codes.Unauthenticated:
		return Certificate
	case status.Code(err) == codes.Unimplemented:
		return TooOld
	case errors.Is(err, context.DeadlineExceeded):
		return Stale
	}
	return Unreachable
}
