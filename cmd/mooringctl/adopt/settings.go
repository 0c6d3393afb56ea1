package adopt

import (
	"errors"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/mooringctl/manifest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Options are the settings that only the user can choose. The zero value allows no faults, placement or logins.
type Options struct {
	AllowChaos bool
	NUMA       v1alpha1.NUMAPolicy
	// TLSText is nil to leave it to the installation whether statements inside TLS are read.
	TLSText *bool
	// ProbeSecret or ProbeSocketUser enables the active probe.
	ProbeSecret, ProbeSocketUser string
	// PerShard proposes a policy for each shard, instead of one for the database.
	PerShard bool
}

// Validate rejects options that no policy can have.
func (o Options) Validate() error {
	if o.ProbeSecret != "" && o.ProbeSocketUser != "" {
		return errors.New("specify either a Secret or a socket user for the probe, not both")
	}
	p := newPolicy("default", "example", state.PostgreSQL, o)
	p.Spec.Probe = o.probe()
	return manifest.Validate(p)
}

func (o Options) probe() *v1alpha1.ActiveProbe {
	if o.ProbeSecret == "" && o.ProbeSocketUser == "" {
		return nil
	}

	// A zero period is encoded as "0s", which the API server would reject instead of applying its default.
	p := &v1alpha1.ActiveProbe{
		SocketUser: o.ProbeSocketUser,
		Read:       v1alpha1.ProbeRead{Period: metav1.Duration{Duration: 5 * time.Second}},
		Write:      v1alpha1.ProbeWrite{Mode: v1alpha1.ProbeWriteOff, Period: metav1.Duration{Duration: 10 * time.Second}},
	}
	if o.ProbeSecret != "" {
		p.SecretRef = &v1alpha1.SecretReference{Name: o.ProbeSecret}
	}
	return p
}

func newPolicy(namespace, name string, engine state.Engine, o Options) *v1alpha1.DatabasePolicy {
	return &v1alpha1.DatabasePolicy{
		TypeMeta:   metav1.TypeMeta{APIVersion: v1alpha1.GroupVersion().String(), Kind: "DatabasePolicy"},
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name},
		Spec: v1alpha1.DatabasePolicySpec{
			Engine: v1alpha1.Engine(engine), NUMA: o.NUMA, Chaos: v1alpha1.ChaosLimits{Allow: o.AllowChaos},
		},
	}
}

// configure sets the role, statements and probe, and notes what remains for the user to decide.
func (c *cluster) configure(p *Proposal, spec *v1alpha1.DatabasePolicySpec, o Options) {
	if c.unknown != nil {
		c.configureUnknown(p, spec)
	}
	if len(c.operator.ClusterLabels) == 0 && (c.unknown == nil || len(c.pods) > 1) {
		p.note("no known operator manages these pods: check that the selected pods replicate one another")
	}

	for _, pod := range c.pods {
		if pod.serverless() {
			p.note("the policy selects pod %q, in which no %s server was found", pod.Name, c.engine)
		}
	}

	c.configureProbe(p, spec, o)
	c.configureRole(p, spec)
	c.configureTLSText(p, spec, o)
}

func (c *cluster) configureProbe(p *Proposal, spec *v1alpha1.DatabasePolicySpec, o Options) {
	probe := o.probe()
	if probe == nil {
		return
	}
	if probe.SecretRef != nil && c.operator.TLS == operators.TLSRequired {
		probe.TLS = v1alpha1.ProbeTLSVerifyCA
		p.note("the operator requires TLS: add the server's CA to Secret %q as ca.crt", o.ProbeSecret)
	}
	if c.supports(v1alpha1.DatabasePolicySpec{Probe: probe}) {
		spec.Probe = probe
	} else {
		p.note("the probe is omitted, because %s does not support this kind of login", c.engine)
	}
}

func (c *cluster) configureRole(p *Proposal, spec *v1alpha1.DatabasePolicySpec) {
	op := c.operator
	labeled := slices.ContainsFunc(c.pods, func(pod Pod) bool { return pod.Labels[op.RoleLabel] != "" })
	switch {
	case labeled:
		spec.Role = &v1alpha1.RoleSource{Label: op.RoleLabel}
		if op.PrimaryValue != "" {
			spec.Role.PrimaryValues = []string{op.PrimaryValue}
		}
	case c.hasFixedRoles():
		roles := op.FixedRoles
		spec.Role = &v1alpha1.RoleSource{Label: roles.Label, PrimaryValues: roles.Primary, ReplicaValues: roles.Replica}
		p.note("roles come from label %s, which does not change: if you promote a replica, replace spec.role with a probe",
			roles.Label)
	case spec.Probe != nil, op.Topology == operators.MultiPrimary, operators.TopologyOf(c.engine) != "":
	case op.RoleLabel != "":
		p.note("roles are unknown until the operator sets label %s", op.RoleLabel)
	default:
		p.note("roles are unknown, because no known label tracks the primary: run `kubectl mooring login`, or set spec.role")
	}
}

// hasFixedRoles reports whether the labels name one primary and its replicas, and nothing can fail over.
func (c *cluster) hasFixedRoles() bool {
	var labels []map[string]string
	for _, pod := range c.pods {
		labels = append(labels, pod.Labels)
	}
	return c.operator.FixedRoles.Describe(labels) && c.engine != state.MongoDB && !slices.Contains(c.excluded, "sentinel")
}

func (c *cluster) configureTLSText(p *Proposal, spec *v1alpha1.DatabasePolicySpec, o Options) {
	supported := c.supports(v1alpha1.DatabasePolicySpec{Statements: &v1alpha1.StatementsSpec{TLSText: new(true)}})
	switch {
	case supported && o.TLSText != nil:
		spec.Statements = &v1alpha1.StatementsSpec{TLSText: o.TLSText}
	case o.TLSText != nil && *o.TLSText:
		p.note("tlsText is omitted, because %s does not support it", c.engine)
	}
}

// supports reports whether the CRD allows these settings for the cluster's engine.
func (c *cluster) supports(settings v1alpha1.DatabasePolicySpec) bool {
	p := newPolicy("default", "example", c.engine, Options{})
	p.Spec.Probe = settings.Probe
	p.Spec.Statements = settings.Statements
	return manifest.Validate(p) == nil
}
