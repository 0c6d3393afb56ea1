package rpc

import (
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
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

type diagnosisFunc = func() (*agentpb.DiagnoseReply, error)

// do calls diagnose, unless a call for the same key is in progress or has just ended. The reply is read-only.
func (s *sharedDiagnoses) do(key diagnosisKey, diagnose diagnosisFunc) (*agentpb.DiagnoseReply, error) {
	forget := func() { s.byKey.Delete(key) }
	once := sync.OnceValues(func() (*agentpb.DiagnoseReply, error) {
		defer time.AfterFunc(diagnosisLifetime, forget) // even after a panic
		return diagnose()
	})

	shared, _ := s.byKey.LoadOrStore(key, once)
	return shared.(diagnosisFunc)()
}
