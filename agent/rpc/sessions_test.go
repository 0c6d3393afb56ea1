package rpc

import (
	"testing"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

func TestEveryFieldOfSessionsIsServed(t *testing.T) {
	contract.UsesEveryField(t, contract.Filled[state.Session](), func(s *state.Session) any { return sessionToPB(*s) }, nil)
}
