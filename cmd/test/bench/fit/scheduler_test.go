//go:build kube

package fit

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	extenderv1 "k8s.io/kube-scheduler/extender/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/cmd/test/kit/apiserver"
	"github.com/mooring-dev/mooring/controller/api/query"
	mooringkube "github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/resources/fit"
	"github.com/mooring-dev/mooring/controller/resources/fit/clusters"
)

var (
	clusterCount = flag.Uint64("clusters", 30, "number of seeded clusters")
	firstSeed    = flag.Uint64("seed", 0, "seed of the first cluster")
)

const schedulerConfig = `apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
clientConnection: {kubeconfig: %s, qps: 1000, burst: 1000}
leaderElection: {leaderElect: false}
percentageOfNodesToScore: 100
podInitialBackoffSeconds: 3600
podMaxBackoffSeconds: 3600
profiles: [{plugins: {postFilter: {disabled: [{name: "*"}]}}}]
extenders: [{urlPrefix: "%s", filterVerb: filter, nodeCacheCapable: true, httpTimeout: 5m}]
`

func TestARealSchedulerAgreesOnWhatFits(t *testing.T) {
	server, kube := startAPIServer(t)
	namespaces := strings.Split(shared, "---")
	var objects []string
	for i := range *clusterCount {
		c := newSeeded(*firstSeed + i)
		namespaces = append(namespaces, c.namespaces...)
		objects = append(objects, c.objects...)
	}
	require.NoError(t, createAll(t.Context(), kube, namespaces))
	require.NoError(t, createAll(t.Context(), kube, objects))

	feasible := askScheduler(t, server, kube)

	read, err := clusters.ReadObjects(t.Context(), kube)
	require.NoError(t, err)
	pods, err := (&mooringkube.Client{Client: kube}).Pods(t.Context(), "")
	require.NoError(t, err)
	read.Pods, err = clusters.ConvertPods(pods)
	require.NoError(t, err)
	plan := fit.NewPlan(fit.NewCluster(read))

	score := newScore()
	for _, pod := range read.Pods {
		if pod.Node != "" {
			continue
		}
		search := plan.Search(fit.Request{
			Pod:     pod,
			Purpose: fit.Create,
			Accept:  func(n *fit.Node) bool { return strings.HasPrefix(pod.Namespace, n.Labels["cluster"]+"-") },
		})
		name := pod.Namespace + "/" + pod.Name
		for _, n := range search.All() {
			score.add(name, n, slices.Contains(feasible[name], n.Node))
		}
	}
	score.judge(t)
}

func startAPIServer(t *testing.T) (*apiserver.Server, client.Client) {
	server, err := apiserver.New(apiserver.Options{
		Dir:       t.TempDir(),
		Flags:     []string{"--disable-admission-plugins=ServiceAccount,TaintNodesByCondition"},
		EtcdFlags: []string{"--unsafe-no-fsync"},
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Kill()) })
	require.NoError(t, server.Up(t.Context()))

	log.SetLogger(logr.Discard())
	kube, err := client.New(server.Config, client.Options{})
	require.NoError(t, err)
	return server, kube
}

func createAll(ctx context.Context, kube client.Client, objects []string) error {
	writers, ctx := errgroup.WithContext(ctx)
	writers.SetLimit(16)
	for _, text := range objects {
		writers.Go(func() error {
			err := create(ctx, kube, text)
			if err != nil {
				return fmt.Errorf("%s: %w", text, err)
			}
			return nil
		})
	}
	return writers.Wait()
}

// create also sets the phase that an object's status has, as its controller would.
func create(ctx context.Context, kube client.Client, text string) error {
	object := &unstructured.Unstructured{}
	err := yaml.Unmarshal([]byte(text), object)
	if err != nil {
		return err
	}
	phase, _, _ := unstructured.NestedString(object.Object, "status", "phase")

	err = kube.Create(ctx, object, client.FieldValidation("Strict"))
	switch {
	case err != nil || phase == "":
		return err
	case phase == string(corev1.PodUnknown):
		return kube.Delete(ctx, object)
	}
	object.Object["status"] = map[string]any{"phase": phase}
	return kube.Status().Update(ctx, object)
}

// askScheduler returns the nodes that pass the scheduler's filters, for each pod that has any.
func askScheduler(t *testing.T, server *apiserver.Server, kube client.Client) map[string][]string {
	var mu sync.Mutex
	feasible := map[string][]string{}
	extender := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, in *http.Request) {
		var args extenderv1.ExtenderArgs
		assert.NoError(t, json.NewDecoder(in.Body).Decode(&args))
		mu.Lock()
		defer mu.Unlock()
		feasible[args.Pod.Namespace+"/"+args.Pod.Name] = *args.NodeNames
		fmt.Fprint(out, `{"nodenames": []}`)
	}))
	defer extender.Close()

	config := server.Path("scheduler.yaml")
	require.NoError(t, os.WriteFile(config, fmt.Appendf(nil, schedulerConfig, server.Kubeconfig, extender.URL), 0o600))
	require.NoError(t, server.StartComponent("kube-scheduler", "--config="+config))

	undecided := func(pod corev1.Pod) bool { return len(pod.Status.Conditions) == 0 }
	for {
		time.Sleep(2 * time.Second)
		require.NoError(t, server.Died())

		var probes corev1.PodList
		require.NoError(t, kube.List(t.Context(), &probes, client.MatchingFields{"spec.nodeName": ""}, clusters.FromWatchCache()))
		if len(probes.Items) == int(*clusterCount)*probesPerCluster && !slices.ContainsFunc(probes.Items, undecided) {
			return feasible
		}
	}
}

// score counts pairs of a pod and a node.
type score struct {
	accepted int
	rejected int
	unknown  int
	// falseFits and falseRejections describe the disagreements.
	falseFits       []string
	falseRejections []string
	// reasons counts the right rejections by the start of their reason.
	reasons map[string]int
}

func newScore() *score { return &score{reasons: map[string]int{}} }

func (s *score) add(pod string, n query.NodeFit, feasible bool) {
	if feasible {
		s.accepted++
	} else {
		s.rejected++
	}

	text := fmt.Sprintf("%s on %s: %s", pod, n.Node, n.Reason)
	switch {
	case n.Verdict == query.FitUnknown:
		s.unknown++
	case n.Verdict == query.Fits && !feasible:
		s.falseFits = append(s.falseFits, text)
	case n.Verdict != query.Fits && feasible:
		s.falseRejections = append(s.falseRejections, text)
	case !feasible:
		reason, _, _ := strings.Cut(n.Reason, `"`)
		s.reasons[reason]++
	}
}

func (s *score) judge(t *testing.T) {
	t.Logf("%d clusters: the scheduler accepts %d pairs and rejects %d; %d false fits, %d false rejections, %d unknown",
		*clusterCount, s.accepted, s.rejected, len(s.falseFits), len(s.falseRejections), s.unknown)
	t.Logf("false rejections:\n%s", strings.Join(s.falseRejections, "\n"))
	t.Logf("right rejections: %v", s.reasons)

	assert.Empty(t, s.falseFits)
	// The seeded clusters have only what Mooring models, so "unknown" is no way out.
	assert.LessOrEqual(t, 50*(len(s.falseRejections)+s.unknown), s.accepted, "more than 2% of the possible nodes were not found")
	assert.Greater(t, 10*s.accepted, s.rejected, "too few pods fit for a meaningful result")
	assert.Greater(t, len(s.reasons), 15, "too few constraints decided a case")
}
