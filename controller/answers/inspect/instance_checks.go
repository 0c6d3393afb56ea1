package inspect

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/trends"
)

const (
	// These match the findings of package explain.
	maxLag         = 10 * time.Second
	maxTransaction = 5 * time.Minute
	maxThrottled   = state.ThrottledAbove
	minLocal       = 0.8
	// maxLagBytes is for Redis, which measures no time. It is a quarter of the soft limit of a replica's output buffer.
	maxLagBytes = 16 << 20

	minFree       = 0.1
	minTimeToFull = 14 * day

	probeRemedy = "set spec.probe in the policy, and check its result with `kubectl mooring describe instance POD`"
)

var notMeasured = observed(query.CheckUnknown, "not measured").
	withRemedy("wait a minute after a start; otherwise check the agent's version and `kubectl mooring doctor`")

func recentPeriod(in inventory.Instance) string {
	return duration.HumanDuration(in.GetRecent().GetLength().AsDuration().Round(10 * time.Second))
}

func replicationLag(m inventory.Member, in inventory.Instance) observation {
	const remedy = "find the cause with `kubectl mooring diagnose`"
	// A replica that receives nothing reports no lag. The agent detects that from the heartbeat.
	for _, f := range in.GetDiagnosis().GetFindings() {
		if f.GetKind() == "replication-behind" && f.Until == nil {
			return observed(query.CheckFailed, "%s", f.GetTitle()).withRemedy(remedy)
		}
	}

	switch a := in.GetActive(); {
	case a != nil && a.Replicating != nil && !a.GetReplicating():
		return observed(query.CheckFailed, "replication has stopped").withRemedy(remedy)
	case m.OutOfSync() && m.Copy != v1alpha1.CopyBehind:
		return observed(query.CheckFailed, "%s", m.WhyNoCopy()).withRemedy(remedy)
	case m.ReportedRole == v1alpha1.Replica && a.GetLag() != nil:
		lag := a.GetLag().AsDuration()
		return failedIf(lag >= maxLag, "%s behind", duration.HumanDuration(max(0, lag))).withRemedy(remedy)
	case m.ReportedRole == v1alpha1.Replica && inventory.ReplicatesWithoutLag(in.Instance):
		behind := units.FormatBytes(float64(a.GetLagBytes()), func(n float64) string { return fmt.Sprintf("%.0f", n) })
		return failedIf(a.GetLagBytes() >= maxLagBytes, "%s behind", behind).withRemedy(remedy)
	case m.MultiPrimary, m.Role == v1alpha1.Primary && m.ReportedRole != v1alpha1.Replica,
		strings.HasSuffix(m.Pod.Labels["app.kubernetes.io/component"], "arbiter"):
		return observed(query.CheckNotApplicable, "not a replica")
	}
	return observed(query.CheckUnknown, "no probe reports the lag").withRemedy(probeRemedy)
}

func diskSpace(c *cluster) []observation {
	return eachInstance(c.diskSpaceOf)(c)
}

func (c *cluster) diskSpaceOf(_ inventory.Member, in inventory.Instance) observation {
	var all []observation
	for _, v := range in.GetVolumes() {
		outlook := c.trends.Forecast(trends.FileSystemOf(in.Status.Reply, in.Instance, v), c.now)
		all = append(all, volumeSpace(v, outlook, c.now))
	}
	if !slices.ContainsFunc(in.GetVolumes(), func(v *agentpb.Volume) bool { return v.GetDirectory() == "data" }) {
		all = append(all, notMeasured)
	}
	return slices.MinFunc(all, worstFirst)
}

func volumeSpace(v *agentpb.Volume, outlook trends.VolumeForecast, now time.Time) observation {
	const remedy = "free space, or expand the volume with spec.volume or spec.autoscale.volume"
	free := float64(v.GetAvailableBytes()) / float64(max(1, v.GetSizeBytes()))
	left := outlook.Expected.Sub(now)
	switch {
	case free < minFree:
		return observed(query.CheckFailed, "%s is %.1f%% free", v.GetDirectory(), 100*free).withRemedy(remedy)
	case !outlook.Growth.Known:
		return observed(query.CheckUnknown, "%s is %.0f%% free, and its growth is not known yet", v.GetDirectory(), 100*free).
			withRemedy("wait until the agent has measured the volume for an hour")
	case outlook.Expected.IsZero():
		return observed(query.CheckPassed, "%s is %.0f%% free, and lasts over a year", v.GetDirectory(), 100*free)
	}

	return failedIf(left < minTimeToFull, "%s is %.0f%% free, and full in %.1f days", v.GetDirectory(), 100*free, left.Hours()/24).
		withRemedy(remedy)
}

func limits(m inventory.Member, in inventory.Instance) observation {
	r := in.GetResources()
	if r == nil || in.GetError() != "" || in.GetShared() != "" {
		return notMeasured
	}

	var missing []string
	// The kubelet sets no quota for a Guaranteed pod with exclusive CPUs.
	if r.GetCpuMillicores() == 0 && m.Pod.Status.QOSClass != corev1.PodQOSGuaranteed {
		missing = append(missing, "CPU")
	}
	if r.GetMemoryLimitBytes() == 0 {
		missing = append(missing, "memory")
	}
	if missing == nil {
		return observed(query.CheckPassed, "CPU and memory are limited")
	}

	return observed(query.CheckFailed, "no %s limit", strings.Join(missing, " or ")).
		withRemedy("set resources.limits of the database container")
}

func throttling(_ inventory.Member, in inventory.Instance) observation {
	r := in.GetRecent()
	if r == nil || r.ThrottledShare == nil {
		return notMeasured
	}
	share := r.GetThrottledShare()
	return failedIf(share >= maxThrottled, "%.0f%% of CPU demand throttled in %s", 100*share, recentPeriod(in)).
		withRemedy("raise the CPU limit with `kubectl mooring resize`, or set spec.autoscale")
}

func remoteMemory(_ inventory.Member, in inventory.Instance) observation {
	remote := in.GetLocalShare() < minLocal
	switch {
	case len(in.Status.Reply.GetNodes()) == 1:
		return observed(query.CheckPassed, "the machine has one NUMA node")
	case in.LocalShare == nil:
		return observed(query.CheckUnknown, "not pinned to a NUMA node").withRemedy("set spec.numa in the policy")
	case remote && in.GetCgroupVersion() == 1:
		return observed(query.CheckUnknown, "cgroup v1 does not separate remote memory from page cache").
			withRemedy("check the server's processes with numastat -p")
	}

	return failedIf(remote, "%.0f%% of memory is remote", 100*(1-in.GetLocalShare())).
		withRemedy("check the placement with `kubectl mooring describe instance POD`")
}

func unreadOf(r *agentpb.Recent) state.Unread {
	u := r.GetUnread()
	return state.Unread{Encrypted: u.GetEncrypted(), Compressed: u.GetCompressed(), Textless: u.GetTextless()}
}

func unreadTraffic(_ inventory.Member, in inventory.Instance) observation {
	r := in.GetRecent()
	if r.GetUnread() == nil {
		return notMeasured
	}

	u := unreadOf(r)
	o := failedIf(u.HidesErrors(r.GetRequests()), "%d of %d requests unread in %s",
		u.Encrypted+u.Compressed, r.GetRequests(), recentPeriod(in))
	var remedies []string
	u = u.WithTLSText(in.GetTlsText() != nil)
	for _, gap := range u.SampledGaps(r.GetRequests(), state.Engine(in.GetEngine()), sampledShare(in.GetTlsText())) {
		remedies = append(remedies, gap.Remedy)
	}
	return o.withRemedy(strings.Join(remedies, "; "))
}

func sampledShare(t *agentpb.TLSText) float64 {
	if t.GetState() != state.TLSTextSampled {
		return 0
	}
	return t.GetShare()
}

func longTransactions(_ inventory.Member, in inventory.Instance) observation {
	r := in.GetRecent()
	oldest := max(r.GetOldestTransaction().AsDuration(), in.GetOpen().GetOldestTransaction().AsDuration())
	switch wire := state.Engine(in.GetEngine()).Wire(); {
	case oldest >= maxTransaction:
		return observed(query.CheckFailed, "a transaction was open for %s", duration.HumanDuration(oldest)).
			withRemedy("find its client with `kubectl mooring sessions`")
	case wire == state.WireRedis:
		return observed(query.CheckNotApplicable, "an open transaction holds no locks")
	case r.GetUnread() == nil:
		return notMeasured
	case wire == state.WireMongoDB, r.OldestTransaction == nil, unreadOf(r).HidesErrors(r.GetRequests()):
		return observed(query.CheckUnknown, "the transactions of some sessions are not visible").
			withRemedy("see `kubectl mooring sessions`, and the server's own list of transactions")
	}
	return observed(query.CheckPassed, "the longest in %s was open for %s", recentPeriod(in), duration.HumanDuration(oldest))
}

func findings(_ inventory.Member, in inventory.Instance) observation {
	var kinds []string
	for _, f := range in.GetDiagnosis().GetFindings() {
		if f.Until == nil {
			kinds = append(kinds, f.GetKind()+" (active)")
		} else {
			kinds = append(kinds, f.GetKind()+" (ended "+f.GetUntil().AsTime().Format(time.RFC3339)+")")
		}
	}

	failed := kinds != nil
	for _, kind := range in.GetDiagnosis().GetSilenced() {
		kinds = append(kinds, kind+" (silenced by policy)")
	}

	switch {
	case in.GetDiagnosis().Health() == agentpb.HealthCritical:
		o := observed(query.CheckFailed, "critical, which limits the score to %d: %s", criticalScore, in.GetDiagnosis().Summary())
		o.critical = true
		return o.withRemedy("run `kubectl mooring diagnose`")
	case failed, kinds != nil && in.GetRecent().GetUnread() != nil:
		return failedIf(failed, "%s", join(kinds)).
			withRemedy("run `kubectl mooring diagnose`, with --at for a finding that has ended")
	case in.GetDiagnosis().GetVerdict() != nil && in.GetDiagnosis().Health() == agentpb.HealthUnknown:
		v := in.GetDiagnosis().GetVerdict()
		return observed(query.CheckUnknown, "%s", v.GetReason()).withRemedy(v.GetNext())
	case in.Diagnosis == nil, in.GetRecent().GetUnread() == nil:
		return notMeasured
	}
	return observed(query.CheckPassed, "none recorded in the last hour")
}
