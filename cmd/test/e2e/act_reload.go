package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
	"github.com/mooring-dev/mooring/cmd/test/e2e/node"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const grownCache = `
apiVersion: mooring.dev/v1alpha1
kind: InstanceResize
metadata: {name: cache-grown, namespace: shop}
spec:
  target: {policy: cache}
  resources: {cpu: 300m, memory: 160Mi}
`

// cacheInUse is more memory than cache-0 was created with, so the old limit would kill it.
const cacheInUse = 90 << 20

// keepSize grows a pod, fills its memory, and then has systemd, the runtime and the kubelet write what they
// have on record.
func (s *stage) keepSize(ctx context.Context) error {
	placed, err := s.growCache(ctx)
	if err != nil {
		return err
	}

	for _, event := range []struct {
		name string
		do   func(context.Context) error
	}{
		{"daemon-reload", s.reloadDuringFault},
		{"a restart of the runtime and the kubelet", s.restartServices},
		{"another daemon-reload", s.reload},
	} {
		if err := errors.Join(event.do(ctx), s.checkGrown(ctx, event.name, placed)); err != nil {
			return fmt.Errorf("%s: %w", event.name, err)
		}
	}

	_, err = s.Redis(ctx, "cache-0", "del", "ballast")
	return err
}

// growCache resizes and fills cache-0, and returns its placement.
func (s *stage) growCache(ctx context.Context) ([]string, error) {
	if err := s.Apply(ctx, []byte(grownCache)); err != nil {
		return nil, err
	}

	r, err := s.resized(ctx, "cache-grown")
	if err != nil {
		return nil, err
	}
	if r.Status.Phase != v1alpha1.ResizeDone {
		return nil, fmt.Errorf("the resize is %s: %v", r.Status.Phase, r.Status.Conditions)
	}
	if err := s.storeBallast(ctx); err != nil {
		return nil, err
	}
	return s.control(ctx, "cache-0", places...)
}

func (s *stage) storeBallast(ctx context.Context) error {
	_, err := s.Redis(ctx, "cache-0", "setrange", "ballast", strconv.Itoa(cacheInUse-1), "x")
	return err
}

func (s *stage) checkGrown(ctx context.Context, event string, placed []string) error {
	p, err := s.Pod(ctx, "cache-0")
	if err != nil {
		return err
	}

	grown := true
	for _, cgroup := range slices.Compact([]string{podSlice(p), s.containerScope(p), s.containerCgroup(p)}) {
		limits, err := s.readCgroup(ctx, cgroup, "cpu.max", "memory.max")
		if err != nil {
			return err
		}
		if !slices.Equal(limits, []string{"30000 100000", strconv.Itoa(160 << 20)}) {
			grown = false
			s.say("after %s, %s has the limits %q", event, cgroup, limits)
		}
	}

	now, err1 := s.control(ctx, "cache-0", places...)
	held, err2 := s.Redis(ctx, "cache-0", "strlen", "ballast")
	if last := p.Status.ContainerStatuses[0].LastTerminationState.Terminated; last != nil {
		s.say("after %s, the previous container of cache-0 had ended at %v: %s", event, last.FinishedAt, last.Reason)
	}

	s.figures.Equal("a grown pod keeps its size after "+event, truth(grown), "", 1)
	s.figures.Equal("a pod keeps its NUMA node after "+event, truth(slices.Equal(now, placed)), "", 1)
	s.figures.Equal("Redis keeps its data after "+event, truth(held == strconv.Itoa(cacheInUse)), "", 1)
	return errors.Join(err1, err2)
}

// reload returns after systemd has written its cgroup settings, which it does before it answers the next call.
func (s *stage) reload(ctx context.Context) error {
	_, err := s.Node.Must(ctx, "systemctl daemon-reload && systemctl show -p Version")
	return err
}

// reloadDuringFault checks that a fault on a file that systemd writes either survives or reports its end.
func (s *stage) reloadDuringFault(ctx context.Context) error {
	const (
		name = "throttled"
		pod  = "orders-2"
	)
	before, err := s.control(ctx, pod, "cpu.max")
	if err != nil {
		return err
	}

	manifest := experimentText(name, cluster.Namespace, "{policy: orders, pods: ["+pod+"]}",
		"fault: {cpuThrottle: {cpu: 100m}}\n  duration: 10m")
	if err := errors.Join(s.begin(ctx, name, manifest), s.reload(ctx)); err != nil {
		return err
	}

	now, err := s.control(ctx, pod, "cpu.max")
	if err != nil {
		return err
	}

	end := s.abort
	if slices.Equal(now, before) {
		end = s.ended // by itself, long before its deadline
	}

	e, err := end(ctx, name)
	if err != nil {
		return err
	}

	s.say("after the reload %s had the quota %q; the experiment is %s: %s", pod, now[0], e.Status.Phase, e.Status.Targets[0].Message)
	after, err := s.control(ctx, pod, "cpu.max")
	s.figures.Equal("the quota is restored after a fault that met a reload", truth(slices.Equal(after, before)), "", 1)
	return err
}

// restartServices restarts the runtime and the kubelet, and waits until the kubelet has synchronized every pod.
func (s *stage) restartServices(ctx context.Context) error {
	if err := errors.Join(
		s.Node.StopService(ctx, node.Kubelet), s.Node.StopService(ctx, s.Profile.RuntimeService()),
		s.Node.StartService(ctx, s.Profile.RuntimeService()), s.Node.StartService(ctx, node.Kubelet),
	); err != nil {
		return err
	}
	if err := s.Eventually(ctx, "the new kubelet to synchronize every pod", s.podsSynchronized); err != nil {
		return err
	}

	if err := s.podsStayReady(ctx); err != nil {
		return err
	}
	return errors.Join(s.installed(ctx), s.applied(ctx))
}

// stablyReady is longer than the period at which the kubelet retries status updates.
const stablyReady = 15 * time.Second

// podsStayReady waits until all pods have been Ready for a while. A new kubelet reports pods with probes as not
// Ready until it has probed them, and that report can arrive after its first synchronization.
func (s *stage) podsStayReady(ctx context.Context) error {
	since := time.Now()
	ready := func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue }
	return s.Eventually(ctx, "all pods to stay Ready", func(ctx context.Context) error {
		var pods corev1.PodList
		if err := s.Client.List(ctx, &pods); err != nil {
			return err
		}

		for _, p := range pods.Items {
			if p.Status.Phase == corev1.PodRunning && !slices.ContainsFunc(p.Status.Conditions, ready) {
				since = time.Now()
				return fmt.Errorf("pod %s is not Ready", p.Name)
			}
		}
		if time.Since(since) < stablyReady {
			time.Sleep(500 * time.Millisecond)
			return errors.New("they became Ready only a moment ago")
		}
		return nil
	})
}

// podSyncs matches all operation types: a pod's first synchronization does not count as "create" if another
// update replaced it in the queue (pkg/kubelet/pod_workers.go).
var podSyncs = regexp.MustCompile(`kubelet_pod_worker_duration_seconds_count\{operation_type="\w+"\} (\d+)`)

// podSyncStarts is for the kubelet 1.20 of the Docker profile, whose podSyncs omits successful synchronizations.
var podSyncStarts = regexp.MustCompile(`kubelet_pod_worker_start_duration_seconds_count (\d+)`)

// podsSynchronized asks the kubelet's metrics, because the pods' status in the API outlives a restart.
func (s *stage) podsSynchronized(ctx context.Context) error {
	time.Sleep(2 * time.Second) // a scrape is expensive on the emulated node
	var pods corev1.PodList
	metrics, err := s.Typed.CoreV1().RESTClient().Get().AbsPath("/api/v1/nodes", node.Name, "proxy/metrics").DoRaw(ctx)
	if err := errors.Join(err, s.Client.List(ctx, &pods)); err != nil {
		return err
	}

	syncs := 0
	counter := podSyncs
	if s.Profile.Docker {
		counter = podSyncStarts
	}

	for _, match := range counter.FindAllSubmatch(metrics, -1) {
		n, _ := strconv.Atoi(string(match[1]))
		syncs += n
	}
	if syncs < len(pods.Items) {
		return fmt.Errorf("it has run %d synchronizations for %d pods", syncs, len(pods.Items))
	}
	return nil
}
