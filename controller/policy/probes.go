package policy

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/flowcontrol"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

const (
	// provenAfter is how long a probe must work on the canary node before it is rolled out to other
	// nodes.
	provenAfter = time.Minute
	// probedPerSecond is how many instances per second receive a probe after the canary node.
	probedPerSecond = 10
)

// stagedProbe is a setting that adds load to databases and is therefore rolled out in stages.
type stagedProbe struct {
	name string
	// want describes the setting in a declaration, or returns "".
	want func(*agentpb.Declared) string
	// leave copies the previous setting into a declaration.
	leave func(d, was *agentpb.Declared)
	// works reports whether the probe succeeds on an instance. absent reports whether the instance does
	// not support the probe.
	works, absent func(*agentpb.Instance) bool
}

func stagedProbes() []stagedProbe {
	return []stagedProbe{
		{
			name: "active probe",
			want: func(d *agentpb.Declared) string {
				if p := d.GetProbe(); p != nil {
					return fmt.Sprint("probe with secret ", p.GetSecret(), ", user ", p.GetSocketUser(), ", read ",
						p.GetRead().AsDuration(), ", write ", p.GetWrite(), " ", p.GetWritePeriod().AsDuration(), ", database ",
						p.GetDatabase(), ", TLS ", p.GetTls(), ", plans ", p.GetPlans(),
						", inspect ", p.GetInspect())
				}
				return ""
			},
			leave:  func(d, was *agentpb.Declared) { d.Probe = was.GetProbe() },
			works:  func(in *agentpb.Instance) bool { return loggedIn(in.GetActive()) },
			absent: func(*agentpb.Instance) bool { return false },
		},
		{
			name: "texts inside TLS",
			want: func(d *agentpb.Declared) string {
				if d.GetStatements().GetTlsText() {
					return "texts inside TLS"
				}
				return ""
			},
			leave: func(d, was *agentpb.Declared) { d.Statements.TlsText = was.GetStatements().GetTlsText() },
			works: func(in *agentpb.Instance) bool {
				return in.GetTlsText().GetState() == "on" || in.GetTlsText().GetState() == "sampled"
			},
			absent: func(in *agentpb.Instance) bool { return in.GetTlsText().GetState() == "unsupported" },
		},
	}
}

// loggedIn reports whether the probe has logged in. Many servers answer the greeting but reject the password.
func loggedIn(a *agentpb.Active) bool {
	// A read that fails for lack of a privilege still sets ReadOnly, which proves the login.
	return a.GetUp() && a.GetStopped() == "" && (a.ReadOnly != nil || slices.ContainsFunc(a.GetProbes(), func(p *agentpb.ActiveProbe) bool {
		return p.GetKind() == "read" && p.GetError() == ""
	}))
}

// stageProbes reverts the probe settings in p that the rollout has not reached yet, and returns how many
// are pending. inForce is the policy that the agent has applied, or nil if unknown.
func (ro *rollout) stageProbes(
	ctx context.Context, node string, p *agentpb.Policy, s *agentpb.StatusReply, inForce *agentpb.Policy,
) (held int, err error) {
	known := map[string]*agentpb.Instance{}
	told := map[string]*agentpb.Declared{}
	for _, in := range s.GetInstances() {
		known[in.GetPodUid()] = in
	}

	for _, d := range inForce.GetInstances() {
		told[d.GetPodUid()] = d
	}

	all := stagedProbes()
	for _, d := range p.GetInstances() {
		in := known[d.GetPodUid()]
		was := told[d.GetPodUid()]
		if inForce == nil {
			was = inferDeclaration(d, in)
		}

		for _, x := range all {
			t := ro.observeProbe(x, node, d, was, in)
			wants := x.want(d)
			if ro.onTrial(t, node, setting{d.GetPolicy(), x.want(was)}) {
				held++ // requeue soon, because other nodes wait for this canary
			}

			waits := wants != "" && wants != x.want(was)
			if waits {
				pod, err := ro.podOf(ctx, d)
				if err != nil {
					return 0, err
				}
				waits = !ro.release(t, node, d, wants, pod)
			}

			ro.mu.Lock()
			if waits {
				held++
				x.leave(d, was)
				t.waiting[d.GetPodUid()] = true
			} else {
				delete(t.waiting, d.GetPodUid())
			}
			ro.mu.Unlock()
		}
	}
	return held, nil
}

// inferDeclaration infers from an agent's status what a previous leader declared for an instance.
func inferDeclaration(d *agentpb.Declared, in *agentpb.Instance) *agentpb.Declared {
	was := &agentpb.Declared{Policy: d.GetPolicy(), Statements: &agentpb.StatementsPolicy{TlsText: in.GetTlsText() != nil}}
	if in.GetActive() != nil {
		was.Probe = d.GetProbe()
	}
	return was
}

// onTrial reports whether a node is still testing a setting as the rollout's canary.
func (ro *rollout) onTrial(t *progress, node string, w setting) bool {
	ro.mu.Lock()
	defer ro.mu.Unlock()
	first := t.canary[w]
	return w.value != "" && first.node == node && !t.proven[w] && !first.since.IsZero() && ro.now().Sub(first.since) <= canaryTimeout
}

// observeProbe records the state of a probe on one instance, and returns the progress of its rollout.
func (ro *rollout) observeProbe(x stagedProbe, node string, d, was *agentpb.Declared, in *agentpb.Instance) *progress {
	ro.mu.Lock()
	defer ro.mu.Unlock()
	t := ro.probes[x.name]
	if t == nil {
		t = newProgress()
		t.pace = flowcontrol.NewTokenBucketPassiveRateLimiter(probedPerSecond, probedPerSecond)
		if ro.probes == nil {
			ro.probes = map[string]*progress{}
		}
		ro.probes[x.name] = t
	}

	if x.want(d) == "" {
		t.forget(d)
		return t
	}

	w := setting{d.GetPolicy(), x.want(was)}
	first := t.canary[w]
	switch {
	case w.value == "" || t.proven[w]:
	case first.node == "":
		t.canary[w] = canary{node, ro.now()}
	case first.node == node && x.absent(in):
		t.canary[w] = canary{node: node} // the probe is unsupported here, so another node may take over
	case first.node == node && x.works(in) && !first.since.IsZero() && ro.now().Sub(first.since) >= provenAfter:
		t.proven[w] = true
	}
	return t
}

// reasonProbePending means that an instance's active probe has not reported a result yet.
const reasonProbePending = "ProbePending"

// probeResults collects the state of the active probes of a policy's instances.
type probeResults struct {
	working, pending int
	failures         []string
}

// add records the probe of a pod's instance, which may be nil. It returns a message if the probe is failing.
func (r *probeResults) add(pod string, in *agentpb.Instance) string {
	a := in.GetActive()
	switch failure := a.Failure(); {
	case failure != "":
		message := kube.Clip(fmt.Sprintf("the active probe of pod %q is failing: %s", pod, failure))
		r.failures = append(r.failures, message)
		return message
	case loggedIn(a):
		r.working++
	default:
		r.pending++
	}
	return ""
}

// setCondition writes the Probed condition, or removes it from a policy without a probe.
func (r *probeResults) setCondition(p *v1alpha1.DatabasePolicy) {
	if p.Spec.Probe == nil {
		meta.RemoveStatusCondition(&p.Status.Conditions, v1alpha1.PolicyProbed)
		return
	}

	status := metav1.ConditionTrue
	reason := "Probed"
	message := fmt.Sprintf("the active probe works on %d of %d instances", r.working, r.working+r.pending+len(r.failures))
	switch {
	case len(r.failures) > 0:
		status = metav1.ConditionFalse
		reason = "ProbeFailing"
		message += "; " + strings.Join(kube.ClipList(r.failures, 3), "; ")
	case r.pending > 0 || r.working == 0:
		status = metav1.ConditionUnknown
		reason = reasonProbePending
	}
	meta.SetStatusCondition(&p.Status.Conditions, kube.Condition(v1alpha1.PolicyProbed, status, p.Generation, reason, message))
}
