package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
	"github.com/mooring-dev/mooring/cmd/test/e2e/node"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// upgradeActs are the story of -from: the last release is upgraded to the programs just built,
// the controller before the agent, and the controller goes back.
func (s *stage) upgradeActs() []act {
	stored := &storedData{stage: s}
	return []act{
		{title: "the databases are Ready and answer", play: s.databasesAnswer},
		{title: "the state of the node without Mooring is recorded", play: s.recordBaseline},
		{title: "the older release is installed by one kubectl apply -k", play: s.installOlder},
		{title: "policies make the databases instances, each on a NUMA node", play: s.declare},
		{title: "the older release stores history, incidents, a size and a user", play: stored.create},
		{title: "the new controller continues a resize and a fault, then install adopts the release", play: s.upgradeRelease},
		{title: "the new release has what the older one stored", play: stored.verify},
		{title: "the controller goes back to the older release in the middle of a fault", play: s.goBack},
		{title: "the older controller has the newer agent resize and break", play: s.olderLeads},
		{title: "the older controller still has what it stored", play: stored.verify},
		{title: "upgraded once more and uninstalled, the node is as it was", play: s.endUpgraded},
	}
}

func (s *stage) installOlder(ctx context.Context) error {
	if err := errors.Join(s.loadOlder(ctx), s.prepareKustomizations(ctx)); err != nil {
		return err
	}
	if _, err := s.Kubectl(ctx, "apply", "-k", s.manifests(true)); err != nil {
		return err
	}
	if err := s.installed(ctx); err != nil {
		return err
	}
	return s.awaitAdmission(ctx)
}

// awaitAdmission waits until the API server accepts Mooring's resources. Before Kubernetes 1.30, it rejects them until a
// new leader has registered its webhook.
func (s *stage) awaitAdmission(ctx context.Context) error {
	objects, err := cluster.Objects([]byte(idleSchedule))
	if err != nil {
		return err
	}
	probe := objects[0]
	probe.SetName("admission-probe")

	return s.Eventually(ctx, "the controller to admit resources", func(ctx context.Context) error {
		if err := s.webhooksRegistered(ctx); err != nil {
			return err
		}
		return s.Client.Create(ctx, probe.DeepCopy(), client.DryRunAll)
	})
}

// cacheDelay delays what the server sends, which also works if a profile puts it on the host network.
const cacheDelay = "fault: {networkDelay: {delay: 300ms, direction: From}}"

// upgradeRelease has the older controller resize the replicas, and the new one the primary.
// A fault that began under the older two goes on under the new controller and then with the
// new agent, which kubectl mooring install brings.
func (s *stage) upgradeRelease(ctx context.Context) error {
	before, err := s.asked(ctx)
	if err != nil {
		return err
	}
	if err := s.Apply(ctx, []byte(doubled)); err != nil {
		return err
	}
	if err := s.asksForPrimary(ctx, "orders-doubled"); err != nil {
		return err
	}

	victim, err := s.serverAddress(ctx, "cache-0")
	if err != nil {
		return err
	}

	w, err := s.slowDown(ctx, victim, "resumed", "{policy: cache}", cacheDelay+survivesUpgrade)
	if err != nil {
		return err
	}
	defer w.stop()
	if err := s.replaceController(ctx, false); err != nil {
		return err
	}
	if err := s.approvePrimary(ctx, "orders-doubled"); err != nil {
		return err
	}

	r, err := s.resized(ctx, "orders-doubled")
	if err != nil {
		return err
	}

	s.figures.Equal("a resize that the older controller began is complete", truth(r.Status.Phase == v1alpha1.ResizeDone), "", 1)
	after, err := s.asked(ctx)
	if err != nil {
		return err
	}
	if s.Profile.ResizesPods() { // otherwise the agent writes the limits, and the pods do not change
		for _, pod := range ordersPods() {
			s.figures.Equal(pod+" was asked to change its size so many times", float64(after[pod]-before[pod]), "", 1)
		}
	}

	// Return to the unmodified release, which is what install has to adopt.
	if err := s.replaceController(ctx, true); err != nil {
		return err
	}

	s.figures.Equal("undelayed handshakes while the controllers were replaced", float64(w.fastBefore(time.Now())), "", 0)
	if err := s.replaceAgent(ctx, victim, w, func() error { return s.adopt(ctx) }); err != nil {
		return err
	}
	if err := s.checkDoubled(ctx); err != nil {
		return err
	}
	return s.checkInstallation(ctx, 2)
}

// checkDoubled checks that the kernel still has the limits of the resize orders-doubled.
func (s *stage) checkDoubled(ctx context.Context) error {
	for _, pod := range ordersPods() {
		limits, err := s.control(ctx, pod, "cpu.max", "memory.max")
		if err != nil {
			return err
		}
		s.figures.Equal(pod+" keeps its size under the new agent", truth(limits[0] == "80000 100000" && limits[1] == "536870912"), "", 1)
	}
	return nil
}

// adopt upgrades an installation that was made with Kustomize.
func (s *stage) adopt(ctx context.Context) error {
	if _, err := s.plugin(ctx, "install", "--registry", cluster.Registry); err != nil {
		return err
	}
	return s.awaitAdmission(ctx)
}

// asked is how often the API server was asked to change each pod of orders, which begins
// with 1 (its generation).
func (s *stage) asked(ctx context.Context) (map[string]int64, error) {
	all := map[string]int64{}
	for _, pod := range ordersPods() {
		p, err := s.Pod(ctx, pod)
		if err != nil {
			return nil, err
		}
		all[pod] = p.Generation
	}
	return all, nil
}

// replaceController installs all of a release but what the agent has, and waits for its controller.
func (s *stage) replaceController(ctx context.Context, older bool) error {
	begun := time.Now()
	if _, err := s.Kubectl(ctx, "apply", "-k", s.manifests(older), "-l", "app.kubernetes.io/name!=mooring-agent"); err != nil {
		return err
	}
	if _, err := s.Kubectl(ctx, "rollout", "status", "deployment/mooring-controller", "-n", system, timeoutFlag()); err != nil {
		return err
	}
	s.say("the other controller is Ready %.1f s after kubectl apply", time.Since(begun).Seconds())
	return s.awaitAdmission(ctx)
}

// goBack returns to the older controller while a fault is in force, which has to end at its
// deadline and not begin again.
func (s *stage) goBack(ctx context.Context) error {
	const lasts = 90 * time.Second
	victim, err := s.serverAddress(ctx, "orders-1")
	if err != nil {
		return err
	}

	const name = "taken-back"
	w, err := s.slowDown(ctx, victim, name, "{policy: orders, pods: [orders-1]}",
		fmt.Sprintf("fault: {networkDelay: {delay: 300ms}}\n  duration: %v\n  onControlLoss: ContinueUntilDeadline", lasts))
	if err != nil {
		return err
	}
	defer w.stop()
	window, err := s.window(ctx, name)
	if err != nil {
		return err
	}

	packets, err := s.record(ctx, node.PacketHits, counterRose)
	if err != nil {
		return err
	}
	defer packets.stop()
	if err := s.replaceController(ctx, true); err != nil {
		return err
	}
	if err := s.checkDelayEnds(ctx, name, window, w, packets); err != nil {
		return err
	}

	e, err := s.ended(ctx, name)
	if err != nil {
		return err
	}

	s.figures.Equal("the older controller says that it is over", truth(e.Status.Phase == v1alpha1.ExperimentRecovered), "", 1)
	s.figures.Equal("it did not begin again", truth(e.Status.Targets[0].StartedAt.Time.Equal(window.start)), "", 1)
	if err := undelayed(ctx, victim); err != nil {
		return err
	}
	return s.applied(ctx)
}

const larger = `
apiVersion: mooring.dev/v1alpha1
kind: InstanceResize
metadata: {name: cache-larger, namespace: shop}
spec:
  target: {policy: cache}
  resources: {cpu: 200m, memory: 128Mi}
`

// olderLeads has the older controller begin what it only went on with in goBack.
func (s *stage) olderLeads(ctx context.Context) error {
	if err := s.Apply(ctx, []byte(larger)); err != nil {
		return err
	}

	r, err := s.resized(ctx, "cache-larger")
	if err != nil {
		return err
	}

	s.figures.Equal("a resize of the older controller is complete", truth(r.Status.Phase == v1alpha1.ResizeDone), "", 1)
	victim, err := s.serverAddress(ctx, "cache-0")
	if err != nil {
		return err
	}

	w, err := s.slowDown(ctx, victim, "by-the-older", "{policy: cache}", cacheDelay+"\n  duration: 15s")
	if err != nil {
		return err
	}
	defer w.stop()
	e, err := s.ended(ctx, "by-the-older")
	if err != nil {
		return err
	}

	s.figures.Equal("an experiment of the older controller had its effect, and has ended",
		truth(e.Status.Phase == v1alpha1.ExperimentRecovered), "", 1)
	return nil
}

func (s *stage) endUpgraded(ctx context.Context) error {
	if err := s.adopt(ctx); err != nil {
		return err
	}
	if err := s.checkInstallation(ctx, 2); err != nil {
		return err
	}
	return s.takeOff(ctx)
}
