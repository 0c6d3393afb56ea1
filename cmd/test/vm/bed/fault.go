package bed

import (
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// Fault is a kind of fault with its parameters as NAME=VALUE.
type Fault struct {
	Kind string
	Set  []string
}

func NewFault(kind string, set ...string) Fault { return Fault{Kind: kind, Set: set} }

// SpillPath is the folder to which PostgreSQL writes what does not fit its memory: it
// survives whatever happens to the files there.
const SpillPath = "path=base/pgsql_tmp"

// SpillSQL is a statement that needs temporary files in the data directory.
const SpillSQL = "SET work_mem = '64kB'; SELECT count(*) FROM (SELECT md5(g::text) AS m FROM generate_series(1, 8000) g ORDER BY 1) s"

func Request(uid string, f Fault, during time.Duration) *agentpb.ApplyRequest {
	return &agentpb.ApplyRequest{Uid: uid, Instance: "orders", Desired: &agentpb.ApplyRequest_Fault{
		Fault: &agentpb.FaultSpec{Kind: f.Kind, Params: Params(f), Duration: durationpb.New(during)},
	}}
}

// Params are those of a fault as the agent wants them.
func Params(f Fault) map[string]string {
	all := map[string]string{}
	for _, p := range f.Set {
		name, value, _ := strings.Cut(p, "=")
		all[name] = value
	}
	return all
}

// Rejected says that an agent did not even try, and why not is the caller's affair.
func Rejected(err error) bool {
	c := status.Code(err)
	return c == codes.InvalidArgument || c == codes.FailedPrecondition || c == codes.OutOfRange
}
