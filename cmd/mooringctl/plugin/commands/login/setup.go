package login

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/mooringctl/login"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/deploy/probes"
)

// databasesAnnotation keeps --databases on the policy, so that a later script does not grant more.
const databasesAnnotation = "mooring.dev/login-databases"

// setup is one invocation of the command.
type setup struct {
	*plugin.Client
	session *plugin.Session
	options
	// named has the features of --features.
	named []probes.Feature

	// stored is the policy in the API server, and policy has the changes.
	stored *v1alpha1.DatabasePolicy
	policy *v1alpha1.DatabasePolicy
	// probeSecret is nil for a login without a password, and canarySecret unless the script covers the canary.
	probeSecret  *secret
	canarySecret *secret
	// checked is nil if the login is new, or the check has failed with checkErr.
	checked  *query.Login
	checkErr error
}

func (s *setup) readPolicy(ctx context.Context, name string) error {
	s.stored = &v1alpha1.DatabasePolicy{}
	err := resources.Get(ctx, s.Client, s.session, resources.Known("policies"), name, s.stored)
	if errors.Is(err, plugin.ErrNotFound) {
		return plugin.Failf("%w; to create one for each database, run `%s adopt -n %s --apply`", err, s.Name, s.session.Namespace)
	}

	s.policy = s.stored.DeepCopy()
	return err
}

func (s *setup) engine() state.Engine { return state.Engine(s.policy.Spec.Engine) }

// enabled returns the features that the policy turns on.
func (s *setup) enabled() []probes.Feature {
	probe := s.policy.Spec.Probe
	if probe == nil {
		return nil
	}

	on := map[probes.Feature]bool{
		probes.Probe:     true,
		probes.Heartbeat: probe.Write.Mode == v1alpha1.ProbeWriteReplicated,
		probes.Plans:     probe.Plans,
		probes.Audit:     probe.Inspect,
	}
	return slices.DeleteFunc(slices.Clone(allFeatures), func(f probes.Feature) bool { return !on[f] })
}

// plannedDatabases returns nil if plans cover all databases.
func (s *setup) plannedDatabases() []string {
	return trimmed(strings.Split(s.policy.Annotations[databasesAnnotation], ","))
}

// run makes all decisions before it writes anything.
func (s *setup) run(ctx context.Context) error {
	if err := s.editPolicy(); err != nil {
		return err
	}
	if err := s.script().Validate(); err != nil {
		return plugin.Invalidf("%w", err)
	}
	if err := s.readSecrets(ctx); err != nil {
		return err
	}

	isNew := s.stored.Spec.Probe == nil || s.probeSecret != nil && s.probeSecret.stored == nil
	if !isNew && (!s.dryRun || s.rotate) {
		s.checked, s.checkErr = s.query(ctx)
	}
	if err := s.editSecrets(isNew); err != nil {
		return err
	}

	err := s.setCanaryCA(ctx)
	if err != nil {
		return err
	}

	s.FindSystemNamespace(ctx, s.session)
	if s.dryRun {
		return s.printManifests()
	}
	if err := s.apply(ctx); err != nil {
		return err
	}
	return s.finish()
}

func (s *setup) noScript() error {
	return plugin.Failf("there is no script for %s, the engine of policy %q: see \"Active probes\" in docs/databases.md", s.engine(),
		s.policy.Name)
}

// editPolicy adds the probe and the named features.
func (s *setup) editPolicy() error {
	supported := probes.Features(s.engine())
	if supported == nil {
		return s.noScript()
	}
	supported = append(supported, canary)

	if s.policy.Spec.Probe == nil {
		s.policy.Spec.Probe = &v1alpha1.ActiveProbe{SecretRef: &v1alpha1.SecretReference{Name: s.probeSecretName()}}
	}
	probe := s.policy.Spec.Probe
	for _, feature := range s.named {
		if !slices.Contains(supported, feature) {
			return plugin.Invalidf("%s does not support the feature %s: use %s", s.engine(), feature, list(supported))
		}

		probe.Plans = probe.Plans || feature == probes.Plans
		probe.Inspect = probe.Inspect || feature == probes.Audit
		if feature == probes.Heartbeat {
			probe.Write.Mode = v1alpha1.ProbeWriteReplicated
		}
	}

	if probe.SecretRef == nil && (s.rotate && !slices.Contains(s.named, canary) || s.caFile != "") {
		return plugin.Invalidf("policy %q logs in on the Unix socket without a password, so --ca-file does not apply, "+
			"and --rotate requires --features canary", s.policy.Name)
	}
	if s.caFile != "" {
		probe.TLS = v1alpha1.ProbeTLSVerifyCA
	}

	switch databases := trimmed(s.databases); {
	case slices.Equal(databases, []string{"*"}):
		delete(s.policy.Annotations, databasesAnnotation)
	case len(databases) > 0:
		metav1.SetMetaDataAnnotation(&s.policy.ObjectMeta, databasesAnnotation, strings.Join(databases, ","))
	}
	return nil
}

// readSecrets rejects a login with another account, because the scripts must not change that one.
func (s *setup) readSecrets(ctx context.Context) (err error) {
	probe := s.policy.Spec.Probe
	user := probe.SocketUser
	if probe.SecretRef != nil {
		s.probeSecret, err = s.readSecret(ctx, probe.SecretRef.Name, login.ProbeUser)
		if err != nil {
			return err
		}
		user = s.probeSecret.value(corev1.BasicAuthUsernameKey)
	}
	if user != login.ProbeUser {
		return plugin.Failf("the login of policy %q is the account %q, but the script is for the account %q: "+
			"use --check to list the missing grants, or remove that login first", s.policy.Name, user, login.ProbeUser)
	}

	return s.readCanarySecret(ctx)
}

// readCanarySecret includes the canary if it is named, or if it has a generated password. A script that sets the probe's
// password then sets both.
func (s *setup) readCanarySecret(ctx context.Context) error {
	named := slices.Contains(s.named, canary)
	if !named && (s.probeSecret == nil || s.dryRun && !s.rotate) {
		return nil
	}

	found, err := s.readSecret(ctx, s.canarySecretName(), login.CanaryUser)
	if err != nil {
		return err
	}
	if named || found.stored != nil && found.generatedPassword() != "" {
		s.canarySecret = found
	}
	return nil
}

// editSecrets adds the CA, and starts or ends a rotation.
func (s *setup) editSecrets(isNew bool) error {
	if s.probeSecret == nil {
		if s.rotate {
			s.rotateCanary()
		}
		return nil
	}

	if s.caFile != "" {
		if err := s.setCA(); err != nil {
			return err
		}
	}
	if s.policy.Spec.Probe.TLS == v1alpha1.ProbeTLSVerifyCA && s.probeSecret.value(keyCA) == "" {
		return plugin.Failf("policy %q verifies the servers' certificates: specify their CA with --ca-file", s.policy.Name)
	}

	if s.passwordWorks() {
		delete(s.probeSecret.Data, keyPrevious)
	}
	if s.passwordWorks() && !s.rotate && s.caFile == "" && !slices.Contains(s.named, canary) {
		s.canarySecret = nil
	}
	if s.rotate && s.probeSecret.stored != nil {
		if err := s.startRotation(); err != nil {
			return err
		}
	}
	if isNew && !s.dryRun && s.probeSecret.generatedPassword() != "" && s.probeSecret.value(keyPrevious) == "" {
		s.probeSecret.markPending(s.Now())
	}
	return nil
}

// passwordWorks reports whether every member has accepted the stored password.
func (s *setup) passwordWorks() bool { return s.checked != nil && s.checked.UsesCurrentPassword() }

func (s *setup) startRotation() error {
	switch {
	case s.checkErr != nil:
		return plugin.WithHint(s.checkErr, "a rotation starts only after a check of the login")
	case s.probeSecret.value(keyPrevious) != "":
		fmt.Fprintln(s.ErrOut, "The last rotation has not reached every member, so this script completes that one.")
	default:
		s.probeSecret.set(keyPrevious, s.probeSecret.password())
		s.probeSecret.set(corev1.BasicAuthPasswordKey, login.NewPassword())
		s.rotateCanary()
	}
	return nil
}

// rotateCanary keeps no previous password, because a drill checks the login before its fault starts.
func (s *setup) rotateCanary() {
	if s.canarySecret != nil && s.canarySecret.value(corev1.BasicAuthUsernameKey) == login.CanaryUser {
		s.canarySecret.set(corev1.BasicAuthPasswordKey, login.NewPassword())
	}
}

// script describes the script for the policy's features. It sets only the passwords that this command has generated.
func (s *setup) script() login.Script {
	probe := s.policy.Spec.Probe
	script := login.Script{
		Engine:        s.engine(),
		Features:      s.enabled(),
		ProbeDatabase: probe.Database,
		Trusted:       trimmed(s.trusted),
		OverTCP:       probe.TLS == v1alpha1.ProbeTLSVerifyCA,
	}
	if probe.Plans || len(s.databases) > 0 {
		script.Databases = s.plannedDatabases()
	}

	if s.probeSecret != nil && (!s.passwordWorks() || s.probeSecret.passwordChanged() || s.caFile != "") {
		script.Password = s.probeSecret.generatedPassword()
	}
	if s.canarySecret != nil {
		script.CanaryPassword = s.canarySecret.generatedPassword()
	}
	return script
}

// finish prints the script if one is needed, and then the result of the check.
func (s *setup) finish() error {
	script := s.script()
	var result *report
	if s.checked != nil {
		result = s.newReport()
	}

	requested := script.Password != "" || script.CanaryPassword != "" || len(s.trusted)+len(s.databases) > 0
	needed := requested || result == nil || result.needsScript()
	if result != nil && result.isPostponed() && s.changesNothing() {
		needed = false
	}
	if needed {
		text, err := script.Text()
		if err != nil {
			return plugin.Failf("%w", err)
		}
		if _, err := fmt.Fprint(s.Out, text); err != nil {
			return plugin.Failf("print: %w", err)
		}
	}

	if s.checkErr != nil {
		fmt.Fprintf(s.ErrOut, "The login was not checked: %v\n", s.checkErr)
	}
	if result != nil {
		if err := result.print(s.ErrOut); err != nil {
			return err
		}
	}
	if needed {
		s.printInstructions(script)
	}
	return nil
}

func (o options) changesNothing() bool {
	return len(o.features)+len(o.databases)+len(o.trusted) == 0 && o.caFile == "" && !o.rotate
}

func (s *setup) printInstructions(script login.Script) {
	fmt.Fprintf(s.ErrOut, "Run the script with %s as an administrator, on %s.\n", script.Client(), s.whereToRun())
	if s.probeSecret != nil && s.probeSecret.generatedPassword() == "" && !s.passwordWorks() {
		fmt.Fprintf(s.ErrOut, "It creates no account, because Secret %q has a password of your own. To replace that, add --rotate.\n",
			s.probeSecret.Name)
	}

	family := s.engine().Catalog()
	if s.policy.Spec.Probe.Plans && len(script.Databases) == 0 && (family == state.MySQL || family == state.MariaDB) {
		fmt.Fprintln(s.ErrOut, "Plans let the account read the rows of every application database. To limit that, add --databases.")
	}
	if s.canarySecret != nil {
		fmt.Fprintf(s.ErrOut, "In drills, pass --canary-secret %s.\n", s.canarySecret.Name)
	}
	fmt.Fprintf(s.ErrOut, "Then run `%s login %s -n %s` again to check the result.\n", s.Name, s.policy.Name, s.policy.Namespace)
}

func (s *setup) whereToRun() string {
	switch s.engine().Catalog() {
	case state.Redis:
		return "every member; without an aclfile, also update the servers' configuration"
	case state.TiDB:
		return "any server"
	}

	var primaries []string
	for _, in := range s.policy.Status.Instances {
		if in.Role == string(v1alpha1.Primary) {
			primaries = append(primaries, in.Pod)
		}
	}
	switch {
	case len(s.policy.Status.Instances) == 1:
		return s.policy.Status.Instances[0].Pod
	case len(primaries) > 1:
		return "each primary: " + list(primaries)
	case len(primaries) == 1:
		return "the primary, " + primaries[0]
	}
	return "the primary of each shard"
}
