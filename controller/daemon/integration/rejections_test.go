package integration

import (
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// agentRejection returns an error with a typed reason, as an agent sends it.
func agentRejection(code codes.Code, reason agentpb.Rejection_Reason, message, cliAdvice string) error {
	s, err := status.New(code, message+cliAdvice).WithDetails(&agentpb.Rejection{Reason: reason, CliAdvice: cliAdvice})
	if err != nil {
		return err
	}
	return s.Err()
}

func noRoom(reason agentpb.Rejection_Reason, message string) error {
	return agentRejection(codes.OutOfRange, reason, message, "")
}
