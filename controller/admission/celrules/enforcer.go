package celrules

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/defaulting"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/utils/lru"

	"github.com/mooring-dev/mooring/controller/api/crds"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// cacheSize limits each of the Enforcer's caches. An admitted spec must stay cached only until Reconcile
// has copied it to the status.
const cacheSize = 8192

// Enforcer decides which spec of an object is in effect. It is safe for concurrent use.
type Enforcer struct {
	kube *kube.Client
	// reviewed contains the specs and owners that this process has admitted.
	reviewed *lru.Cache
	// problems caches the validation result of each spec, because most watch events change only the
	// status.
	problems *lru.Cache
}

// New returns an Enforcer. The client must read through the Enforcer's Transport.
func New(c *kube.Client) *Enforcer {
	return &Enforcer{kube: c, reviewed: lru.New(cacheSize), problems: lru.New(cacheSize)}
}

// Compile compiles all CEL rules and admission policies in advance, so that the first webhook requests
// do not spend their timeout on compilation.
func Compile() error {
	for kind := range kinds {
		if _, err := crds.Load(kind); err != nil {
			return err
		}
	}
	_, err := loadPolicies()
	return err
}

func digest(parts ...any) [sha256.Size]byte { return sha256.Sum256([]byte(encode(parts))) }

func (e *Enforcer) remember(parts ...any) { e.reviewed.Add(digest(parts...), nil) }

func (e *Enforcer) remembers(parts ...any) bool {
	_, ok := e.reviewed.Get(digest(parts...))
	return ok
}

// admitted returns a copy of r with the spec and the owners that were admitted.
func (e *Enforcer) admitted(r *resource) (*resource, error) {
	result := *r
	stops := kinds[r.Kind].stops
	if stops == nil {
		return &result, nil
	}

	record := recordOf(r)
	result.OwnerReferences = slices.DeleteFunc(slices.Clone(r.OwnerReferences), func(o metav1.OwnerReference) bool {
		unproven := r.autoscaledBy(o) // when in doubt, a resize needs its approvals
		if record != nil {
			unproven = r.reserved(o) && !slices.Contains(record.Owners, ownerKey(o))
		}
		return unproven && !e.remembers(r.UID, ownerKey(o))
	})
	// The first generation is trusted, because an object cannot be created without the webhook's
	// approval.
	if r.Generation == 1 || record != nil && record.Generation == r.Generation ||
		e.remembers(r.UID, r.Generation, r.Spec) {
		return &result, nil
	}

	var recorded spec
	if record == nil || utiljson.Unmarshal([]byte(record.Spec), &recorded) != nil {
		result.Spec = r.withStops(r.Spec)
		result.Spec[stops[0]] = true
		return &result, nil
	}

	result.Spec = r.withStops(recorded)
	// Several updates were not reviewed. A later one may have cleared an earlier abort or suspension, so
	// stop the object.
	if r.Generation != record.Generation+1 {
		result.Spec[stops[0]] = true
	}

	// The CRD can have gained defaults since the spec was recorded.
	definition, err := crds.Load(r.Kind)
	if err != nil {
		return nil, err
	}

	defaulting.Default(result.content(), definition.Schema)
	return &result, nil
}

func recordOf(r *resource) *v1alpha1.AdmittedSpec {
	var status struct {
		Admitted *v1alpha1.AdmittedSpec `json:"admitted"`
	}
	if utiljson.Unmarshal(r.Status, &status) != nil {
		return nil
	}
	return status.Admitted
}

// Valid reports whether an encoded object follows the rules of its CRD.
func (e *Enforcer) Valid(object []byte) bool {
	r, err := decode(object)
	if err != nil {
		return false
	}
	problem, err := e.problem(r)
	return problem == "" && err == nil
}

// problem returns the violations of the CRD's rules, or "" if r is valid.
func (e *Enforcer) problem(r *resource) (string, error) {
	key := digest(r.Kind, r.Name, r.Spec)
	if problem, ok := e.problems.Get(key); ok {
		return problem.(string), nil
	}

	definition, err := crds.Load(r.Kind)
	if err != nil {
		return "", err
	}

	problem := ""
	if errs := definition.Validate(r.content(), nil); len(errs) > 0 {
		problem = kube.Clip(fmt.Sprint(errs.ToAggregate()))
	}

	e.problems.Add(key, problem)
	return problem, nil
}
