package importer

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mooring-dev/mooring/cmd/mooringctl/manifest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Options supply what the other tool's file does not specify.
type Options struct {
	// Policy is the DatabasePolicy whose instances are targeted.
	Policy string
	// Namespace is the policy's namespace. It defaults to the namespace in which the file selects pods.
	Namespace string
	// Duration applies to faults that have no duration. If it is 0, such faults are rejected unless they act once.
	Duration time.Duration
	// Container is the name of the database container. Faults on other containers are rejected.
	Container string
	// DataDir is the server's data directory. Faults on other volumes are rejected.
	DataDir string
	// MemoryLimit is the pod's memory limit in bytes, for converting absolute sizes. It is 0 if unknown.
	MemoryLimit int64
	// AcceptDamage allows faults that can cause permanent damage.
	AcceptDamage bool
	// AllowWider allows results that affect more than the original, with a warning.
	AllowWider bool
	// SkipUnsupported omits experiments that cannot be converted, with a warning.
	SkipUnsupported bool
	// Fault builds a fault from a kind of package chaos and its NAME=VALUE parameters.
	Fault func(kind string, params []string) (v1alpha1.Fault, error)
}

// ErrPartial means that only some experiments could be converted.
var ErrPartial = errors.New("nothing was imported: correct the file, or pass --skip-unsupported to import the other experiments")

const oneAtATime = "Only one experiment at a time runs on a database cluster. Apply the results one after another, " +
	"set startingDeadline to queue them, or use a ChaosWorkflow to run them together."

// Convert returns the Mooring resources for the documents, and warnings about every difference in behavior. The
// error lists the rejected experiments. It wraps ErrPartial if others could be converted.
func Convert(documents []*manifest.Document, o Options) ([]runtime.Object, []string, error) {
	var objects []runtime.Object
	var notes []string
	var errs []error
	names := map[string]bool{}
	for _, document := range documents {
		for _, d := range drafts(document, o) {
			objects = append(objects, d.objects(names)...)
			if len(d.reasons) == 0 {
				notes = append(notes, d.notes...)
				continue
			}
			errs = append(errs, errors.New(strings.Join(d.reasons, "\n")))
			notes = append(append(notes, d.reasons...), d.message("", "skipped"))
		}
	}

	switch {
	case len(objects) == 0:
		return nil, nil, errors.Join(errs...)
	case len(errs) > 0 && !o.SkipUnsupported:
		return nil, nil, errors.Join(append(errs, ErrPartial)...)
	}

	runnable := 0
	for _, object := range objects {
		if _, template := object.(*v1alpha1.ChaosTemplate); !template {
			runnable++
		}
	}
	if runnable > 1 {
		notes = append(notes, oneAtATime)
	}
	return objects, notes, nil
}

// drafts reads the experiments of one document.
func drafts(document *manifest.Document, o Options) []*draft {
	d := &draft{options: o, report: &report{document: document, source: document.String()}}
	top := d.fields("", document.Object)
	version := top.text("apiVersion")
	kind := top.text("kind")
	d.metadata(top.object("metadata"))
	top.take("status")
	isMesh := version == "chaos-mesh.org/v1alpha1"
	if kind == "IoChaos" { // the spelling of Chaos Mesh 1.x
		kind = "IOChaos"
	}

	switch {
	case isMesh && kind == "Schedule":
		d.meshSchedule(top.object("spec"))
	case isMesh && kind == "Workflow":
		d.meshWorkflow(top.object("spec"))
	case isMesh && meshKinds()[kind].read != nil:
		spec := top.object("spec")
		d.meshScheduler(spec.object("scheduler"))
		d.mesh(kind, spec)
	case version == "chaosblade.io/v1alpha1" && kind == "ChaosBlade":
		return d.blade(top.object("spec"))
	default:
		d.reject("kind", "%s of %s is not supported: use %s, Schedule or Workflow of chaos-mesh.org/v1alpha1, "+
			"or ChaosBlade of chaosblade.io/v1alpha1", kind, version, meshKindNames())
		top.skip()
	}

	if d.paused && d.schedule == nil {
		d.reject("metadata.annotations", "the experiment is paused, but the result would start immediately: remove %s", pauseAnnotation)
	}
	return []*draft{d}
}

func meshKindNames() string { return strings.Join(slices.Sorted(maps.Keys(meshKinds())), ", ") }
