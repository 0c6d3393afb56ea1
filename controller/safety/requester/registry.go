package requester

import (
	"cmp"
	"fmt"
	"strconv"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/lru"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// These stand in for the name of a user. Automatic is the controller itself.
const (
	Automatic = "automatic"
	Unknown   = "unknown user"
)

// maxEntries bounds the memory of a Registry, and maxNameLength is the limit of a name in a status.
const (
	maxEntries    = 8192
	maxNameLength = 512
)

// Registry finds the users of actions. It is safe for concurrent use.
type Registry struct {
	kube *kube.Client
	// controller is the user name of the controller.
	controller string
	// unstored has what no annotation can say: who deleted an object, and what the controller wrote while the webhook
	// was off. It never contains a person's request or approval.
	unstored *lru.Cache
}

// NewRegistry returns the Registry of a controller that runs in a namespace.
func NewRegistry(c *kube.Client, namespace string) *Registry {
	controller := "system:serviceaccount:" + namespace + ":mooring-controller"
	return &Registry{kube: c, controller: controller, unstored: lru.New(maxEntries)}
}

// IsController reports whether an authenticated user is the controller.
func (reg *Registry) IsController(user string) bool { return user == reg.controller }

// RecordDeletion remembers the user who asks to delete an object.
func (reg *Registry) RecordDeletion(uid types.UID, user string) {
	key := string(uid) + keyDeleted
	who := reg.display(user)
	if earlier, ok := reg.unstored.Get(key); ok && earlier != who {
		who = "" // only one of the requests deletes the object, and nothing tells which
	}
	reg.unstored.Add(key, who)
}

// RecordOwn marks a write of the controller as automatic, also if no webhook sees it; see kube.Client.BeforeWrite.
func (reg *Registry) RecordOwn(w kube.Write, o client.Object) (failed func()) {
	key := memoryKey(o, map[kube.Write]string{
		kube.WriteCreate: keyCreated, kube.WriteAbort: keyAborted, kube.WriteDelete: keyDeleted,
	}[w])
	if _, ok := reg.unstored.Get(key); ok {
		return func() {} // an earlier request was faster, and the cache does not show it yet
	}
	reg.unstored.Add(key, Automatic)
	return func() { reg.unstored.Remove(key) }
}

func memoryKey(o client.Object, key string) string {
	if key == keyCreated { // the object has no UID yet
		return fmt.Sprintf("%T/%s/%s", o, o.GetNamespace(), o.GetName())
	}
	return string(o.GetUID()) + key
}

// user returns the user of an action on an object, Automatic, or "" if unknown.
func (reg *Registry) user(o client.Object, key string) string {
	value, _ := reg.unstored.Get(memoryKey(o, key))
	remembered, _ := value.(string)
	if !kube.IsUserKey(key) {
		return remembered
	}
	return cmp.Or(reg.display(o.GetAnnotations()[key]), remembered)
}

// display returns how an authenticated user is reported, or "" if the name identifies nobody.
func (reg *Registry) display(user string) string {
	switch {
	case user == reg.controller:
		return Automatic
	case user == Automatic, user == Unknown:
		return strconv.Quote(user)
	case len(user) > maxNameLength, user == "system:anonymous", user == "system:unsecured": // the old insecure port
		return ""
	}
	return user
}

// person returns "" for the controller.
func person(who string) string {
	if who == Automatic {
		return ""
	}
	return who
}
