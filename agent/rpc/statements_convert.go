package rpc

import (
	"fmt"
	"maps"
	"math"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/policy"
	"github.com/mooring-dev/mooring/agent/statements/record"
)

// statementsToPB sets the statement statistics of r. It does nothing if s is nil.
func statementsToPB(r *agentpb.Instance, s *state.Statements) {
	if s == nil {
		return
	}

	t := s.Traffic
	r.Traffic = &agentpb.Traffic{
		Requests: t.Requests, Statements: t.Statements, RequestBytes: t.RequestBytes, ResponseBytes: t.ResponseBytes,
		StreamInBytes: t.StreamInBytes, StreamOutBytes: t.StreamOutBytes, Blocked: durationpb.New(t.Blocked),
		SeenBytes: t.SeenBytes, SocketBytes: t.SocketBytes, Slow: s.Slow, SlowThreshold: durationpb.New(s.Threshold),
		Unread: unreadToPB(s.Unread), UnknownLogins: s.UnclearLogins,
		Abandoned: s.Abandoned, TimeSplit: timeSplitToPB(s.Time),
		AuditedBytes: t.AuditedBytes, UnaccountedBytes: t.UnaccountedBytes,
	}
	if x := s.TLSText; x != nil {
		r.TlsText = &agentpb.TLSText{
			State: x.State, Detail: sanitizeUTF8(x.Detail), Share: x.Share, Method: x.Method, NeededBy: x.NeededBy,
		}
	}

	for _, x := range s.Transactions {
		r.Transactions = append(r.Transactions, &agentpb.Transactions{Outcome: x.Outcome, Duration: distributionToPB(x.Duration)})
	}

	r.Open = &agentpb.OpenWork{
		Transactions: int32(s.OpenTransactions), OldestTransaction: durationpb.New(s.OldestTransaction),
		Requests: int32(s.InFlight), OldestRequest: durationpb.New(s.OldestInFlight), Connections: int32(s.Connections),
		Running: runningToPB(s.Running),
	}
	for _, e := range s.Errors {
		r.Errors = append(r.Errors, &agentpb.ErrorCount{Code: e.Code, Count: e.Count})
	}

	for i := range s.Digests {
		d := &s.Digests[i]
		duration := distributionToPB(d.Duration)
		duration.Count = d.Calls()
		r.Digests = append(r.Digests, &agentpb.Digest{
			Id: d.ID, Operation: d.Operation, Text: d.Text, Since: timeToPB(d.Since),
			Errors: d.Errors, Rows: d.Rows, Duration: duration,
			Batched: d.Batched, Abandoned: d.Abandoned, TimeSplit: timeSplitToPB(d.Time),
		})
	}
}

func timeSplitToPB(t state.TimeSplit) *agentpb.TimeSplit {
	if t == (state.TimeSplit{}) {
		return nil
	}
	return &agentpb.TimeSplit{
		Cpu: durationpb.New(t.CPU), RunQueue: durationpb.New(t.RunQueue), Disk: durationpb.New(t.Disk),
		Client: durationpb.New(t.Client), Asleep: durationpb.New(t.Asleep), Unattributed: durationpb.New(t.Unattributed),
		Queued: durationpb.New(t.Queued), DiskReadBytes: t.DiskReadBytes,
	}
}

func runningToPB(all []state.RunningStatement) (out []*agentpb.RunningStatement) {
	for _, r := range all {
		out = append(out, &agentpb.RunningStatement{
			Digest: r.Digest, Operation: r.Operation, Text: r.Text, Age: durationpb.New(r.Age), Blocked: r.Blocked,
		})
	}
	return out
}

func unreadToPB(u state.Unread) *agentpb.Unread {
	return &agentpb.Unread{
		Encrypted: u.Encrypted, Compressed: u.Compressed, Textless: u.Textless, Paused: u.Paused, Missed: u.Missed,
	}
}

func distributionToPB(d state.Distribution) *agentpb.Distribution {
	r := &agentpb.Distribution{Count: d.Count, Sum: durationpb.New(d.Sum), Native: make(map[int32]uint64, len(d.Native))}
	for i, n := range d.Native {
		r.Native[int32(i)] = n
	}
	return r
}

// statementsOf converts and validates the statement monitoring settings. It rejects unknown values.
func statementsOf(p *agentpb.StatementsPolicy) (state.StatementsPolicy, error) {
	if p == nil {
		return state.StatementsPolicy{}, nil
	}
	if p.Slow != nil && p.Slow.CheckValid() != nil {
		return state.StatementsPolicy{}, fmt.Errorf("invalid slow threshold %v", p.Slow)
	}

	audit, err := policy.ParseAudit(p.GetAudit())
	if err != nil {
		return state.StatementsPolicy{}, err
	}

	rules, err := auditRulesOf(p.GetAuditRules())
	if err != nil {
		return state.StatementsPolicy{}, err
	}

	s := state.StatementsPolicy{
		Set: true, DigestsOff: p.GetDigestsOff(), Top: int(p.GetTop()), NoText: p.GetNoText(), TLSText: p.GetTlsText(),
		TLSTextByDefault: p.GetTlsTextByDefault(),
		Slow:             p.GetSlow().AsDuration(), Audit: audit, FoldNumberedTables: p.GetFoldNumberedTables(),
		KeepAgentAudit: p.GetKeepAgentAudit(), Tags: tagPolicyOf(p), AuditRules: rules,
		Omitted: state.OmittedFields{
			Top: p.GetTopOmitted(), Slow: p.GetSlowOmitted(), Text: p.GetTextOmitted(), Audit: p.GetAuditOmitted(),
			FoldNumberedTables: p.GetFoldNumberedTablesOmitted(),
		},
	}
	return s, policy.CheckStatements(s)
}

func recordToPB(d record.Delivery) *agentpb.Record {
	duration := func(s float64) time.Duration { return time.Duration(math.Round(s * float64(time.Second))) }
	inSeconds := func(s float64) *durationpb.Duration { return durationpb.New(duration(s)) }
	return &agentpb.Record{
		Time:          timeToPB(d.Time),
		Node:          d.Node,
		Namespace:     d.Namespace,
		Pod:           d.Pod,
		Instance:      sanitizeUTF8(d.Instance),
		Engine:        d.Engine,
		Kind:          d.Kind,
		Class:         d.Class,
		User:          sanitizeUTF8(d.User),
		Database:      sanitizeUTF8(d.Database),
		Client:        d.Client,
		Digest:        d.Digest,
		Statement:     sanitizeUTF8(d.Statement),
		Operation:     d.Operation,
		Code:          d.Code,
		Statements:    d.Statements,
		Duration:      inSeconds(d.DurationSeconds),
		FirstByte:     inSeconds(d.FirstByteSeconds),
		Blocked:       inSeconds(d.BlockedSeconds),
		Rows:          d.Rows,
		RequestBytes:  d.RequestBytes,
		ResponseBytes: d.ResponseBytes,
		Lost:          d.Lost,
		Number:        d.Number,
		Run:           d.Run,
		Abandoned:     d.Abandoned,
		Traceparent:   sanitizeUTF8(d.Traceparent),
		Since:         timeToPB(d.Since),
		Reason:        d.Reason,
		Ongoing:       d.Ongoing,
		Role:          sanitizeUTF8(d.Role),
		Application:   sanitizeUTF8(d.Application),
		Proxy:         d.Proxy,
		Tags:          maps.Collect(d.Tags.All()),
		Rules:         d.Rules.List(),
		TimeSplit: timeSplitToPB(state.TimeSplit{
			CPU: duration(d.CPUSeconds), RunQueue: duration(d.RunQueueSeconds), Disk: duration(d.DiskSeconds),
			Client: duration(d.ClientSeconds), Asleep: duration(d.AsleepSeconds), Unattributed: duration(d.UnattributedSeconds),
			Queued: duration(d.QueuedSeconds), DiskReadBytes: d.DiskReadBytes,
		}),
	}
}
