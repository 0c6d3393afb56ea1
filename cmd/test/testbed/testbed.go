// Package testbed runs scenarios on a cluster of one to four nodes on this machine, with cgroup v1 or v2.
//
// The API server and the controller manager are real, and so is the scheduler if there are several nodes. The real
// plugin installs Mooring, and runc runs the agents, the controllers and the databases as pods. Clients are the
// databases' own programs. The kubelet and kube-proxy are stand-ins. That kubelet resizes pods and restarts containers.
// It has no init containers, evictions or DNS, and a container stays ready until it exits.
//
// Each scenario runs in a process with its own namespaces and cgroups, so scenarios share only the hardware. Code
// outside the function that is passed to Run therefore runs twice. Methods fail the test unless they return an error.
package testbed

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/mooring-dev/mooring/cmd/test/kit/apiserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	apiPort = 6443
	// defaultTimeout only detects a hang. MOORING_TEST_TIMEOUT overrides it.
	defaultTimeout = "5m"
)

// Options describes the cluster. The zero value is a current release with a large node.
type Options struct {
	// Nodes is the number of nodes, up to four. Several nodes come with the real scheduler, Mooring's extender and the
	// node lifecycle controller.
	Nodes int
	// Kubernetes is an older release, from "1.24".
	Kubernetes string
	// Kubelet is the version that the node reports. Before v1.33.0 it resizes nothing, so the agent writes the limits.
	Kubelet string
	// CPU and Memory are each node's allocatable resources. The requests of Mooring's own pods count against them.
	CPU, Memory      string
	StaticCPUManager bool
	// InstallFlags are added to kubectl mooring install, and AgentFlags to the agent's arguments.
	InstallFlags, AgentFlags []string
	// NoInstall leaves the installation to the scenario.
	NoInstall bool
	// Images maps image tags to directories with another build of Mooring.
	Images map[string]string
	// Alone keeps other scenarios from running meanwhile. Use it to measure, or to cause contention.
	Alone bool
	// Calm is Alone for a scenario that needs little CPU time after its start. All such scenarios run together.
	Calm bool
	// Long puts a scenario of two minutes or more at the front of the queue for a slot, so that it does not run last.
	Long bool
	// MostlyIdle starts a long scenario without waiting for a slot.
	MostlyIdle bool
	// Background starts a scenario that only waits, for many minutes. It also runs beside those that are Alone.
	Background bool
}

// Bed is a running cluster.
type Bed struct {
	T   *testing.T
	API *apiserver.Server
	// Client is the administrator's, and knows Mooring's types.
	Client client.Client
	// Dir is removed after the scenario. Bin contains Mooring's programs. Tree is the root directory of clients.
	Dir, Bin, Tree string

	options  Options
	timeout  time.Duration
	started  time.Time
	kubelets []*kubelet
	proxy    *proxy
}

// Run runs a scenario on a new cluster. It reads Mooring's programs from MOORING_TEST_BIN or the repository's bin,
// and copies the logs of pods and clients to MOORING_TEST_LOGS if that is set.
func Run(t *testing.T, o Options, scenario func(*Bed)) {
	dir := os.Getenv(sandboxVariable)
	if dir == "" {
		schedule(t, o)
		return
	}

	b := &Bed{T: t, Dir: dir, options: o, started: time.Now()}
	b.check(becomeNode(dir))
	var err error
	b.timeout, err = time.ParseDuration(cmp.Or(os.Getenv("MOORING_TEST_TIMEOUT"), defaultTimeout))
	b.check(err)
	b.Bin, err = filepath.Abs(cmp.Or(os.Getenv("MOORING_TEST_BIN"), "../../../bin"))
	b.check(err)
	require.FileExists(t, b.Bin+"/kubectl-mooring", "run make build")
	b.Tree, err = lab.Tree(dir)
	b.check(err)
	b.startControlPlane()
	defer b.describeFailure()
	b.proxy = b.newProxy()
	b.startNodes()
	if b.severalNodes() {
		b.installWithScheduler()
	} else if !o.NoInstall {
		b.Install(o.InstallFlags...)
	}
	defer b.saveCapture()
	scenario(b)
}

func (b *Bed) startControlPlane() {
	var err error
	b.API, err = apiserver.New(apiserver.Options{
		Dir: b.Dir + "/control", Release: b.options.Kubernetes, Address: NodeIP, Port: apiPort,
		// Without a kube-proxy, the server must call webhooks at their endpoints.
		Flags:     []string{"--enable-aggregator-routing=true", "--disable-admission-plugins=TaintNodesByCondition"},
		EtcdFlags: []string{"--unsafe-no-fsync"},
	})
	b.check(err)
	b.check(b.API.Up(b.T.Context()))
	controllers := "--controllers=daemonset,deployment,replicaset,statefulset," +
		"namespace,garbagecollector,serviceaccount,endpoint,endpointslice,clusterrole-aggregation,resourcequota"
	if b.severalNodes() {
		controllers += ",nodelifecycle"
	}

	b.check(b.API.StartComponent("kube-controller-manager", controllers))
	ctrllog.SetLogger(logr.Discard())
	b.check(v1alpha1.AddToScheme(scheme.Scheme))
	b.Client, err = client.New(b.API.Config, client.Options{})
	b.check(err)
}

// Together runs cases as concurrent subtests on this cluster, which saves the start of one for each.
// MOORING_TEST_CASES selects cases with a regular expression.
func (b *Bed) Together(cases map[string]func(*Bed)) {
	var running sync.WaitGroup
	for name, scenario := range cases {
		if regexp.MustCompile(os.Getenv("MOORING_TEST_CASES")).MatchString(name) {
			own := *b
			running.Go(func() { b.T.Run(name, func(t *testing.T) { own.T = t; scenario(&own) }) })
		}
	}
	running.Wait()
}

func (b *Bed) check(err error) {
	b.T.Helper()
	require.NoError(b.T, err)
}

// Eventually repeats assertions until they hold.
func (b *Bed) Eventually(what string, check func(*assert.CollectT)) {
	b.T.Helper()
	require.EventuallyWithT(b.T, check, b.timeout, 500*time.Millisecond, what)
	b.T.Logf("%3.0f s: %s", time.Since(b.started).Seconds(), what)
}

// Until waits for a condition.
func (b *Bed) Until(what string, condition func() bool) {
	b.T.Helper()
	b.Eventually(what, func(c *assert.CollectT) { assert.True(c, condition()) })
}

// Never requires a condition to stay false for a while. First wait for proof that Mooring has seen the situation.
func (b *Bed) Never(what string, duration time.Duration, condition func() bool) {
	b.T.Helper()
	for end := time.Now().Add(duration); time.Now().Before(end); time.Sleep(500 * time.Millisecond) {
		require.False(b.T, condition(), what)
	}
}

// watch returns a cache of all objects of a resource.
func (b *Bed) watch(api cache.Getter, resource string, example runtime.Object) cache.Store {
	informer := cache.NewSharedInformer(cache.NewListWatchFromClient(api, resource, "", fields.Everything()), example, 0)
	go informer.RunWithContext(b.T.Context())
	return informer.GetStore()
}

// repeat calls f in the background until the scenario ends.
func (b *Bed) repeat(interval time.Duration, f func(context.Context)) {
	var loop sync.WaitGroup
	loop.Go(func() { wait.UntilWithContext(b.T.Context(), f, interval) })
	b.T.Cleanup(loop.Wait)
}

func (b *Bed) logFile(name string) string { return filepath.Join(b.Dir, "logs", name+".log") }

func (b *Bed) describeFailure() {
	if !b.T.Failed() {
		return
	}
	out, _ := b.API.Kubectl(b.T.Context(), "get", "-A", "pods,events,databasepolicies,instanceresizes,chaosexperiments")
	b.T.Log(out, b.API.Died())
	logs, _ := filepath.Glob(b.logFile("*"))
	for _, log := range logs {
		b.T.Logf("%s:\n%s", strings.TrimSuffix(filepath.Base(log), ".log"), rig.Tail(log, 800))
	}
}
