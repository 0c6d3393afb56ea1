package celrules

import (
	"encoding/json"
	"maps"
	"reflect"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const kindConfig = "MooringConfig"

// kindInfo describes how a kind is stopped and where its errors are reported.
type kindInfo struct {
	// stops lists the Boolean spec fields that stop an object. Users can set them without the webhook's
	// review. The controller sets the first field if it cannot tell how the spec was changed. Kinds
	// without such fields have no status.admitted.
	stops []string
	// condition is the type of the condition that reports an invalid spec. rejected is the final phase
	// of an invalid object, or "" if the kind has no phases.
	condition, rejected string
}

var kinds = map[string]kindInfo{
	"ChaosExperiment": {[]string{"abort", "suspend"}, v1alpha1.TargetsResolved, string(v1alpha1.ExperimentRefused)},
	"ChaosWorkflow":   {[]string{"abort", "suspend"}, v1alpha1.WorkflowComplete, string(v1alpha1.WorkflowFailed)},
	"InstanceResize":  {[]string{"suspend", "abort"}, v1alpha1.ResizeAccepted, string(v1alpha1.ResizeRefused)},
	"ChaosSchedule":   {stops: []string{"suspend"}, condition: v1alpha1.Scheduled},
	"DatabasePolicy":  {condition: v1alpha1.PolicyAccepted},
	"NodePool":        {condition: v1alpha1.PoolApplied},
	"ChaosTemplate":   {},
	kindConfig:        {},
}

// spec is untyped, because decoding an invalid duration fails and decoding an invalid quantity can take hours.
type spec = map[string]any

// resource is a Mooring object of any kind.
type resource struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              spec            `json:"spec,omitzero"`
	Status            json.RawMessage `json:"status,omitempty"`
}

func decode(data []byte) (*resource, error) {
	r := &resource{}
	return r, utiljson.Unmarshal(data, r)
}

// content returns the fields that the CRD's rules refer to.
func (r *resource) content() map[string]any {
	content := map[string]any{"apiVersion": r.APIVersion, "kind": r.Kind, "metadata": map[string]any{"name": r.Name}}
	if r.Spec != nil {
		content["spec"] = r.Spec
	}
	return content
}

// withStops returns a copy of base, with abort and suspend set to true wherever r sets them.
func (r *resource) withStops(base spec) spec {
	result := spec{}
	maps.Copy(result, base)
	for _, field := range kinds[r.Kind].stops {
		if r.Spec[field] == true {
			result[field] = true
		}
	}
	return result
}

// onlyStops reports whether r differs from an earlier spec by nothing but an abort or a suspension.
func (r *resource) onlyStops(earlier spec) bool {
	return sameSpec(r.Spec, earlier) || sameSpec(r.Spec, r.withStops(earlier))
}

func sameSpec(a, b spec) bool { return reflect.DeepEqual(a, b) }

// encode returns the canonical JSON of a value that was decoded from JSON, for which encoding cannot fail.
func encode(v any) string {
	data, _ := json.Marshal(v)
	return string(data)
}

// reserved reports whether only the controller may set an owner. See the policy mooring-owners.
func (r *resource) reserved(owner metav1.OwnerReference) bool {
	return owner.Kind == "ChaosSchedule" || owner.Kind == "ChaosWorkflow" || r.autoscaledBy(owner)
}

// autoscaledBy reports whether an owner marks r as an automatic resize. See the policy mooring-resizes.
func (r *resource) autoscaledBy(owner metav1.OwnerReference) bool {
	return r.Kind == "InstanceResize" && owner.Kind == "DatabasePolicy" && owner.Controller != nil && *owner.Controller
}

func ownerKey(owner metav1.OwnerReference) string { return owner.Kind + "/" + string(owner.UID) }
