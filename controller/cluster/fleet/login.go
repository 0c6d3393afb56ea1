package fleet

import (
	"context"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// CheckLogin requests the grants that the account of an instance's active probe lacks. It returns the same errors as History.
func (f *Fleet) CheckLogin(ctx context.Context, node string, r *agentpb.CheckLoginRequest) (*agentpb.CheckLoginReply, error) {
	c, err := f.client(node)
	if err != nil {
		return nil, err
	}
	return c.CheckLogin(ctx, r)
}
