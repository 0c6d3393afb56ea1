//go:build scenario

package scenarios

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

const (
	faultLength = 50 * time.Second
	// Clients suffer once they have lost lostShare of their requests in each third of sufferingPeriod.
	lostShare       = 0.1
	sufferingPeriod = 30 * time.Second
	// otherHost stands for the address of the pod that has a quarter of the connections.
	otherHost = "OTHER"
)

// faultCase is a fault under a paced application. Each runs with and without TLS and a login, on servers of its own.
type faultCase struct {
	// kind is empty for a healthy control. The default engine is Redis, which is the cheapest.
	kind, engine string
	// set has parameters. The others that are required get their examples.
	set []string
	// harms is true if the clients are certain to suffer.
	harms bool
	// plainOnly and loginOnly omit the settings in which Mooring rejects the fault.
	disk, plainOnly, loginOnly bool
	cpu, args                  string
}

const postgresEngine = "postgresql"

var faultCases = []faultCase{
	{}, {engine: postgresEngine},
	{kind: "net-loss", set: []string{"percent=35"}, harms: true},
	{kind: "net-loss", set: []string{"percent=35", "direction=from"}, engine: postgresEngine, harms: true},
	{kind: "net-partition", engine: postgresEngine, harms: true},
	{kind: "net-partition", set: []string{"direction=from"}, harms: true},
	{kind: "net-partition", set: []string{"peers=" + otherHost}, harms: true},
	{kind: "net-refuse", engine: postgresEngine, harms: true},
	{kind: "net-reset", set: []string{"percent=25"}, harms: true},
	{kind: "dns-error"}, {kind: "dns-wrong"},
	{kind: "statement-error", set: []string{"statement=insert ...", "percent=25"}, engine: postgresEngine, plainOnly: true, harms: true},
	{kind: "statement-delay", set: []string{"statement=insert ...", "delay=1s"}, engine: postgresEngine, plainOnly: true},
	{kind: "freeze", harms: true},
	{kind: "scheduling-delay", set: []string{"delay=1s", "every=2s"}, harms: true},
	{kind: "cpu-throttle", set: []string{"cpu=0.1"}},
	{kind: "cpu-burn", cpu: "100m"},
	{kind: "memory-load"},
	{kind: "thread-limit", engine: postgresEngine},
	{kind: "process-hang", engine: postgresEngine},
	{kind: "process-kill"},
	{kind: "container-kill"},
	{kind: "clock-skew"},
	{kind: "connection-flood", set: []string{"connections=50"}, args: "--maxclients 20"},
	{kind: "table-lock", set: []string{"table=public.entry"}, engine: postgresEngine, loginOnly: true, harms: true},
	{kind: "query-burst", loginOnly: true},
	{kind: "disk-throttle", set: []string{"riops=2", "wiops=none"}, disk: true},
}

// beyondOneInstance has the kinds that would disturb the other cases, or that need what this test lacks: an
// experiment, systemd, a command or a sandbox process.
var beyondOneInstance = regexp.MustCompile(`^(node-.*|pod-kill|service-stop|custom-command|port-occupied)$`)

// supportedFaultCases has at least one case of each kind that the node supports.
func supportedFaultCases(t *testing.T, capabilities []*agentpb.Capability) (all []faultCase) {
	ofKind := func(name string) []faultCase {
		return slices.DeleteFunc(slices.Clone(faultCases), func(c faultCase) bool { return c.kind != name })
	}
	all = ofKind("")
	for _, kind := range chaos.Kinds() {
		supported := slices.ContainsFunc(capabilities, func(c *agentpb.Capability) bool { return c.GetName() == kind.Needs && c.GetOk() })
		if !supported || beyondOneInstance.MatchString(kind.Name) {
			t.Log("not injected:", kind.Name)
			continue
		}

		cases := ofKind(kind.Name)
		if len(cases) == 0 {
			cases = []faultCase{{kind: kind.Name, engine: postgresEngine, disk: true}}
		}

		for _, c := range cases {
			c.set = completeParams(kind, c.set)
			all = append(all, c)
		}
	}
	return all
}

func completeParams(kind chaos.Kind, set []string) []string {
	for _, p := range kind.Params {
		given := slices.ContainsFunc(set, func(s string) bool { return strings.HasPrefix(s, p.Name+"=") })
		if !given && (p.Required || p.Usual || p.Name == "accept") {
			set = append(slices.Clip(set), p.Name+"="+p.Example)
		}
	}
	return set
}

// faultedServer is one case in one setting.
type faultedServer struct {
	faultCase
	tls, login  bool
	ledger      *ledger
	application pacedApplication
	id          string
	// injected is set once the fault has started.
	injected atomic.Pointer[time.Time]
	// verdicts counts the bases that the status had while the clients suffered, or at any time for a control.
	verdicts        map[string]int
	judged, healthy int
}

func (s *faultedServer) String() string {
	return fmt.Sprintf("%s %v on %s, TLS %t, login %t", cmp.Or(s.kind, "control"), s.set, s.engine, s.tls, s.login)
}

func (s *faultedServer) open(b *testbed.Bed, number int) {
	name := fmt.Sprint("case", number, s.engine, "-0")
	s.ledger = &ledger{bed: b, engine: s.engine, ctx: b.T.Context()}
	s.ledger.mountVolume(name, s.disk)
	spec := testbed.Spec{CPU: cmp.Or(s.cpu, "500m"), Memory: "256Mi", Args: s.args, TLS: s.tls}
	if s.engine == postgresEngine {
		s.ledger.Database = b.Postgres(name, spec)
		s.ledger.Query("create table entry (memo text)")
		return
	}
	spec.Args += " --user root on nopass +@all"
	s.ledger.Database = b.Redis(name, spec)
}

func (s *faultedServer) statement() string {
	if s.engine == postgresEngine {
		return "insert into entry values (repeat('x', 1500))"
	}
	return "incr entry"
}

func (s *faultedServer) inject(b *testbed.Bed, other *testbed.Pod) error {
	defer func() { s.injected.Store(new(time.Now())) }()
	if s.kind == "" {
		return nil
	}

	args := []string{"fault", "start", s.kind, s.id, "--duration", faultLength.String()}
	for _, p := range s.set {
		args = append(args, "--set", strings.ReplaceAll(p, otherHost, other.IP()))
	}

	out, err := b.Ctl(args...)
	if strings.Contains(out, "is not supported on this node") { // some kinds test the kernel only when they start
		b.T.Log("not injected:", s)
		return nil
	}
	return err
}

func (s *faultedServer) suffers(now time.Time) bool {
	const third = sufferingPeriod / 3
	for end := now; now.Sub(end) < sufferingPeriod; end = end.Add(-third) {
		if s.application.lost(end.Add(-third), end) < lostShare {
			return false
		}
	}
	return now.Sub(*s.injected.Load()) >= sufferingPeriod
}

// judge takes the instance of a status, which is nil while the server is gone.
func (s *faultedServer) judge(in *agentpb.Instance, now time.Time) {
	if s.kind != "" && !s.suffers(now) {
		return
	}
	v := in.GetDiagnosis().GetVerdict()
	s.verdicts[v.GetValue()+" "+cmp.Or(in.GetDiagnosis().Worst().GetKind(), v.GetBasis())]++
	s.judged++
	if in.GetDiagnosis().Health() == agentpb.HealthOK {
		s.healthy++
	}
}

// verdictRun has all servers on one node.
type verdictRun struct {
	*testbed.Bed
	agent   agentpb.AgentClient
	servers []*faultedServer
}

func (r *verdictRun) status() *agentpb.StatusReply {
	status, err := r.agent.Status(r.T.Context(), &agentpb.StatusRequest{}, grpc.MaxCallRecvMsgSize(64<<20))
	require.NoError(r.T, err)
	return status
}

func (r *verdictRun) instances() map[string]*agentpb.Instance {
	byPod := map[string]*agentpb.Instance{}
	for _, in := range r.status().GetInstances() {
		byPod[in.GetPod()] = in
	}
	return byPod
}

func (r *verdictRun) openServers() {
	const concurrent = 6
	var group errgroup.Group
	group.SetLimit(concurrent)
	for i, s := range r.servers {
		group.Go(func() error { s.open(r.Bed, i); return nil })
	}
	require.NoError(r.T, group.Wait())
}

// favorAgent keeps a hundred databases on two CPUs from starving the agent, whose request suits a large node.
func (r *verdictRun) favorAgent() {
	const highestV2Weight = "10000"
	container := r.Agent().CgroupFile("cpu.shares", "cpu.weight")
	for _, podOrClass := range []string{"../..", "../../.."} {
		file := filepath.Join(container, podOrClass, filepath.Base(container))
		require.NoError(r.T, os.WriteFile(file, []byte(highestV2Weight), 0))
	}
}

func (r *verdictRun) addServers() {
	selected := regexp.MustCompile(os.Getenv("MOORING_TEST_CASES"))
	for _, c := range supportedFaultCases(r.T, r.status().GetCapabilities()) {
		c.engine = cmp.Or(c.engine, "redis")
		for _, tls := range []bool{false, true} {
			for _, login := range []bool{false, true} {
				s := &faultedServer{faultCase: c, tls: tls, login: login, verdicts: map[string]int{}}
				if !(c.plainOnly && tls) && (login || !c.loginOnly) && selected.MatchString(s.String()) {
					r.servers = append(r.servers, s)
				}
			}
		}
	}

	r.openServers()
	logins := map[string]string{postgresEngine: r.Probe("postgres"), "redis": r.Probe("root")}
	// The members of one policy would be compared as shards.
	const policy = `{apiVersion: mooring.dev/v1alpha1, kind: DatabasePolicy, metadata: {name: %s},
		spec: {selector: {matchLabels: {app: %[1]s}}, engine: %s, %s}}`
	var policies []string
	for _, s := range r.servers {
		var login string
		if s.login {
			login = logins[s.engine]
		}
		policies = append(policies, fmt.Sprintf(policy, strings.TrimSuffix(s.ledger.Name, "-0"), s.engine, login))
	}
	r.Apply(strings.Join(policies, "\n---\n"))
}

// awaitHealth makes sure that a verdict other than healthy is due to the fault. So many servers can slow one another, and
// a few may rightly have a finding.
func (r *verdictRun) awaitHealth() {
	const mayBeSlow = 3
	waiting := map[*faultedServer]string{}
	for _, s := range r.servers {
		waiting[s] = ""
	}

	r.Eventually("the servers have been healthy", func(c *assert.CollectT) {
		time.Sleep(2 * time.Second)
		instances := r.instances()
		for s := range waiting {
			in := instances[s.ledger.Name]
			s.id = in.GetId()
			waiting[s] = in.GetDiagnosis().Summary()
			if in.GetDiagnosis().Health() == agentpb.HealthOK && in.GetActive().GetUp() == s.login {
				delete(waiting, s)
			} else {
				assert.NotNil(c, in.GetDiagnosis().Worst(), "%v: %s", s, waiting[s])
			}
		}
		assert.LessOrEqual(c, len(waiting), mayBeSlow, "%v", waiting)
	})
	r.T.Log("not healthy before their faults:", waiting)
}

// observe judges the statuses until the faults end, and then the pages.
func (r *verdictRun) observe() {
	ended := map[*faultedServer]bool{}
	for ; len(ended) < len(r.servers); time.Sleep(2 * time.Second) {
		now := time.Now()
		instances := r.instances()
		for _, s := range r.servers {
			if ended[s] || s.injected.Load() == nil {
				continue
			}

			s.judge(instances[s.ledger.Name], now)
			if now.Sub(*s.injected.Load()) > faultLength-5*time.Second {
				ended[s] = true
				r.judgePage(s, now)
			}
		}
	}
}

func (r *verdictRun) judgePage(s *faultedServer, now time.Time) {
	page, err := r.agent.Explain(r.T.Context(), &agentpb.ExplainRequest{Instance: s.id})
	assert.NoError(r.T, err, s)
	for _, change := range page.GetChanges() {
		require.NotEqual(r.T, string(state.ChangeFault), change.GetKind(), "the agent knows its faults: run make bench-verdicts")
	}
	if s.suffers(now) {
		assert.NotEqual(r.T, agentpb.VerdictHealthy, page.GetVerdict().GetValue(), "the page of %v", s)
	}
	r.T.Logf("%v: lost %.0f%%, statuses %v; %s: %s", s, 100*s.application.lost(now.Add(-sufferingPeriod), now), s.verdicts,
		page.GetVerdict().GetValue(), page.GetVerdict().Text())
}

// Whenever a client loses a tenth of its requests for 30 seconds, the verdict is not healthy.
func TestVerdictsUnderFaults(t *testing.T) {
	testbed.Run(t, testbed.Options{Alone: true, CPU: "256", Memory: "1Ti"}, func(b *testbed.Bed) {
		b.SetPodWeight(4)
		b.SetHostWeight(4)
		socket := "unix://" + b.HostPath("/run/mooring/agent.sock")
		conn, err := grpc.NewClient(socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
		require.NoError(t, err)
		defer conn.Close()
		r := &verdictRun{Bed: b, agent: agentpb.NewAgentClient(conn)}
		r.favorAgent()
		r.addServers()
		most := b.StartPod("tellers-0", "sleep 1d", testbed.Spec{})
		other := b.StartPod("tellers-1", "sleep 1d", testbed.Spec{})
		for _, s := range r.servers {
			s.application.start(s.ledger, s.statement(), most, most, most, other)
		}
		r.awaitHealth()
		var injecting sync.WaitGroup
		defer injecting.Wait()
		injecting.Go(func() {
			for _, s := range r.servers {
				assert.NoError(t, s.inject(b, other), s)
			}
		})
		r.observe()

		var suffering, controls, healthy int
		for _, s := range r.servers {
			if s.kind == "" {
				controls = controls + s.judged
				healthy = healthy + s.healthy
				assert.NotContains(t, fmt.Sprint(slices.Collect(maps.Keys(s.verdicts))), agentpb.VerdictProblem, s)
				continue
			}
			suffering += min(1, s.judged)
			assert.Zero(t, s.healthy, "healthy while its clients suffered: %v", s)
			assert.True(t, s.judged > 0 || !s.harms, "the clients did not suffer: %v", s)
		}
		t.Logf("the clients of %d of %d servers suffered; %d of %d statuses of controls were healthy",
			suffering, len(r.servers), healthy, controls)
		assert.GreaterOrEqual(t, float64(healthy), 0.95*float64(controls))
	})
}
