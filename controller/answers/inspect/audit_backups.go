package inspect

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/controller/cluster/operated"
)

// These leave a daily and a weekly backup time to finish.
const (
	maxImportantBackupAge = 26 * time.Hour
	maxBackupAge          = 8 * day
)

func checkBackups(ctx context.Context, b *operated.Backups, c *cluster) *agentpb.CheckResult {
	const elsewhere = "check the backups with the tool that takes them, and exempt this check"
	out := &agentpb.CheckResult{Name: "backup", Group: agentpb.GroupBackups, Incomplete: true, Remedy: elsewhere}
	admin := operators.Of(c.members[0].Pod).Administration
	if admin.Backups == nil {
		out.Summary = "the pods have no operator whose backups Mooring can read"
		return out
	}
	own, err := b.Of(ctx, c.members[0].Pod)
	own = slices.DeleteFunc(own, func(x operated.Backup) bool { return !x.HasResult && !x.Repeating })
	switch k := admin.Backups[0]; {
	case meta.IsNoMatchError(err):
		out.Summary = fmt.Sprintf("the resource %s.%s is not installed", k.Resource, k.Group)
		return out
	case apierrors.IsForbidden(err):
		out.Summary = "the controller may not list the operator's backups"
		out.Remedy = fmt.Sprintf("apply the ClusterRole mooring-controller of this release, which grants list on %s.%s",
			k.Resource, k.Group)
		if k.Profiles != nil {
			out.Remedy += " and " + k.Profiles.Resource + "." + k.Group
		}
		return out
	case err != nil:
		out.Summary = "the backups cannot be listed: " + err.Error()
		out.Remedy = "inspect again"
		return out
	}
	limit, _ := c.inspection().MaxBackupAge.Parse() // every API server enforces its pattern
	if limit == 0 && c.isImportant() {
		limit = maxImportantBackupAge
	}
	limit = cmp.Or(limit, maxBackupAge)
	age := func(x operated.Backup) string { return duration.HumanDuration(max(0, c.now.Sub(x.Ended))) }
	fail := func(object, format string, args ...any) {
		out.Items = append(out.Items, &agentpb.CheckItem{Object: object, Evidence: fmt.Sprintf(format, args...)})
	}
	out.Incomplete = false
	out.Summary = "no backup has succeeded"
	out.Remedy = admin.Schedule
	isRecent := func(x operated.Backup) bool { return x.Succeeded && c.now.Sub(x.Ended) <= limit }
	counted := slices.DeleteFunc(slices.Clone(own), func(x operated.Backup) bool {
		return x.Filter != "" || x.Repeating || x.HidesLatestRun
	})
	lastFailed := len(counted) > 0 && !counted[0].Succeeded
	if !slices.ContainsFunc(counted, isRecent) {
		for _, x := range own {
			switch {
			case x.Filter == "" && x.Repeating:
				out.Summary = fmt.Sprintf("%s has been running for %s, and shows no earlier result", x.Name, age(x))
				out.Remedy = "inspect again when it has ended"
			case x.Filter == "" && x.HidesLatestRun && !lastFailed:
				out.Summary = fmt.Sprintf("%s failed %s ago, and does not show the result of its later runs", x.Name, age(x))
				out.Remedy = "check its latest Job, and delete its failed Jobs"
			case x.Filter != "" && isRecent(x) && !lastFailed:
				out.Summary = fmt.Sprintf("%s may contain only a part of the database, because of %s", x.Name, x.Filter)
				out.Remedy = "take a backup without that field; if it omits nothing that you need, exempt this check"
			default:
				continue
			}
			out.Incomplete = true
			return out
		}
	}

	own = counted
	if last := slices.IndexFunc(own, func(x operated.Backup) bool { return x.Succeeded }); last < 0 {
		fail("age", "the operator has no record of a successful backup of the whole database")
	} else {
		out.Summary = fmt.Sprintf("%s succeeded %s ago", own[last].Name, age(own[last]))
		if !isRecent(own[last]) {
			fail("age", "the last successful backup is older than %s", duration.HumanDuration(limit))
		}
	}
	if lastFailed {
		fail("result", "%s ended as %q, %s ago", own[0].Name, own[0].Phase, age(own[0]))
		out.Remedy = "read the status and the events of " + own[0].Name + ", remove the cause and take another backup"
	}
	return out
}
