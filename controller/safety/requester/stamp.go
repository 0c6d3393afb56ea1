package requester

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"reflect"

	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// maxApprovals is the limit of spec.approved, which the API server checks only after the webhook.
const maxApprovals = 128

// Stamp returns the annotations that an object must have after a user's request, or nil if it already has them or is
// invalid. Both objects are JSON, and old is empty for a creation. The names in the request are ignored.
func (reg *Registry) Stamp(old, object []byte, user string, groups ...string) map[string]string {
	var was, is record
	var wasSpec, isSpec struct{ Spec any }
	err := errors.Join(json.Unmarshal(object, &is), json.Unmarshal(object, &isSpec))
	if len(old) > 0 {
		err = errors.Join(err, json.Unmarshal(old, &was), json.Unmarshal(old, &wasSpec))
	}
	if err != nil || max(len(is.Spec.Approved), len(is.Spec.Reapproved)) > maxApprovals {
		return nil
	}
	// The API server sets the generation after mutating admission; see rest.BeforeUpdate.
	changed := len(old) == 0 || !reflect.DeepEqual(wasSpec, isSpec)

	is.Metadata.Generation = was.Metadata.Generation
	if changed {
		is.Metadata.Generation++
	}

	sent := is.Metadata.Annotations
	result := map[string]string{}
	for key, value := range sent {
		if !kube.IsUserKey(key) {
			result[key] = value
		}
	}
	set := func(key string, byThisRequest bool) {
		name := was.Metadata.Annotations[key]
		if byThisRequest {
			name = user
		} else if user == reg.controller && sent[key] == "" {
			return // package admission removes the names that it has not verified
		}
		if key != "" && reg.display(name) != "" {
			result[key] = name
		}
	}
	set(keyCreated, len(old) == 0)
	set(is.changeKey(), changed)
	set(keyAborted, is.Spec.Abort && !was.Spec.Abort)
	set(keyWidened, len(old) > 0 && !(was.scope()|notSuspended).covers(is.scope()))
	set(is.haltKey(), is.Spec.Chaos.Halt && !was.Spec.Chaos.Halt)
	set(is.volumeKey(), is.volumeKey() != was.volumeKey())
	for _, name := range is.Spec.Approved {
		if now, before := is.approvals(name), was.approvals(name); now > before {
			set(is.approvalKey(name, is.scope()), true)
		} else if key, _ := was.storedApproval(name); now == before {
			set(key, false)
		}
	}

	identity := was.Metadata.Annotations[keyGroups]
	if user == reg.controller && sent[keyGroups] == "" {
		identity = ""
	} else if user != reg.controller && is.needsGroups(len(old) == 0, changed) {
		identity = groupsValue(user, groups)
	}
	if identity != "" {
		result[keyGroups] = identity
	}

	if uid := was.Metadata.Annotations[kube.UIDAnnotation]; uid != "" {
		result[kube.UIDAnnotation] = uid
	} else if len(old) == 0 && is.Status.Phase != "" && !is.Spec.DryRun && is.Status.Phase != "DryRun" {
		// An export without that annotation has only its status to show that it ran, and the API server drops that.
		result[kube.UIDAnnotation] = cmp.Or(sent[kube.UIDAnnotation], "unknown")
	}
	if maps.Equal(result, sent) {
		return nil
	}
	return result
}
