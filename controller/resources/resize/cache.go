package resize

import (
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// reasonCacheReset means that a server's cache has not kept the size that a resize gave it.
const reasonCacheReset = "CacheReset"

// errCacheUnchecked rejects a decrease whose agent does not check that the server's cache fits.
var errCacheUnchecked = errors.New("its agent is too old to check that the server's cache fits")

func acceptsUnknownCache(z *v1alpha1.InstanceResize) bool {
	return slices.Contains(z.Spec.AcceptRisks, v1alpha1.RiskUnknownCache)
}

// acceptCacheAdvice completes a message about a cache that may not fit.
var acceptCacheAdvice = faultspec.HowToAccept(v1alpha1.RiskUnknownCache) +
	"; automatic decreases take it from spec.autoscale.acceptRisks of the policy"

// checkCacheOwner rejects a change of the cache that the pod's operator undoes. Growth would have no effect, and a
// decrease would leave a cache that exceeds the limit.
func checkCacheOwner(z *v1alpha1.InstanceResize, pod *corev1.Pod, from *v1alpha1.ResizeResources) *kube.Rejection {
	const reason = "CacheManagedByOperator"
	switch op := operators.Of(pod); {
	case z.Spec.Cache != v1alpha1.CacheFollow:
	case op.OnSetting == operators.SettingReset:
		return kube.Reject(reason, "%s would reset the cache of pod %q: change %s instead, and resize "+
			"without --cache (cache: Follow)", op.Name, pod.Name, op.SettingSource)
	case op.OnSetting == operators.SettingResetIfDeclared && shrinks(from, &z.Spec.Resources) && !acceptsUnknownCache(z):
		return kube.Reject(reason, "%s resets the cache of pod %q if %s is set, and the server could then be OOM-killed: "+
			"lower it there and resize without --cache (cache: Follow), or %s", op.Name, pod.Name, op.SettingSource, acceptCacheAdvice)
	}
	return nil
}

// unused says which parts of a new size the server will not follow. in may be nil.
func unused(z *v1alpha1.InstanceResize, in *agentpb.Instance, pod *corev1.Pod) []string {
	engine := state.Engine(in.GetEngine())
	r := in.GetResources()
	size := sizeToPB(&z.Spec.Resources)
	has := state.Resources{
		CPUMillicores: r.GetCpuMillicores(), UsableMillicores: r.GetUsableMillicores(), MemoryLimitBytes: r.GetMemoryLimitBytes(),
	}
	if r != nil {
		has.CacheBytes = r.CacheBytes
	}

	notes := engine.Sizing().Unused(has, size.GetCpuMillicores(), size.GetMemoryBytes())
	switch op := operators.Of(pod); {
	case z.Spec.Cache == v1alpha1.CacheFollow && op.OnSetting == operators.SettingResetIfDeclared:
		notes = append(notes, fmt.Sprintf("%s resets the cache if %s is set: change it there too", op.Name, op.SettingSource))
	case z.Spec.Cache != v1alpha1.CacheFollow && !lifecycle.Automatic(z): // autoscaling grows for the memory outside it
		notes = append(notes, engine.FixedCache(has, size.GetMemoryBytes())...)
	}
	return notes
}

// cacheProblems returns what the agents report about the caches that a resize has changed, and still defines.
func (ob *observer) cacheProblems(z *v1alpha1.InstanceResize) (problems []string, watched bool) {
	for _, x := range z.Status.Targets {
		if x.State != crdtypes.TargetVerified || x.Cache == nil {
			continue
		}
		s, _ := ob.agents.Status(x.Node)
		in := instanceIn(s.Reply, &x)
		if in != nil && !sameMemory(in.GetResources().GetMemoryLimitBytes(), z.Spec.Resources.Memory.Value()) {
			continue // another resize has followed
		}

		watched = true
		if in.GetCacheProblem() != "" {
			problems = append(problems, fmt.Sprintf("pod %q: %s", x.Pod, in.GetCacheProblem()))
		}
	}
	return problems, watched
}
