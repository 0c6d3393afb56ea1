package rpc

import (
	"context"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/reject"
)

// diagnosisLifetime limits the memory for replies. By default, the next snapshot has replaced theirs by then.
const diagnosisLifetime = time.Second

// diagnosisKey identifies the requests that have the same reply.
type diagnosisKey struct {
	// snapshot is the time of the measurements, in nanoseconds since 1970.
	snapshot int64
	request  string
}

// sharedDiagnoses lets the users who look at one incident share the work. Its zero value is ready for concurrent use.
type sharedDiagnoses struct {
	byKey sync.Map
}

type diagnosisFunc = func() (proto.Message, error)

// do calls diagnose, unless a call for the same key is in progress or has just ended. The reply is read-only.
func (s *sharedDiagnoses) do(key diagnosisKey, diagnose diagnosisFunc) (proto.Message, error) {
	forget := func() { s.byKey.Delete(key) }
	once := sync.OnceValues(func() (proto.Message, error) {
		defer time.AfterFunc(diagnosisLifetime, forget) // even after a panic
		return diagnose()
	})

	shared, _ := s.byKey.LoadOrStore(key, once)
	return shared.(diagnosisFunc)()
}

// answer runs work on a snapshot, which may be stale if the request is only about the past. Equal requests of controllers
// share one run.
func answer[Request, Reply proto.Message](
	ctx context.Context, s *Server, r Request, past bool, work func(context.Context, *state.Snapshot, Request) (Reply, error),
) (none Reply, _ error) {
	snap, err := s.snapshot()
	if past {
		snap, err = s.lastSnapshot()
	}
	if err != nil {
		return none, err
	}

	run := func(ctx context.Context) (Reply, error) {
		reply, err := work(ctx, snap, r)
		if err != nil {
			return none, StatusOf(err)
		}
		return reply, nil
	}
	if !usesKubectl(ctx) {
		return run(ctx)
	}

	request, err := proto.MarshalOptions{Deterministic: true}.Marshal(r)
	if err != nil {
		return none, StatusOf(reject.Invalid(err))
	}

	// Other users may wait for the reply. Reading the history has its own timeout.
	key := diagnosisKey{snapshot: snap.Time.UnixNano(), request: string(proto.MessageName(r)) + " " + string(request)}
	reply, err := s.diagnoses.do(key, func() (proto.Message, error) { return run(context.WithoutCancel(ctx)) })
	return reply.(Reply), err
}
