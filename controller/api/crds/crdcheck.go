package crds

import (
	"context"
	"io/fs"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/deploy"
)

// This file reports the installed CRDs that are older than the controller. The API server silently drops the
// fields that such a CRD lacks. Helm never upgrades CRDs, so this is a common mistake.

const (
	interval   = time.Minute
	filePrefix = "crds/" + v1alpha1.GroupName + "_"
)

// Checker compares the installed CRDs with the embedded ones.
type Checker struct {
	live     client.Reader
	log      *slog.Logger
	outdated *prometheus.GaugeVec
	// checked has the resource version of each CRD at its last comparison.
	checked map[string]string
}

// NewChecker registers the Checker's metric.
func NewChecker(live client.Reader, reg prometheus.Registerer, log *slog.Logger) *Checker {
	outdated := prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "mooring_controller_crd_outdated",
		Help: "1 if a CRD is missing, or lacks fields or values of this controller's version, otherwise 0. Checked every minute.",
	}, []string{"crd"})
	reg.MustRegister(outdated)
	return &Checker{live, log, outdated, map[string]string{}}
}

// Run updates the metric until ctx ends.
func (c *Checker) Run(ctx context.Context) { wait.UntilWithContext(ctx, c.checkAll, interval) }

func (c *Checker) checkAll(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, interval)
	defer cancel()
	files, _ := fs.Glob(deploy.Manifests(), filePrefix+"*.yaml") // the pattern is valid
	for _, file := range files {
		name := strings.TrimSuffix(strings.TrimPrefix(file, filePrefix), "yaml") + v1alpha1.GroupName
		if err := c.check(ctx, name, file); apierrors.IsNotFound(err) {
			c.outdated.WithLabelValues(name).Set(1)
		} else if err != nil {
			// A partial result would look like a complete one.
			c.outdated.Reset()
			clear(c.checked)
			c.log.Debug("cannot check the CRDs", "component", "controller", "err", err)
			return
		}
	}
}

func (c *Checker) check(ctx context.Context, name, file string) error {
	head := &metav1.PartialObjectMetadata{}
	head.APIVersion = "apiextensions.k8s.io/v1"
	head.Kind = "CustomResourceDefinition"
	live := &unstructured.Unstructured{}
	live.SetGroupVersionKind(head.GroupVersionKind())
	if err := c.live.Get(ctx, client.ObjectKey{Name: name}, head); err != nil || head.ResourceVersion == c.checked[name] {
		return err
	}
	if err := c.live.Get(ctx, client.ObjectKey{Name: name}, live); err != nil {
		return err
	}

	var installed, own definition
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(live.Object, &installed); err != nil {
		return err
	}

	text, err := fs.ReadFile(deploy.Manifests(), file)
	if err != nil {
		return err
	}
	if err := yaml.Unmarshal(text, &own); err != nil {
		return err
	}

	outdated := 1.0
	for _, v := range installed.Spec.Versions {
		if want := own.Spec.Versions[0]; v.Name == want.Name && v.Schema.Root.covers(want.Schema.Root) {
			outdated = 0
		}
	}

	c.outdated.WithLabelValues(name).Set(outdated)
	c.checked[name] = live.GetResourceVersion()
	return nil
}

type definition struct {
	Spec struct {
		Versions []struct {
			Name   string `json:"name"`
			Schema struct {
				Root *fieldTree `json:"openAPIV3Schema"`
			} `json:"schema"`
		} `json:"versions"`
	} `json:"spec"`
}

// fieldTree omits the validation rules, which installations before Kubernetes 1.30 remove.
type fieldTree struct {
	Properties map[string]*fieldTree `json:"properties"`
	Items      *fieldTree            `json:"items"`
	Enum       []any                 `json:"enum"`
}

// covers reports whether s has all fields and enumerated values of want. A newer schema covers an older one.
func (s *fieldTree) covers(want *fieldTree) bool {
	if s == nil || want == nil {
		return want == nil
	}
	for name, field := range want.Properties {
		if !s.Properties[name].covers(field) {
			return false
		}
	}
	rejected := func(value any) bool { return s.Enum != nil && !slices.Contains(s.Enum, value) }
	return s.Items.covers(want.Items) && !slices.ContainsFunc(want.Enum, rejected)
}
