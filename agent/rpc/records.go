package rpc

import (
	"errors"
	"fmt"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/statements/record"
)

// Records implements agentpb.AgentServer. It streams new records, or resumes from the position at which
// the caller disconnected.
func (s *Server) Records(r *agentpb.RecordsRequest, stream grpc.ServerStreamingServer[agentpb.Record]) error {
	id, err := s.checkRecordsRequest(r)
	if err != nil {
		return err
	}
	sub, cancel := s.Agent.Records.Recorder().SubscribeAfter(id, r.GetKinds(), record.Position{Run: r.GetRun(), Number: r.GetAfter()})
	defer cancel()

	// The header also confirms the subscription before the first record.
	err = stream.SendHeader(metadata.MD{record.UnrecordedHeader: s.Agent.unstreamedKinds(id, r.GetKinds())})
	if err != nil {
		return err
	}

	for {
		select {
		case <-stream.Context().Done():
			return nil
		case d := <-sub.C:
			if err := stream.Send(recordToPB(d)); err != nil {
				return err
			}
		}
	}
}

// checkRecordsRequest returns the ID of the requested instance, or "" for all instances. It rejects a request that
// could never receive a record.
func (s *Server) checkRecordsRequest(r *agentpb.RecordsRequest) (id string, err error) {
	snap, err := s.lastSnapshot()
	if err != nil {
		return "", err
	}
	for _, k := range r.GetKinds() {
		if known := record.Kinds(); !slices.Contains(known, k) {
			return "", StatusOf(reject.Invalid(fmt.Errorf("kind %q must be one of %q", k, known)))
		}
	}

	id, err = instanceFilter(snap, r.GetInstance())
	if err != nil {
		return "", err
	}

	if snap.Probe.Mode == "off" {
		return "", StatusOf(reject.Refused(errors.New("statements are not recorded while the statement probe is off: " +
			snap.Probe.Detail)))
	}
	return id, nil
}
