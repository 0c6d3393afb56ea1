package install

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
)

const helmUpgrade = "`helm upgrade %s CHART -n %s --reset-then-reuse-values`"

// plan is an installation or upgrade that passed all checks.
type plan struct {
	installed installation
	wanted    settings
	// changes starts with the namespace.
	changes  []change
	obsolete []*object
	// omitted are optional objects that the user removed from the installation.
	omitted []*object
	// dryRuns has the predicted outcome of each change.
	dryRuns []outcome
}

// Install installs or upgrades Mooring and returns the tag or digest of the agent image. It changes nothing unless all
// checks pass, and it does not wait for the pods.
func (c *Cluster) Install(ctx context.Context, r Request) (tag string, err error) {
	p, err := c.plan(ctx, r)
	if err != nil {
		return "", err
	}

	c.warn(ctx, p)
	if p.installed.exists() && p.installed.agentImage != p.wanted.agentImage {
		c.printf("Changing the image from %s to %s", p.installed.agentImage, p.wanted.agentImage)
	}
	// A cleanup pod of an unfinished uninstall would delete the state of a new agent.
	if err := c.removeWorkload(ctx, cleanupReference(r.Namespace), time.Now().Add(2*time.Minute)); err != nil {
		return "", withNextStep(err, "run the command again when they are gone")
	}

	// After a cluster upgrade, the API server must enforce the rules before the webhook is removed.
	for _, ch := range p.changes {
		kind := ch.desired.GetKind()
		if p.installed.usesAdmissionWebhook() && !p.wanted.usesAdmissionWebhook() &&
			(kind == kindCRD || strings.HasPrefix(kind, "ValidatingAdmissionPolicy")) {
			result, err := c.apply(ctx, ch, false)
			if err != nil {
				return "", err
			}
			c.report(ch, result)
		}
	}

	// Obsolete objects go first, while the workloads still show that their component is installed.
	for _, o := range slices.Backward(p.obsolete) {
		if err := c.remove(ctx, o); err != nil {
			return "", err
		}
	}

	changed := len(p.obsolete) > 0
	for _, ch := range p.changes {
		result, err := c.apply(ctx, ch, false)
		if err != nil {
			return "", err
		}

		c.report(ch, result)
		changed = changed || result.action != ""
		if ch.desired.GetKind() == kindNamespace && p.managesCertificates() {
			issued, err := c.ensureCertificates(ctx, r.Namespace, time.Now())
			if err != nil {
				return "", err
			}
			changed = changed || issued
		}
	}

	for _, o := range p.omitted {
		c.printf("%s was removed from this installation and is not created again", describe(o))
	}
	if !changed {
		c.printf("No changes.")
	}

	image := p.wanted.agentImage
	tag = strings.TrimLeft(image[len(repository(image)):], ":@")
	return tag, c.retryImagePulls(ctx, r.Namespace, agentName, controllerName, canaryName)
}

func (c *Cluster) report(ch change, result outcome) {
	if result.action != "" {
		c.printf("%s %s", describe(ch.desired), result.action)
	}
	if kind := ch.desired.GetKind(); kind == kindNamespace || slices.Contains(replacedKinds, kind) {
		return
	}
	if kept := differences("", ch.desired.Object, result.stored.Object); len(kept) > 0 {
		c.printf("%s keeps your changes to: %s", describe(ch.desired), strings.Join(kept, ", "))
	}
}

// managesCertificates is false if there are no certificates, or if they come from somewhere else.
func (p plan) managesCertificates() bool {
	if p.wanted.has(optAgentOnly) || p.wanted.has(optCertManager) {
		return false
	}
	if p.installed.agent == nil || p.installed.has(optAgentOnly) {
		return true
	}
	return slices.ContainsFunc(p.installed.agent.Spec.Template.Spec.Volumes, func(v corev1.Volume) bool {
		return v.Secret != nil && v.Secret.SecretName == agentSecret
	})
}

func (c *Cluster) plan(ctx context.Context, r Request) (p plan, err error) {
	if err := r.validate(); err != nil {
		return p, err
	}
	server, err := c.serverVersion(ctx)
	if err != nil {
		return p, err
	}

	r.Options, err = adaptTo(server, r.Options)
	if err != nil {
		return p, err
	}

	if err := c.checkAccess(ctx, detectionAccess(r.Namespace)); err != nil {
		return p, err
	}

	p.installed, err = c.detect(ctx, r.Namespace, helmUpgrade)
	if err != nil {
		return p, err
	}

	p.wanted, err = r.resolve(p.installed.settings)
	// An impossible transition comes first, because changing the other options would not help.
	if err := cmp.Or(p.checkTransition(), err); err != nil {
		return p, err
	}
	if err := c.planChanges(ctx, &p); err != nil {
		return p, err
	}
	if err := c.checkPrerequisites(ctx, p.installed.settings, p.wanted); err != nil {
		return p, err
	}
	if err := c.checkNodeFaults(ctx, p.wanted); err != nil {
		return p, err
	}
	// A dry run finds what access reviews cannot: RBAC escalation, admission policies and immutable fields.
	for _, ch := range p.changes {
		result, err := c.apply(ctx, ch, true)
		if err != nil {
			return p, err
		}
		p.dryRuns = append(p.dryRuns, result)
	}
	return p, nil
}

// checkTransition rejects changes that would disconnect or strand a running controller.
func (p plan) checkTransition() error {
	if p.installed.controller == nil {
		return nil
	}
	for _, option := range []string{optAgentOnly, optCertManager} {
		completesController := option == optAgentOnly && !p.wanted.has(option)
		if p.installed.has(option) != p.wanted.has(option) && !completesController {
			return fmt.Errorf("--%s cannot be changed while the controller is installed; omit the flag, or uninstall "+
				"Mooring first (this keeps your custom resources)", option)
		}
	}
	return nil
}

// planChanges renders the manifests, and checks that the cluster serves them and that the user can write them.
func (c *Cluster) planChanges(ctx context.Context, p *plan) error {
	desired, err := render(p.wanted)
	if err != nil {
		return err
	}

	current, err := render(p.installed.settings)
	if err != nil {
		return err
	}
	if err := c.checkKinds(desired); err != nil {
		return err
	}

	needed := []access{need(reference("v1", "Pod", p.wanted.namespace, ""), "list", "delete")}
	if p.managesCertificates() {
		needed = append(needed, certificateAccess(p.wanted.namespace))
	}

	for _, o := range desired {
		needed = append(needed, need(o, "get", "create", "update"))
	}

	for _, o := range current {
		if p.installed.exists() && find(desired, o) == nil {
			p.obsolete = append(p.obsolete, o)
			needed = append(needed, need(o, "delete"))
		}
	}
	if err := c.checkAccess(ctx, needed); err != nil {
		return err
	}

	for _, o := range desired {
		// These are applied before the controller, so if only they are missing, the user deleted them.
		if kind := o.GetKind(); p.installed.controller != nil && (kind == "NetworkPolicy" || kind == "PodDisruptionBudget") {
			if live, err := c.get(ctx, o); err != nil {
				return err
			} else if live == nil {
				p.omitted = append(p.omitted, o)
				continue
			}
		}
		p.changes = append(p.changes, change{current: find(current, o), desired: o, version: p.wanted.version})
	}
	return nil
}

// InstallCertificates creates the namespace and creates or renews the certificates, for manifests that another tool
// applies.
func (c *Cluster) InstallCertificates(ctx context.Context, r Request) error {
	if err := r.validate(); err != nil {
		return err
	}
	if _, err := c.serverVersion(ctx); err != nil {
		return err
	}

	objects, err := render(settings{namespace: r.Namespace, options: map[string]string{optAgentOnly: Enabled}})
	if err != nil {
		return err
	}
	if err := c.checkAccess(ctx, []access{need(objects[0], "get"), certificateAccess(r.Namespace)}); err != nil {
		return err
	}

	namespace := change{desired: objects[0]}
	result, err := c.apply(ctx, namespace, false)
	if err != nil {
		return err
	}

	c.report(namespace, result)
	issued, err := c.ensureCertificates(ctx, r.Namespace, time.Now())
	if err == nil && !issued && result.action == "" {
		c.printf("No changes.")
	}
	return err
}
