package failover

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mooring-dev/mooring/cmd/test/e2e/witness"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	canaryWriteInterval = 100 * time.Millisecond
	// canaryLoginInterval is the canary's write interval while a server accepts connections but cannot commit.
	canaryLoginInterval = time.Second
)

var witnessClient = http.Client{Transport: &http.Transport{Proxy: noProxy}}

// callWitness retries a request until the witness succeeds.
func (s *suite) callWitness(ctx context.Context, path string, request any) (response []byte, err error) {
	body, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	err = eventually(ctx, "the witness to "+path, func(ctx context.Context) error {
		var pod corev1.Pod
		if err := s.get(ctx, "witness", &pod); err != nil {
			return err
		}
		if pod.Status.PodIP == "" {
			return fmt.Errorf("its pod is %s", pod.Status.Phase)
		}
		url := "http://" + net.JoinHostPort(pod.Status.PodIP, witness.Port) + "/" + path
		r, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
		if err != nil {
			return err
		}
		answer, err := witnessClient.Do(r)
		if err != nil {
			return err
		}
		defer answer.Body.Close()

		response, err = io.ReadAll(answer.Body)
		if err == nil && answer.StatusCode != http.StatusOK {
			err = fmt.Errorf("%s: %s", answer.Status, response)
		}

		return err
	})
	return response, err
}

// startWitnessed starts the witness, and then an experiment with a canary.
func (s *suite) startWitnessed(ctx context.Context, title string, d *database, flags string) (*experiment, error) {
	if _, err := s.callWitness(ctx, "start", d.witness); err != nil {
		return nil, err
	}
	// The default rate would saturate an emulated node, and a busy one can miss the renewal of a fault's lease.
	flags += fmt.Sprintf(" %s --canary-secret %s-canary --canary-recovery-timeout %v --canary-max-write-rate %d --continue",
		d.canary, d.name, recoveryTimeout, d.writeRate)
	return s.start(ctx, title, d, flags)
}

// results are what the two clients measured in one experiment.
type results struct {
	*experiment
	canary  *v1alpha1.CanaryStatus
	witness witness.Record
}

// results waits for the canary and stops the witness.
func (e *experiment) results(ctx context.Context) (r results, err error) {
	r.experiment = e

	r.canary, err = e.measurements(ctx)
	if err != nil {
		return r, err
	}

	record, err := e.callWitness(ctx, "stop", nil)
	if err != nil {
		return r, err
	}
	status, _ := json.Marshal(r.canary) // it was decoded from JSON
	e.Say("the canary of %s reports %s", e.Name, status)
	if err := json.Unmarshal(record, &r.witness); err != nil {
		return r, err
	}
	for _, w := range r.witness {
		// These attempts limit how precisely the witness measures.
		if took := w.End.Sub(w.Start); took > 2*time.Second {
			e.Say("the witness's attempt at %s took %v; acknowledged: %t",
				w.Start.Format(time.StampMilli), took.Round(time.Millisecond), w.Acknowledged)
		}
	}
	return r, nil
}

// canaryInterval is the longest time that one of the canary's acknowledged writes covered.
func (r results) canaryInterval() time.Duration {
	interval := canaryWriteInterval
	if l := r.canary.Latency; l != nil {
		for _, summary := range []*v1alpha1.LatencySummary{l.Before, l.During, l.After} {
			if summary != nil {
				interval = max(interval, summary.Max.Duration)
			}
		}
	}
	return interval
}

// compareDowntime checks that both clients saw the same longest outage, within their write intervals.
func (r results) compareDowntime() {
	var longest time.Duration
	for _, p := range r.canary.Downtime.Periods {
		longest = max(longest, p.End.Sub(p.Start.Time))
	}
	outage, resolution := r.witness.Outage()
	r.Figures.AtLeast(r.title+": downtime by the canary", longest.Seconds(), "s", canaryWriteInterval.Seconds())
	r.Figures.Noted(r.title+": downtime by the witness", "s", outage.Seconds())
	r.Figures.AtMost(r.title+": difference in downtime", (longest - outage).Abs().Seconds(), "s",
		(resolution + r.canaryInterval() + canaryLoginInterval).Seconds())
}

// expectReplication checks the mode that the canary read before the fault.
func (r results) expectReplication(want v1alpha1.ReplicationMode) {
	r.check(r.title+": replication is "+string(want), r.canary.LostCommits.Replication == want)
}

// expectNoLoss checks that neither client lost a commit.
func (r results) expectNoLoss() {
	r.Figures.Equal(r.title+": commits lost by the canary", float64(r.canary.LostCommits.Count), "", 0)
	r.Figures.Equal(r.title+": commits lost by the witness", float64(len(r.witness.Lost())), "", 0)
}

// compareCount checks the canary's count against the inserts that the servers lost. Each of those is either a lost
// commit or a write that the canary lists as unanswered and not committed.
func (r results) compareCount(missing sets.Set[string]) {
	unanswered := sets.New[string]()
	for _, w := range r.canary.UnknownWrites.Writes {
		if w.Committed != nil && !*w.Committed {
			unanswered.Insert(fmt.Sprint(w.Number))
		}
	}
	r.Figures.Noted(r.title+": inserts lost by the servers", "", float64(missing.Len()))
	r.Figures.Equal(r.title+": the canary's count equals the servers'", float64(r.canary.LostCommits.Count), "",
		float64(missing.Difference(unanswered).Len()))
}

// compareLoss checks that both clients lost the commits of the same period. Both run on one node and share its clock.
func (r results) compareLoss() {
	lost := r.witness.Lost()
	window := r.canary.LostCommits.Window
	r.Figures.AtLeast(r.title+": commits lost by the canary", float64(r.canary.LostCommits.Count), "", 1)
	r.Figures.AtLeast(r.title+": commits lost by the witness", float64(len(lost)), "", 1)
	if len(lost) == 0 || window == nil {
		return
	}

	interval := witness.Interval
	for _, w := range lost {
		interval = max(interval, w.End.Sub(w.Start))
	}

	tolerance := (interval + r.canaryInterval()).Seconds()
	r.Figures.AtMost(r.title+": difference in the first lost commit", window.Start.Sub(lost[0].End).Abs().Seconds(), "s", tolerance)
	r.Figures.AtMost(r.title+": difference in the last lost commit", window.End.Sub(lost[len(lost)-1].End).Abs().Seconds(), "s", tolerance)
}

// expectTimeline checks that the canary observed every step of a failover.
func (r results) expectTimeline() {
	for _, step := range []v1alpha1.FailoverStep{
		v1alpha1.StepFault, v1alpha1.StepDetection, v1alpha1.StepPromotion, v1alpha1.StepFirstWrite, v1alpha1.StepRejoined,
	} {
		r.check(r.title+": the timeline has "+string(step), r.observed(step))
	}
}

func (r results) observed(step v1alpha1.FailoverStep) bool {
	return slices.ContainsFunc(r.canary.Timeline, func(e v1alpha1.FailoverEvent) bool { return e.Step == step })
}

func (r results) splitBrain() bool {
	return r.canary.SplitBrain != nil && len(r.canary.SplitBrain.Periods) > 0
}
