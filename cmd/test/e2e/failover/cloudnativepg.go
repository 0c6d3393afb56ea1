package failover

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
	"github.com/mooring-dev/mooring/cmd/test/e2e/witness"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

var cloudNativePG = &database{
	name:         "orders",
	pods:         labels.Set{"cnpg.io/cluster": "orders", "cnpg.io/podRole": "instance"},
	healthy:      func(s *suite, ctx context.Context) error { _, err := s.primary(ctx); return err },
	provision:    createVolumes,
	createLogins: (*suite).createPostgreSQLLogins,
	password:     "own secret",
	canary:       "--canary orders-rw",
	writeRate:    10,
	witness: witness.Target{
		Engine: "postgresql", Address: "orders-rw:5432", Username: "witness", Password: "witness", Database: "witness",
	},
}

const ordersCluster = "clusters.postgresql.cnpg.io/orders"

// createVolumes creates the directories for the PersistentVolumes in orders.yaml. They are in memory, because
// each fsync on an emulated disk costs several context switches, and no drill restarts a node.
func createVolumes(ctx context.Context) error {
	const script = "mountpoint -q /state/volumes || mount --mkdir -t tmpfs volumes /state/volumes && " +
		"cd /state/volumes && mkdir -p -m 777 orders-1 orders-2 orders-3"
	_, err := onEveryNode(ctx, script)
	return err
}

// primary returns the primary of a healthy cluster.
func (s *suite) primary(ctx context.Context) (string, error) {
	var cluster unstructured.Unstructured
	cluster.SetAPIVersion("postgresql.cnpg.io/v1")
	cluster.SetKind("Cluster")
	if err := s.get(ctx, "orders", &cluster); err != nil {
		return "", err
	}

	status, _ := cluster.Object["status"].(map[string]any)
	current, _ := status["currentPrimary"].(string)
	if status["phase"] != "Cluster in healthy state" || status["targetPrimary"] != current {
		return current, fmt.Errorf("CloudNativePG reports %v, with the target primary %v", status["phase"], status["targetPrimary"])
	}
	return current, nil
}

func (s *suite) psql(ctx context.Context, database, sql string) (string, error) {
	primary, _ := s.primary(ctx) // the query fails if there is none
	return s.exec(ctx, primary, sql, "psql -XAtq -v ON_ERROR_STOP=1 "+database)
}

func (s *suite) createPostgreSQLLogins(ctx context.Context) error {
	for _, name := range []string{"probes/postgresql.sql", "canary/postgresql.sql"} {
		script, err := s.shipped(name)
		if err != nil {
			return err
		}
		if _, err := s.psql(ctx, "postgres", script); err != nil {
			return err
		}
	}
	return nil
}

// replicate switches between synchronous and asynchronous replication, and waits until the primary has done so.
func (s *suite) replicate(ctx context.Context, synchronous bool) error {
	setting := "null"
	want := "async,async"
	if synchronous {
		setting = `{"method":"any","number":1}`
		want = "quorum,quorum"
	}
	if err := s.patch(ctx, ordersCluster, `{"spec":{"postgresql":{"synchronous":`+setting+`}}}`); err != nil {
		return err
	}

	return eventually(ctx, "replication to be "+want, func(ctx context.Context) error {
		got, err := s.psql(ctx, "postgres", "SELECT string_agg(sync_state, ',') FROM pg_stat_replication WHERE state = 'streaming'")
		if err == nil && got != want {
			err = fmt.Errorf("it is %q", got)
		}
		return err
	})
}

// podKill runs the drill of the manual.
func (s *suite) podKill(ctx context.Context) error {
	if err := s.replicate(ctx, true); err != nil {
		return err
	}

	e, err := s.startWitnessed(ctx, "pod-kill", cloudNativePG,
		fmt.Sprintf("--template primary-pod-deleted --duration %[1]v --max-downtime %[1]v --max-lost-commits 0", recoveryTimeout))
	if err != nil {
		return err
	}
	if err := e.finish(ctx, v1alpha1.ExperimentRecovered); err != nil {
		return err
	}

	r, err := e.results(ctx)
	if err != nil {
		return err
	}

	r.compareDowntime()
	r.expectNoLoss()
	r.expectTimeline()
	s.check("pod-kill: no split brain", !r.splitBrain())
	e.expectVerdict(true)
	rows, err := s.psql(ctx, "mooring_canary", "SELECT count(*) FROM mooring_canary")
	s.check("pod-kill: the canary removed its data", rows == "0")
	return err
}

// partitionTime is how long only Mooring's fault separates the primary from its replicas.
const partitionTime = 10 * time.Second

// partitionAndKill cuts the primary off from its replicas, lets the clients write, and kills it.
func (s *suite) partitionAndKill(ctx context.Context, title string, synchronous bool) (results, error) {
	if err := s.replicate(ctx, synchronous); err != nil {
		return results{}, err
	}

	e, err := s.startWitnessed(ctx, title, cloudNativePG, "--template network-split --duration 5m --max-lost-commits 0")
	if err != nil {
		return results{}, err
	}

	time.Sleep(partitionTime)
	primary := e.Status.Targets[0].Pod
	if err := s.holdPartition(ctx, primary); err != nil {
		return results{}, err
	}
	// Not a second experiment: Mooring allows one at a time on a database cluster.
	if err := s.kubectl(ctx, "delete pod --grace-period=1 -n "+cluster.Namespace+" "+primary); err != nil {
		return results{}, err
	}
	return e.results(ctx)
}

// holdPartition keeps the primary cut off from its replicas for the life of its pod. Mooring ends a fault when the
// pod is deleted, and the replicas would catch up before a slow kubelet stops the server.
func (s *suite) holdPartition(ctx context.Context, primary string) error {
	pods, err := s.pods(ctx, cloudNativePG)
	if err != nil {
		return err
	}

	var address, routes string
	for _, p := range pods {
		if p.Name == primary {
			address = p.Status.PodIP
		} else {
			routes += "ip -n $ns route add blackhole " + p.Status.PodIP + " && "
		}
	}

	const script = `for ns in $(ls /run/netns); do [ -z "$(ip -n $ns address show to %s)" ] || { %s echo $ns; }; done`
	held, err := onEveryNode(ctx, fmt.Sprintf(script, address, routes))
	if err == nil && len(held) != 1 {
		err = fmt.Errorf("expected to change the routes of one network namespace for pod %s, got %q", primary, held)
	}
	return err
}

func (s *suite) asynchronousLoss(ctx context.Context) error {
	if err := s.startAudit(ctx); err != nil {
		return err
	}

	r, err := s.partitionAndKill(ctx, "async-loss", false)
	missing, auditErr := s.stopAudit(ctx)
	if err := errors.Join(err, auditErr); err != nil {
		return err
	}

	window := r.canary.LostCommits.Window
	s.check("async-loss: the loss starts with Mooring's partition",
		window != nil && window.Start.Sub(r.Status.StartedAt.Time) < partitionTime)
	r.expectReplication(v1alpha1.ReplicationAsynchronous)
	r.compareCount(missing)
	r.compareLoss()
	r.compareDowntime()
	r.expectVerdict(false)
	return nil
}

func (s *suite) synchronousSafety(ctx context.Context) error {
	r, err := s.partitionAndKill(ctx, "sync-no-loss", true)
	if err != nil {
		return err
	}
	r.expectReplication(v1alpha1.ReplicationSynchronous)
	r.expectNoLoss()
	r.compareDowntime()
	s.check("sync-no-loss: unanswered writes are listed separately", r.canary.UnknownWrites != nil && r.canary.UnknownWrites.Count > 0)
	r.expectVerdict(true)
	return nil
}

// scenarios runs the library's templates while the witness provides load.
func (s *suite) scenarios(ctx context.Context) error {
	if err := s.replicate(ctx, false); err != nil {
		return err
	}

	// In emulation, the canary's own load triples the latency, so replica-behind keeps only its guard on errors.
	templates := []string{"replica-behind --duration 40s --guard max-errors=1%", "network-split", "primary-lost"}
	for _, template := range templates {
		// The guard cannot count errors in TLS connections without their text.
		tlsText := fmt.Sprintf(`{"spec":{"statements":{"tlsText":%t}}}`, strings.Contains(template, "max-errors"))
		if err := s.patch(ctx, "databasepolicy/orders", tlsText); err != nil {
			return err
		}
		if err := s.awaitHealthy(ctx, cloudNativePG); err != nil {
			return err
		}

		e, err := s.startWitnessed(ctx, strings.Fields(template)[0], cloudNativePG, "--template "+template)
		if err != nil {
			return err
		}
		if err := e.finish(ctx, v1alpha1.ExperimentRecovered); err != nil {
			return err
		}

		r, err := e.results(ctx)
		if err != nil {
			return err
		}

		s.check(e.title+": no split brain", !r.splitBrain())
		s.check(e.title+": writes recovered", !r.canary.Downtime.Ongoing)
		e.expectVerdict(true)
	}
	return nil
}
