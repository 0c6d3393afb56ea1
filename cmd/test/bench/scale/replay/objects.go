package replay

import (
	"encoding/json"
	"io"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// object reads or changes one object.
func object(x *exchange) error {
	name := x.r.PathValue("name")
	o := x.store.Get(client.ObjectKey{Namespace: x.r.PathValue("namespace"), Name: name})
	if o == nil {
		return apierrors.NewNotFound(x.store.resource, name)
	}
	if x.r.Method == http.MethodGet {
		x.reply(http.StatusOK, x.view(o))
		return nil
	}

	o, err := written(x, o)
	if err != nil {
		return err
	}
	if x.r.PathValue("subresource") == "resize" {
		o.SetGeneration(o.GetGeneration() + 1)
	}

	if !x.r.URL.Query().Has("dryRun") {
		err = x.store.update(o)
		if err != nil {
			return err
		}
	}

	x.reply(http.StatusOK, x.view(o))
	return nil
}

// written returns the object that results from an update or a patch.
func written(x *exchange, old client.Object) (client.Object, error) {
	isPatch := x.r.Header.Get("Content-Type") == string(types.StrategicMergePatchType)
	if x.r.Method != http.MethodPut && !isPatch {
		return nil, apierrors.NewMethodNotSupported(x.store.resource, x.r.Method)
	}

	body, err := io.ReadAll(x.r.Body)
	if err != nil {
		return nil, err
	}

	if isPatch {
		original, err := json.Marshal(old)
		if err != nil {
			return nil, err
		}

		body, err = strategicpatch.StrategicMergePatch(original, body, old)
		if err != nil {
			return nil, err
		}
	}

	decoded, err := runtime.Decode(scheme.Codecs.UniversalDeserializer(), body)
	if err != nil {
		return nil, err
	}
	return decoded.(client.Object), nil
}
