package rpc

import (
	"context"
	"fmt"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/tikv"
	"github.com/mooring-dev/mooring/agent/node/reject"
)

// This file has the questions that the controller asks about a running server before it disrupts it.

// ReadStores implements agentpb.AgentServer.
func (s *Server) ReadStores(ctx context.Context, r *agentpb.InstanceRequest) (*agentpb.Stores, error) {
	in, err := s.running(r.GetInstance())
	if err != nil {
		return nil, err
	}
	return tikv.Read(ctx, s.Agent.Dialer(), &in.Instance), nil
}

// CheckPersistence implements agentpb.AgentServer.
func (s *Server) CheckPersistence(_ context.Context, r *agentpb.InstanceRequest) (*agentpb.Persistence, error) {
	in, err := s.running(r.GetInstance())
	if err != nil {
		return nil, err
	}

	doubt := s.Agent.serverFiles().CheckPersistence(&in.Instance)
	if doubt != nil {
		return &agentpb.Persistence{Doubt: sanitizeUTF8(doubt.Error())}, nil
	}
	return &agentpb.Persistence{}, nil
}

// CheckCrashLoss implements agentpb.AgentServer.
func (s *Server) CheckCrashLoss(ctx context.Context, r *agentpb.CrashLossRequest) (*agentpb.CrashLoss, error) {
	in, err := s.running(r.GetInstance())
	if err != nil {
		return nil, err
	}

	if in.Engine.Catalog() == "" {
		return nil, StatusOf(reject.Refused(fmt.Errorf("no rules for a crash of %s are known", in.Engine)))
	}
	return s.Agent.crashLoss(ctx, in, r), nil
}

// FindBackup implements agentpb.AgentServer.
func (s *Server) FindBackup(ctx context.Context, r *agentpb.InstanceRequest) (*agentpb.FindBackupReply, error) {
	in, err := s.running(r.GetInstance())
	if err != nil {
		return nil, err
	}
	return &agentpb.FindBackupReply{Backup: sanitizeUTF8(s.Agent.Resizes.FindBackup(ctx, &in.Instance))}, nil
}

// running finds an instance in a current snapshot, or returns a gRPC error.
func (s *Server) running(ref string) (*state.InstanceStatus, error) {
	snap, err := s.briefSnapshot()
	if err != nil {
		return nil, err
	}

	in, err := snap.Find(ref)
	if err != nil { // its text lists the instances of other namespaces
		return nil, StatusOf(reject.Refused(fmt.Errorf("the agent finds no server %q", ref)))
	}
	return in, nil
}
