package failover

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
	"github.com/mooring-dev/mooring/cmd/test/e2e/witness"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// members is the size of every database cluster.
const members = 3

// database is a database cluster. Its manifest, policy and Secrets are named after it.
type database struct {
	name string
	pods labels.Set
	// provision, if set, prepares the nodes.
	provision func(context.Context) error
	// healthy returns nil if the database's own tools say so.
	healthy func(*suite, context.Context) error
	// createLogins runs the shipped scripts for the probe and the canary.
	createLogins func(*suite, context.Context) error
	// password is the one in those scripts.
	password string
	// canary are the flags that connect the canary.
	canary string
	// writeRate is the most writes per second that the emulated servers can take from the canary.
	writeRate int
	witness   witness.Target
}

// prepare replaces any other database cluster with d, adopts it and waits until it is healthy.
func (s *suite) prepare(ctx context.Context, d *database) error {
	var policies v1alpha1.DatabasePolicyList
	if err := s.client.List(ctx, &policies); err != nil {
		return err
	}

	adopted := false
	for _, p := range policies.Items {
		if p.Name == d.name {
			adopted = true
		} else if err := s.remove(ctx, p.Name); err != nil {
			return err
		}
	}
	if !adopted {
		if err := s.deploy(ctx, d); err != nil {
			return fmt.Errorf("deploy %s: %w", d.name, err)
		}
	}
	return s.awaitHealthy(ctx, d)
}

func (s *suite) remove(ctx context.Context, name string) error {
	manifest, err := manifests.ReadFile("manifests/" + name + ".yaml")
	if err != nil {
		return err
	}
	if err := s.kubectl(ctx, "delete databasepolicy -n "+cluster.Namespace+" "+name); err != nil {
		return err
	}
	_, err = s.pipe(ctx, string(manifest), "delete", "-n", cluster.Namespace, "--cascade=foreground", timeoutFlag, "-f", "-")
	return err
}

func (s *suite) deploy(ctx context.Context, d *database) error {
	start := time.Now()
	if d.provision != nil {
		if err := d.provision(ctx); err != nil {
			return err
		}
	}
	if err := s.applyFile(ctx, d.name+".yaml"); err != nil {
		return err
	}

	// Each member gets a wait of its own, because they start one after another.
	for n := 1; n <= members; n++ {
		if err := eventually(ctx, fmt.Sprintf("%d ready members", n), func(ctx context.Context) error {
			return s.ready(ctx, d, n)
		}); err != nil {
			return err
		}
	}

	s.Figures.Noted(d.name+": three members ready", "s", time.Since(start).Seconds())
	if err := d.createLogins(s, ctx); err != nil {
		return err
	}

	for _, login := range []struct{ use, username, role string }{
		{"probe", "mooring", "probes/role.yaml"}, {"canary", "mooring_canary", "canary/role.yaml"},
	} {
		role, err := s.shipped(login.role)
		if err != nil {
			return err
		}
		secret := fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: %s-%s}, stringData: {username: %s, password: %s}}",
			d.name, login.use, login.username, d.password)
		if err := s.apply(ctx, strings.ReplaceAll(role, "orders-", d.name+"-")+"---\n"+secret); err != nil {
			return err
		}
	}

	if err := s.awaitMooring(ctx); err != nil {
		return err
	}
	return s.adopt(ctx, d)
}

// adopt goes from no policy to an applied one without YAML.
func (s *suite) adopt(ctx context.Context, d *database) error {
	pods, err := s.pods(ctx, d)
	if err != nil {
		return err
	}
	// A pod can be ready before the agent's next discovery pass.
	if err := eventually(ctx, "every member to be listed before there is a policy", func(ctx context.Context) error {
		out, err := s.pipe(ctx, "", "mooring", "instances", "-A")
		if err == nil && slices.ContainsFunc(pods, func(p corev1.Pod) bool { return !strings.Contains(out, p.Name) }) {
			err = fmt.Errorf("the list is:\n%s", out)
		}
		return err
	}); err != nil {
		return err
	}

	out, err := s.mooring(ctx, "adopt")
	if err != nil {
		return err
	}

	s.check(d.name+": adopt prints a policy without chaos or placement",
		strings.Contains(out, "kind: DatabasePolicy") && !strings.Contains(out, "allow: true") && !strings.Contains(out, "numa:"))
	// Uprobes are expensive in emulation, so a drill that needs TLS text enables it.
	_, err = s.mooring(ctx, "adopt "+d.name+" --probe-secret "+d.name+"-probe --allow-chaos --tls-text=false --apply")
	return err
}

func (s *suite) pods(ctx context.Context, d *database) ([]corev1.Pod, error) {
	var list corev1.PodList
	err := s.client.List(ctx, &list, client.InNamespace(cluster.Namespace), client.MatchingLabels(d.pods))
	return list.Items, err
}

// ready returns nil if at least n members are ready.
func (s *suite) ready(ctx context.Context, d *database, n int) error {
	pods, err := s.pods(ctx, d)
	pods = slices.DeleteFunc(pods, func(p corev1.Pod) bool {
		return p.DeletionTimestamp != nil || !slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
			return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
		})
	})
	if err == nil && len(pods) < n {
		err = fmt.Errorf("%d are ready", len(pods))
	}
	return err
}

// awaitHealthy waits until the database and Mooring both consider the cluster healthy.
func (s *suite) awaitHealthy(ctx context.Context, d *database) error {
	return eventually(ctx, d.name+" to be healthy", func(ctx context.Context) error {
		if err := s.ready(ctx, d, members); err != nil {
			return err
		}

		var p v1alpha1.DatabasePolicy
		if err := s.get(ctx, d.name, &p); err != nil {
			return err
		}

		for _, kind := range []string{v1alpha1.PolicyApplied, v1alpha1.PolicyProbed} {
			if !meta.IsStatusConditionTrue(p.Status.Conditions, kind) {
				return fmt.Errorf("the policy is not %s: %v", kind, meta.FindStatusCondition(p.Status.Conditions, kind))
			}
		}
		return d.healthy(s, ctx)
	})
}
