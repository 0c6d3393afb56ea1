package replay

import (
	"errors"
	"net/http"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// An exchange is a request, and the format in which its client wants the response.
type exchange struct {
	w     http.ResponseWriter
	r     *http.Request
	store *Store

	format       runtime.SerializerInfo
	onlyMetadata bool
}

func newExchange(w http.ResponseWriter, r *http.Request, store *Store) *exchange {
	accepted := r.Header.Get("Accept")
	mediaType := runtime.ContentTypeJSON
	if strings.HasPrefix(accepted, runtime.ContentTypeProtobuf) {
		mediaType = runtime.ContentTypeProtobuf
	}

	format, _ := runtime.SerializerInfoForMediaType(scheme.Codecs.SupportedMediaTypes(), mediaType) // the scheme has both
	return &exchange{w: w, r: r, store: store, format: format, onlyMetadata: strings.Contains(accepted, "as=PartialObjectMetadata")}
}

// view returns as much of an object as the client wants.
func (x *exchange) view(o client.Object) runtime.Object {
	if !x.onlyMetadata {
		return o
	}

	partial := meta.AsPartialObjectMetadata(o)
	partial.SetGroupVersionKind(metav1.SchemeGroupVersion.WithKind("PartialObjectMetadata"))
	return partial
}

func (x *exchange) reply(code int, o runtime.Object) {
	x.w.Header().Set("Content-Type", x.format.MediaType)
	x.w.WriteHeader(code)
	_ = x.format.Serializer.Encode(o, x.w) // it fails only if the client has left
}

func (x *exchange) fail(err error) {
	status := statusOf(err)
	x.reply(int(status.Code), status)
}

func statusOf(err error) *metav1.Status {
	known, ok := errors.AsType[*apierrors.StatusError](err)
	if !ok {
		known = apierrors.NewBadRequest(err.Error())
	}

	status := known.Status()
	status.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Status"}
	return &status
}
