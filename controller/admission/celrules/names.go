package celrules

import (
	"maps"
	"slices"

	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// nameKey is the form of a user annotation in status.admitted.owners.
func nameKey(annotation, user string) string { return annotation + "=" + user }

// verifiedAnnotations returns the annotations of r without the user names that were stored without a review.
func (e *Enforcer) verifiedAnnotations(r *resource) map[string]string {
	if kinds[r.Kind].stops == nil && r.Kind != kindConfig {
		return r.Annotations // the webhook fails closed for this kind
	}
	record := recordOf(r)
	verified := maps.Clone(r.Annotations)
	maps.DeleteFunc(verified, func(key, user string) bool {
		return kube.IsUserKey(key) && !e.remembers(r.UID, nameKey(key, user)) &&
			(record == nil || !slices.Contains(record.Owners, nameKey(key, user)))
	})
	return verified
}

// rememberNames marks the names that an admitted request writes. A name that it only keeps may be unverified.
func (e *Enforcer) rememberNames(r, old *resource) {
	for key, user := range r.Annotations {
		if kube.IsUserKey(key) && (old == nil || old.Annotations[key] != user) {
			e.remember(r.UID, nameKey(key, user))
		}
	}
}
