package inspect

import (
	"context"
	"sync"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/operated"
)

// confirmArchive corrects the checks that an agent has passed because the operator's archive command succeeds.
func (x audit) confirmArchive(ctx context.Context, c *cluster, checks []query.AuditCheck) {
	discards := sync.OnceValues(func() (bool, error) {
		return operated.Search{Live: x.Kube.Live, Versions: x.Versions}.DiscardsLog(ctx, c.members[0].Pod)
	})

	for i, check := range checks {
		if check.Result != query.CheckPassed || check.Name != "log-archiving" && check.Name != "point-in-time-recovery" {
			continue
		}

		result := &agentpb.CheckResult{Name: check.Name, Group: check.Group}
		discarded, err := discards()
		switch {
		case err != nil:
			result.Incomplete = true
			result.Summary = "it is unknown whether the operator stores the log: " + err.Error()
			result.Remedy = "inspect again, or test a restore and exempt the check"
		case discarded:
			result.Summary = "the operator discards the log"
			result.Remedy = "add an object store or an archiving plugin to the operator's resource, and then take a base backup"
			result.Items = []*agentpb.CheckItem{{Object: "archiver", Evidence: "has no archive in the operator's resource"}}
		default:
			continue
		}
		checks[i] = c.conclude(result)
	}
}
