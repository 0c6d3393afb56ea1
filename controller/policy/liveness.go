package policy

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

const (
	// checkInterval is the time between two checks by witnesses. Both must fail, so a server has time to restart.
	checkInterval = 10 * time.Second
	// nodeCheckInterval applies instead if the whole node is silent, because no node restarts that quickly.
	nodeCheckInterval = 3 * time.Second
	// After lastingSymptom, a member that is not suspected is checked at slowCheckInterval.
	lastingSymptom    = 5 * time.Minute
	slowCheckInterval = time.Minute
	// timerSlack is how early a check may run.
	timerSlack = time.Second
	// handshakeBackoff multiplies the pause between MySQL handshakes, of which a witness makes only a few.
	handshakeBackoff = 4
)

// Nodes tests the machines of agents; see fleet.Fleet.
type Nodes interface {
	Address(node string) string
	Knock(ctx context.Context, address string) bool
}

// Liveness has other nodes check the members that show a symptom, and records the resulting states in the inventory.
// It is safe for concurrent use.
type Liveness struct {
	// Nodes may be nil. Then only Kubernetes tells that a node is lost.
	Nodes Nodes
	// Changed is called with the policy of a member whose verdict has changed. If it is set, checks run in the
	// background, so that the timeouts of one policy do not delay the others.
	Changed func(policy types.NamespacedName)

	agents    Agents
	inventory *inventory.Inventory
	now       func() time.Time

	mu       sync.Mutex
	policies map[types.NamespacedName]map[types.UID]*record
}

// NewLiveness returns a Liveness that suspects no instance.
func NewLiveness(agents Agents, inv *inventory.Inventory, now func() time.Time) *Liveness {
	return &Liveness{agents: agents, inventory: inv, now: now, policies: map[types.NamespacedName]map[types.UID]*record{}}
}

// record is what is remembered about one member.
type record struct {
	// port is 0 for the engine's default.
	port int32
	// wasUp is true once the server has been seen serving. reachable is true once a witness has reached it, which
	// rules out a network policy.
	wasUp, reachable bool
	// agentSeen is true once its agent has been connected, which rules out a firewall in front of the node.
	agentSeen bool
	// primary is the last labeled role, and demoted is when the member lost it.
	primary bool
	demoted time.Time
	// asked is the start of the last check in any episode.
	asked time.Time
	// episode is nil while the member has no symptom.
	episode *episode
}

// episode is a period in which a member has a symptom.
type episode struct {
	observation
	verdict verdict
	// checked is the start of the last check, and failed that of the first in a row that did not reach the server.
	began, checked, failed time.Time
	// asking is true during a check.
	asking         bool
	nextHandshake  time.Time
	handshakePause time.Duration
}

// check starts the checks that are due. It returns the verdicts so far, and when the next check is due.
func (lv *Liveness) check(
	ctx context.Context, p *v1alpha1.DatabasePolicy, own []inventory.Member,
) (all map[types.UID]verdict, again time.Duration) {
	name := types.NamespacedName{Namespace: p.Namespace, Name: p.Name}
	due := lv.track(name, p, own)
	if lv.Changed == nil {
		lv.askAll(ctx, name, due)
	} else if len(due) > 0 {
		go lv.askAll(context.WithoutCancel(ctx), name, due)
	}

	lv.mu.Lock()
	defer lv.mu.Unlock()
	all = map[types.UID]verdict{}
	for uid, r := range lv.policies[name] {
		if e := r.episode; e != nil {
			all[uid] = e.verdict
			again = sooner(again, max(e.nextCheck().Sub(lv.now()), timerSlack))
		}
	}
	return all, again
}

// track updates the records of a policy's members, and returns the questions that are due.
func (lv *Liveness) track(name types.NamespacedName, p *v1alpha1.DatabasePolicy, own []inventory.Member) (due []question) {
	lv.mu.Lock()
	defer lv.mu.Unlock()
	now := lv.now()
	former := lv.policies[name]
	records := make(map[types.UID]*record, len(own))
	for _, m := range own {
		uid := m.Pod.UID
		r := former[uid]
		if r == nil {
			r = restore(p, m)
		}

		delete(former, uid)
		records[uid] = r
		o := lv.observe(p, m, r)
		if o.symptom == noSymptom {
			lv.endEpisode(uid, r)
			continue
		}
		if o.symptom != connecting && r.note(o, now) {
			due = append(due, r.question(state.Engine(p.Spec.Engine), now))
		}

		if r.episode != nil {
			lv.inventory.SetVerdict(uid, r.episode.verdict.State)
		}
	}

	lv.forgetLocked(name)
	lv.policies[name] = records
	return due
}

// restore continues from the status that the previous leader wrote.
func restore(p *v1alpha1.DatabasePolicy, m inventory.Member) *record {
	r := &record{}
	i := slices.IndexFunc(p.Status.Instances, func(row v1alpha1.InstanceStatus) bool { return row.Pod == m.Pod.Name })
	if i < 0 {
		return r
	}

	row := p.Status.Instances[i]
	r.port = row.Port
	r.wasUp = row.State == v1alpha1.MemberUp && kube.PodReady(m.Pod)
	r.agentSeen = row.State == v1alpha1.MemberUp
	in := openIncident(p.Status.Incidents, m.Pod.Name, KindMemberDown)
	if in == nil || in.Since.Before(&m.Pod.CreationTimestamp) {
		return r
	}

	r.wasUp = true
	if row.Dead || row.State == v1alpha1.MemberCutOff {
		r.episode = &episode{began: in.Since.Time, verdict: down(row.State, in.Since.Time, row.Message)}
	}
	return r
}

// note adds an observation to the member's episode, and reports whether a check is due.
func (r *record) note(o observation, now time.Time) bool {
	if r.episode == nil {
		r.episode = &episode{began: now, observation: o}
		if o.symptom != agentLost && now.Sub(r.asked) < checkInterval {
			r.episode.checked = now // a flapping server gets no more checks than a failed one
		}
	}

	e := r.episode
	if e.symptom != o.symptom || e.ready != o.ready {
		e.checked = time.Time{}
	}

	e.observation = o
	return !e.asking && e.nextCheck().Sub(now) <= timerSlack
}

func (e *episode) nextCheck() time.Time {
	interval := checkInterval
	switch v := e.verdict; {
	case v.NodeLost && !v.Down && !v.unconfirmed:
		interval = nodeCheckInterval
	case !v.suspected && e.checked.Sub(e.began) > lastingSymptom:
		interval = slowCheckInterval
	}
	return e.checked.Add(interval)
}

// question starts a check.
func (r *record) question(engine state.Engine, now time.Time) question {
	e := r.episode
	e.asking = true
	e.checked = now
	r.asked = now
	q := question{
		observation: e.observation, record: r, episode: e, at: now, cutOff: e.verdict.Is == v1alpha1.MemberCutOff,
		port: cmp.Or(r.port, int32(engine.Traits().Port)), wire: engine.Wire(),
	}
	if q.wire != state.WireMySQL {
		return q
	}

	// A healthy MySQL server can delay its greeting for a DNS lookup, so silence only confirms what its agent sees.
	q.portOnly = e.symptom != probeFails && e.symptom != stalled || now.Before(e.nextHandshake)
	if !q.portOnly {
		e.handshakePause = cmp.Or(handshakeBackoff*e.handshakePause, checkInterval-timerSlack)
		e.nextHandshake = now.Add(e.handshakePause)
	}
	return q
}

func (lv *Liveness) askAll(ctx context.Context, policy types.NamespacedName, due []question) {
	if len(due) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	nodes, _ := lv.inventory.AgentNodes(ctx, kube.PodReady) // without witnesses, nothing is confirmed
	kube.Parallelize(len(due), func(i int) {
		if lv.conclude(due[i], lv.ask(ctx, due[i], nodes)) && lv.Changed != nil {
			lv.Changed(policy)
		}
	})
}

// conclude ends a check, and reports whether it has changed the verdict.
func (lv *Liveness) conclude(q question, t testimony) bool {
	lv.mu.Lock()
	defer lv.mu.Unlock()
	e := q.episode
	was := q.episode.verdict
	e.asking = false
	if q.record.episode != e || q.symptom != e.symptom {
		return false // the answers are outdated
	}
	e.verdict = q.record.judge(q, t)
	lv.inventory.SetVerdict(q.pod.UID, e.verdict.State)
	return e.verdict != was
}

func (lv *Liveness) endEpisode(pod types.UID, r *record) {
	if r.episode != nil {
		r.episode = nil
		lv.inventory.SetVerdict(pod, inventory.State{})
	}
}

// portOf returns a member's client port, or 0 for the engine's default.
func (lv *Liveness) portOf(p *v1alpha1.DatabasePolicy, pod types.UID) int32 {
	lv.mu.Lock()
	defer lv.mu.Unlock()
	if r := lv.policies[types.NamespacedName{Namespace: p.Namespace, Name: p.Name}][pod]; r != nil {
		return r.port
	}
	return 0
}

func (lv *Liveness) forget(policy types.NamespacedName) {
	lv.mu.Lock()
	defer lv.mu.Unlock()
	lv.forgetLocked(policy)
}

func (lv *Liveness) forgetLocked(policy types.NamespacedName) {
	for uid, r := range lv.policies[policy] {
		lv.endEpisode(uid, r)
	}
	delete(lv.policies, policy)
}

// ResetTerm forgets all members, because another leader may have judged them since.
func (lv *Liveness) ResetTerm() {
	lv.mu.Lock()
	defer lv.mu.Unlock()
	for policy := range lv.policies {
		lv.forgetLocked(policy)
	}
}

// Suspicion returns why a member may be down, or "".
func (lv *Liveness) Suspicion(pod types.UID) string { return lv.inventory.Suspicion(pod) }

// sooner returns the shorter of two requeue intervals, where 0 means never.
func sooner(a, b time.Duration) time.Duration { return min(cmp.Or(a, b), cmp.Or(b, a)) }
