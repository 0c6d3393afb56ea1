package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
)

// namedOrOnlyInstance returns the instance named in args or, without arguments, the node's only database.
func namedOrOnlyInstance(ctx context.Context, a agentpb.AgentClient, args []string) (string, error) {
	if len(args) > 0 {
		return args[0], nil
	}

	s, err := a.Status(ctx, &agentpb.StatusRequest{})
	if err != nil {
		return "", err
	}

	all := s.GetInstances()
	isGateway := func(in *agentpb.Instance) bool { return state.Engine(in.GetEngine()).Gateway() }
	if databases := slices.DeleteFunc(slices.Clone(all), isGateway); len(databases) == 1 {
		all = databases
	}

	switch len(all) {
	case 0:
		return "", errors.New("no database instances found on this node: check `mooringctl status`")
	case 1:
		return all[0].GetId(), nil
	default:
		return "", fmt.Errorf("this node has %d instances: specify one of %s", len(all), strings.Join(uniqueNames(all), ", "))
	}
}
