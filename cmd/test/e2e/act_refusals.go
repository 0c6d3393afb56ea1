package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// experimentText is a ChaosExperiment that would freeze something.
func experimentText(name, namespace, target, rest string) string {
	return fmt.Sprintf("apiVersion: mooring.dev/v1alpha1\nkind: ChaosExperiment\nmetadata: {name: %s, namespace: %s}\nspec:\n  target: %s\n  %s\n",
		name, namespace, target, rest)
}

const freezeRest = "fault: {freeze: {}}\n  duration: 5s"

// refuse tries what must not go. Each is to be refused with a reason, before
// anything is done.
func (s *stage) refuse(ctx context.Context) error {
	if err := errors.Join(s.refusedByServer(ctx), s.refusedBySchema(ctx)); err != nil {
		return err
	}
	for _, c := range []struct{ name, target, rest, reason string }{
		{"two-of-two-replicas", "{policy: orders, role: replica, count: 2}", freezeRest, "TooManyAffected"},
		{"no-match", "{policy: orders, selector: {matchLabels: {app: nothing}}}", freezeRest, "NoMatch"},
		{"not-an-instance", "{policy: orders, pods: [neighbour]}", freezeRest, "PodMissing"},
		{"chaos-not-allowed", "{policy: ledger}", freezeRest, "NotAllowed"},
	} {
		if err := s.refusedByController(ctx, c.name, experimentText(c.name, "shop", c.target, c.rest), c.reason); err != nil {
			return err
		}
	}
	for _, pod := range databasePods() {
		values, err := s.control(ctx, pod, "cgroup.events")
		if err != nil {
			return err
		}
		s.figures.Equal(pod+" was not frozen by what was refused", truth(!frozen(values[0])), "", 1)
	}
	return nil
}

// refusedByServer holds what the API server turns down by schema and rights.
func (s *stage) refusedByServer(ctx context.Context) error {
	immutable := experimentText("replica-behind", "shop", "{policy: orders, role: replica, pods: [orders-1]}", "fault: {networkDelay: {delay: 300ms}}\n  duration: 30s")
	for _, c := range []struct {
		name, text, says string
		args             []string
	}{
		{"an experiment with no duration", experimentText("x", "shop", "{policy: orders}", "fault: {freeze: {}}"), "spec.duration: Required", nil},
		{"an experiment with two faults", experimentText("x", "shop", "{policy: orders}", "fault: {freeze: {}, networkDelay: {delay: 1s}}\n  duration: 5s"), "spec.fault", nil},
		{"a pod of another namespace", experimentText("x", "shop", "{policy: orders, pods: [other/orders-0]}", freezeRest), "spec.target.pods", nil},
		{"a spec that changes", immutable, "cannot be changed", nil},
		{"a policy with an unknown engine", "apiVersion: mooring.dev/v1alpha1\nkind: DatabasePolicy\nmetadata: {name: x, namespace: shop}\nspec: {selector: {matchLabels: {a: b}}, engine: oracle}\n", "Unsupported value: \"oracle\"", nil},
		{"a user without rights", experimentText("x", "shop", "{policy: orders}", freezeRest), "forbidden", []string{"--as", "jane"}},
	} {
		file := filepath.Join(s.Dir, "refused.yaml")
		if err := os.WriteFile(file, []byte(c.text), 0o644); err != nil {
			return fmt.Errorf("write manifest: %w", err)
		}
		out, err := s.Kubectl(ctx, append([]string{"apply", "--validate=false", "-f", file}, c.args...)...)
		s.say("%s: %s", c.name, out)
		s.figures.Equal("refused by the API server: "+c.name, truth(err != nil && strings.Contains(out, c.says)), "", 1)
	}
	return nil
}

// refusedBySchema has the API server judge all that its libraries turn down in the tests of deploy.
func (s *stage) refusedBySchema(ctx context.Context) error {
	b, err := os.ReadFile(filepath.Join(s.Build.Source, "deploy", "testdata", "refused.yaml"))
	if err != nil {
		return fmt.Errorf("read what is to be refused: %w", err)
	}
	var all map[string][]struct {
		Is, Says, Name string
		Spec           map[string]any
	}
	if err := yaml.UnmarshalStrict(b, &all); err != nil {
		return fmt.Errorf("read what is to be refused: %w", err)
	}
	begun, judged, wrong := time.Now(), 0, 0
	for kind, bad := range all {
		for _, x := range bad {
			o := &unstructured.Unstructured{Object: map[string]any{
				"apiVersion": v1alpha1.GroupVersion().String(), "kind": kind,
				"metadata": map[string]any{"name": cmp.Or(x.Name, "x"), "namespace": "shop"}, "spec": x.Spec,
			}}
			err := s.Client.Create(ctx, o.DeepCopy(), client.DryRunAll, client.FieldValidation(metav1.FieldValidationStrict))
			// Before Kubernetes 1.25, the API server drops unknown fields, and only kubectl rejects them.
			if s.Profile.Kubernetes == "1.24" && (err == nil || !strings.Contains(err.Error(), x.Says)) {
				err = s.validateWithKubectl(ctx, o)
			}
			if judged++; err == nil || !strings.Contains(err.Error(), x.Says) {
				wrong++
				s.say("%s (%s): the API server says %v, and not %q", x.Is, kind, err, x.Says)
			}
		}
	}
	s.say("the API server judged %d objects in %.1f s", judged, time.Since(begun).Seconds())
	s.figures.AtLeast("bad objects given to the API server", float64(judged), "", 100)
	s.figures.Equal("and not refused by it, or for another reason", float64(wrong), "", 0)
	return nil
}

// validateWithKubectl returns the error of a dry run through kubectl.
func (s *stage) validateWithKubectl(ctx context.Context, o *unstructured.Unstructured) error {
	text, err := yaml.Marshal(o)
	if err != nil {
		return err
	}
	if out, err := s.dryRun(ctx, string(text)); err != nil {
		// kubectl prints `(PARENT): unknown field "NAME"`, where the API server prints PARENT.NAME.
		return errors.New(out + "\n" + strings.ReplaceAll(out, `): unknown field "`, "."))
	}
	return nil
}

// refusedByController checks that the controller rejects an experiment for a reason.
func (s *stage) refusedByController(ctx context.Context, name, text, reason string) error {
	if err := s.Apply(ctx, []byte(text)); err != nil {
		return err
	}
	e, err := s.ended(ctx, name)
	if err != nil {
		return err
	}
	c := condition(e.Status.Conditions, v1alpha1.TargetsResolved)
	s.say("%s: %s: %s: %s", name, e.Status.Phase, c.Reason, c.Message)
	ok := e.Status.Phase == v1alpha1.ExperimentRefused && c.Status == metav1.ConditionFalse && c.Reason == reason
	s.figures.Equal("refused by the controller: "+name, truth(ok), "", 1)
	return nil
}
