package celrules

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// pendingAnnotation passes a pendingWrite from Enforcer.view to Reconcile. It exists only in the
// controller's memory.
const pendingAnnotation = "mooring.dev/pending-admission"

const reasonInvalid = "Invalid"

// pendingWrite is the next update that Reconcile must make to the stored object. Only one field is set.
type pendingWrite struct {
	Restore *restoration           `json:"restore,omitempty"`
	Record  *v1alpha1.AdmittedSpec `json:"record,omitempty"`
	Reject  bool                   `json:"reject,omitempty"`
}

type restoration struct {
	Spec        spec                    `json:"spec"`
	SpecChanged bool                    `json:"specChanged"`
	Owners      []metav1.OwnerReference `json:"owners"`
	// Annotations is nil unless names must be removed.
	Annotations map[string]string `json:"annotations"`
}

// Pending reports whether Reconcile has yet to store the admission result of an object.
func Pending(o client.Object) bool { return o.GetAnnotations()[pendingAnnotation] != "" }

// view rewrites a stored object for the reconcilers: it removes unreviewed changes and replaces an
// invalid spec. Documents of unknown kinds are returned unchanged.
func (e *Enforcer) view(kind string, data []byte) ([]byte, error) {
	if _, known := kinds[kind]; !known {
		return data, nil
	}

	stored, err := decode(data)
	if err != nil {
		return nil, err
	}

	delete(stored.Annotations, pendingAnnotation)
	delete(stored.Annotations, kube.InvalidAnnotation)
	r, err := e.admitted(stored)
	if err != nil {
		return nil, err
	}

	problem, err := e.problem(r)
	if err != nil {
		return nil, err
	}

	r.Annotations = e.verifiedAnnotations(stored)
	unverified := kind != kindConfig && len(r.Annotations) != len(stored.Annotations)
	var pending pendingWrite
	switch specChanged := !sameSpec(r.Spec, stored.Spec); {
	case problem != "":
		metav1.SetMetaDataAnnotation(&r.ObjectMeta, kube.InvalidAnnotation, problem)
		r.Spec = inertSpec(r)
		pending.Reject = kinds[kind].condition != "" && !reportsInvalid(r)
	case specChanged || unverified || len(r.OwnerReferences) != len(stored.OwnerReferences):
		pending.Restore = &restoration{Spec: r.Spec, SpecChanged: specChanged, Owners: r.OwnerReferences}
		if unverified {
			pending.Restore.Annotations = r.Annotations
		}
	case kinds[kind].stops != nil:
		if record := newRecord(r); !reflect.DeepEqual(record, recordOf(r)) {
			pending.Record = record
		}
	}

	if pending != (pendingWrite{}) {
		metav1.SetMetaDataAnnotation(&r.ObjectMeta, pendingAnnotation, encode(pending))
	}
	return json.Marshal(r)
}

// inertSpec returns a harmless replacement for an invalid spec. For most kinds, that is an empty spec.
// An empty MooringConfig would remove all limits, so its replacement turns the kill switch on.
func inertSpec(r *resource) spec {
	if r.Kind == kindConfig && r.Name == v1alpha1.ConfigName {
		return spec{"chaos": spec{"halt": true}, "resize": r.Spec["resize"]}
	}
	return spec{}
}

func newRecord(r *resource) *v1alpha1.AdmittedSpec {
	record := &v1alpha1.AdmittedSpec{Generation: r.Generation, Spec: encode(r.Spec)}
	for _, owner := range r.OwnerReferences {
		if r.reserved(owner) {
			record.Owners = append(record.Owners, ownerKey(owner))
		}
	}

	for _, key := range slices.Sorted(maps.Keys(r.Annotations)) {
		if kube.IsUserKey(key) {
			record.Owners = append(record.Owners, nameKey(key, r.Annotations[key]))
		}
	}
	return record
}

func reportsInvalid(r *resource) bool {
	var status struct {
		Conditions []metav1.Condition `json:"conditions"`
	}
	return json.Unmarshal(r.Status, &status) == nil && slices.ContainsFunc(status.Conditions,
		func(c metav1.Condition) bool {
			return c.Reason == reasonInvalid && c.ObservedGeneration == r.Generation
		})
}
