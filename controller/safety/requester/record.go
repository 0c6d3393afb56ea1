package requester

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// The policy mooring-users lets only a creation write keyCreated. keyDeleted exists only in memory.
const (
	keyCreated = kube.UserPrefix + "created"
	keyAborted = kube.UserPrefix + "aborted"
	keyWidened = kube.UserPrefix + "widened"
	keyDeleted = "deleted"
)

// A record has the fields that say what users did to an object of any kind. It is safe to decode before validation.
type record struct {
	Kind     string
	Metadata struct {
		Generation  int64
		Annotations map[string]string
	}
	Spec struct {
		Abort, Suspend, IgnoreWindows, DryRun bool
		OnFailure                             v1alpha1.OnFailure
		Approved, Reapproved                  []string
		Chaos                                 struct{ Halt bool }
		Fault                                 struct{ NodeIsolate, NodeRestart, NodePowerOff *struct{} }
		Volume                                struct{ Size json.RawMessage }
	}
	Status struct {
		Phase, RequestedBy string
		ObservedGeneration int64
	}
}

func recordOf(o client.Object) *record { return new(project[record](o)) }

// changeKey identifies the request that gave the object its current spec.
func (r *record) changeKey() string {
	if r.Metadata.Generation <= 1 {
		return keyCreated
	}
	return fmt.Sprint(kube.UserPrefix, "changed.", r.Metadata.Generation)
}

// haltKey includes the generation, because the kill switch can be turned off and on again.
func (r *record) haltKey() string {
	return fmt.Sprint(kube.UserPrefix, "halted.", r.Metadata.Generation)
}

// plainQuantity excludes large exponents, which can take hours to parse.
var plainQuantity = regexp.MustCompile(`^[0-9.]{1,20}([A-Za-z]{0,2}|[eE][0-9]{1,2})$`)

// volumeKey identifies the request for a policy's volume size. It is "" if there is none.
func (r *record) volumeKey() string {
	if text := strings.Trim(string(r.Spec.Volume.Size), `"`); plainQuantity.MatchString(text) {
		if size, err := resource.ParseQuantity(text); err == nil {
			return fmt.Sprint(kube.UserPrefix, "volume.", size.Value())
		}
	}
	return ""
}

// approvals counts how often a step or pod was approved.
func (r *record) approvals(name string) int {
	if !slices.Contains(r.Spec.Approved, name) {
		return 0
	}
	n := 1
	for _, again := range r.Spec.Reapproved {
		if again == name {
			n++
		}
	}
	return n
}

// A scope is the set of mutable settings that let a resize or workflow do more, or do it sooner. Its bits are part of
// stored keys.
type scope uint8

const (
	notSuspended scope = 1 << iota
	ignoresWindows
	continuesAfterFailure
	scopeCount
)

func (r *record) scope() (s scope) {
	if !r.Spec.Suspend {
		s |= notSuspended
	}
	if r.Spec.IgnoreWindows {
		s |= ignoresWindows
	}
	if r.Spec.OnFailure == v1alpha1.FailureContinue {
		s |= continuesAfterFailure
	}
	return s
}

func (s scope) covers(other scope) bool { return other&^s == 0 }

// approvalKey identifies the latest approval of a step or pod. The name is hashed, because a key has only 63 bytes.
func (r *record) approvalKey(name string, s scope) string {
	return fmt.Sprintf("%sapproved.%.10x.%d.%d", kube.UserPrefix, sha256.Sum256([]byte(name)), r.approvals(name), s)
}

// storedApproval returns the key and the scope of the latest approval of a step or pod, or "" if it has no name.
func (r *record) storedApproval(name string) (string, scope) {
	for s := range scopeCount {
		if key := r.approvalKey(name, s); r.Metadata.Annotations[key] != "" {
			return key, s
		}
	}
	return "", 0
}
