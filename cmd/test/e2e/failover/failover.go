// Package failover runs failover drills on a two-node cluster, against CloudNativePG, MariaDB Galera and Redis with
// Sentinel. It uses Mooring as an administrator would, through kubectl, and compares the canary's results with those
// of an independent client (package witness).
//
//	make failover-test                               # all drills
//	make failover-test E2EFLAGS="-acts galera"       # some of them
//	bin/e2e -profile failover -cpus 1 -memory 3G up  # keep a cluster running, and then:
//	bin/e2e -profile failover drill async-loss
//
// The nodes are the zones zone-a (node1) and zone-b (node2). One database cluster runs at a time. Each drill
// starts by waiting until its cluster is healthy, so drills can run in any order and can be repeated.
package failover

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/runtime"
	clientscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Options connect the drills to a running cluster.
type Options struct {
	Kubeconfig string
	// Source is the root of the repository.
	Source string
	// Reports is the directory for the HTML report of each experiment with a canary, or empty.
	Reports string
	// Kubectl returns a kubectl command that has the packaged plug-in on its PATH.
	Kubectl func(ctx context.Context, args ...string) *exec.Cmd
	Figures *lab.Figures
	Say     func(format string, args ...any)
}

type suite struct {
	Options
	client client.Client
	// verdicts check reports, which appear 90 seconds after an experiment. The next drill need not wait for them.
	verdicts []func(context.Context) error
}

type drill struct {
	name, title string
	database    *database
	run         func(*suite, context.Context) error
}

var drills = []drill{
	{"pod-kill", "the primary's pod is deleted, and the objectives are met", cloudNativePG, (*suite).podKill},
	{"async-loss", "a partition and a kill lose asynchronous commits", cloudNativePG, (*suite).asynchronousLoss},
	{"sync-no-loss", "a partition and a kill lose no synchronous commit", cloudNativePG, (*suite).synchronousSafety},
	{"zones", "the minority zone is partitioned, and the majority is protected", cloudNativePG, (*suite).zones},
	{"schedule", "a schedule comes due", cloudNativePG, (*suite).schedule},
	{"sizes", "the primary changes during a resize, and a lost size is reapplied", cloudNativePG, (*suite).sizes},
	{"scenarios", "the library's lost primary, lagging replica and split network", cloudNativePG, (*suite).scenarios},
	{"node-loss", "a node is lost during a fault", cloudNativePG, (*suite).nodeLoss},
	{"galera", "a Galera member is killed", galera, (*suite).killGaleraMember},
	{"sentinel", "Sentinel replaces a frozen primary", sentinel, (*suite).freezeRedisPrimary},
	{"two-primaries", "a second Redis primary is detected", sentinel, (*suite).promoteSecondPrimary},
}

// choose returns the drills in a comma-separated list, or all of them for an empty list.
func choose(list string) ([]drill, error) {
	if list == "" {
		return drills, nil
	}

	var chosen []drill
	for name := range strings.SplitSeq(list, ",") {
		i := slices.IndexFunc(drills, func(d drill) bool { return d.name == name })
		if i < 0 {
			var names []string
			for _, d := range drills {
				names = append(names, d.name)
			}
			return nil, fmt.Errorf("no drill %q: use %s", name, strings.Join(names, ", "))
		}
		chosen = append(chosen, drills[i])
	}
	return chosen, nil
}

// Check reports an unknown name in a list of drills.
func Check(list string) error {
	_, err := choose(list)
	return err
}

// Run installs Mooring and runs the listed drills. After a failure, it continues with the next drill.
func Run(ctx context.Context, o Options, list string) error {
	chosen, err := choose(list)
	if err != nil {
		return err
	}
	s := &suite{Options: o}

	s.client, err = newClient(o.Kubeconfig)
	if err != nil {
		return err
	}

	if err := s.install(ctx); err != nil {
		return fmt.Errorf("install Mooring: %w", err)
	}
	var errs []error
	var broken *database
	for i, d := range chosen {
		if d.database == broken {
			errs = append(errs, fmt.Errorf("drill %s did not run, because %s is not healthy", d.name, broken.name))
			continue
		}
		fmt.Printf("\n== %s\n", d.title)
		start := time.Now()
		err := s.prepare(ctx, d.database)
		if err != nil {
			broken = d.database
		} else {
			err = d.run(s, ctx)
		}
		if i+1 == len(chosen) || chosen[i+1].database != d.database || broken == d.database {
			err = errors.Join(err, s.checkVerdicts(ctx))
		}
		s.Figures.Noted(d.name+": duration of the drill", "s", time.Since(start).Seconds())
		if err != nil {
			s.Say("drill %s failed: %v", d.name, err)
			_, _ = s.show(ctx, "get", "pods,chaos,instanceresizes", "-A", "-o", "wide") // only to explain err
			errs = append(errs, fmt.Errorf("drill %s: %w", d.name, err))
		}
		if ctx.Err() != nil {
			break
		}
	}
	return errors.Join(errs...)
}

func (s *suite) checkVerdicts(ctx context.Context) error {
	var errs []error
	for _, check := range s.verdicts {
		errs = append(errs, check(ctx))
	}
	s.verdicts = nil
	return errors.Join(errs...)
}

func newClient(kubeconfig string) (client.Client, error) {
	log.SetLogger(logr.Discard())
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		return nil, err
	}

	config.QPS = -1
	config.Proxy = noProxy
	scheme := runtime.NewScheme()
	if err := errors.Join(clientscheme.AddToScheme(scheme), v1alpha1.AddToScheme(scheme)); err != nil {
		return nil, err
	}
	return client.New(config, client.Options{Scheme: scheme})
}

// check records whether a statement is true.
func (s *suite) check(statement string, holds bool) {
	value := 0.0
	if holds {
		value = 1
	}
	s.Figures.Equal(statement, value, "", 1)
}
