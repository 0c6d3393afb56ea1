package failover

import (
	"context"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/mooring-dev/mooring/cmd/test/e2e/witness"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

var galera = &database{
	name:         "ledger",
	pods:         labels.Set{"app.kubernetes.io/name": "mariadb-galera"},
	healthy:      (*suite).galeraHealthy,
	createLogins: (*suite).createMariaDBLogins,
	password:     "own secret",
	canary:       "--canary ledger",
	writeRate:    10,
	witness: witness.Target{
		Engine: "mariadb", Address: "ledger:3306", Username: "witness", Password: "witness", Database: "shop",
	},
}

func (s *suite) mariadb(ctx context.Context, sql string) (string, error) {
	return s.exec(ctx, "ledger-0", sql, "mariadb --no-defaults -S /tmp/mysqld.sock -u root -BN")
}

func (s *suite) galeraHealthy(ctx context.Context) error {
	size, err := s.mariadb(ctx, "SHOW STATUS LIKE 'wsrep_cluster_size'")
	if err == nil && !strings.HasSuffix(size, fmt.Sprint("\t", members)) {
		err = fmt.Errorf("the cluster reports %s", size)
	}
	return err
}

func (s *suite) createMariaDBLogins(ctx context.Context) error {
	script, err := s.shipped("canary/mariadb.sql")
	if err != nil {
		return err
	}
	_, err = s.mariadb(ctx, script+`
CREATE USER mooring@localhost IDENTIFIED BY 'own secret';
GRANT REPLICA MONITOR ON *.* TO mooring@localhost;
CREATE USER witness IDENTIFIED BY 'witness';
GRANT ALL ON shop.* TO witness;`)
	return err
}

func (s *suite) killGaleraMember(ctx context.Context) error {
	e, err := s.startWitnessed(ctx, "galera", galera, "--pods ledger-2 --fault container-kill --duration 1m --max-lost-commits 0")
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

	r.expectReplication(v1alpha1.ReplicationSynchronous)
	r.expectNoLoss()
	s.check("galera: several writable members are not a split brain", !r.splitBrain())
	s.check("galera: the timeline has Rejoined", r.observed(v1alpha1.StepRejoined))
	e.expectVerdict(true)
	return s.awaitHealthy(ctx, galera)
}
