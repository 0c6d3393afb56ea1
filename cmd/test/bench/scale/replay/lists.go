package replay

import (
	"net/http"
	"strconv"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// A listing is what a client has yet to read of one snapshot.
type listing struct {
	objects []client.Object
	version int
}

// collection lists or watches objects.
func (s *Server) collection(x *exchange) error {
	if x.r.Method != http.MethodGet {
		return apierrors.NewMethodNotSupported(x.store.resource, x.r.Method)
	}

	var options metav1.ListOptions
	err := scheme.ParameterCodec.DecodeParameters(x.r.URL.Query(), x.store.kind.GroupVersion(), &options)
	if err != nil {
		return err
	}

	wanted := selection{namespace: x.r.PathValue("namespace")}
	wanted.labels, err = labels.Parse(options.LabelSelector)
	if err != nil {
		return err
	}

	wanted.fields, err = fields.ParseSelector(options.FieldSelector)
	if err != nil {
		return err
	}

	if options.Watch {
		return follow(x, wanted, options)
	}
	return s.list(x, wanted, options)
}

func (s *Server) list(x *exchange, wanted selection, options metav1.ListOptions) error {
	var page listing
	if options.Continue == "" {
		page.objects, page.version = x.store.snapshot(wanted)
	} else {
		rest, found := s.continued.LoadAndDelete(options.Continue)
		if !found {
			return apierrors.NewResourceExpired("the continue token has expired")
		}
		page = rest.(listing)
	}

	// With version 0, kube-apiserver answers from its watch cache and ignores the limit.
	token := ""
	limit := int(options.Limit)
	if options.ResourceVersion != "0" && limit > 0 && limit < len(page.objects) {
		token = strconv.FormatInt(s.tokens.Add(1), 10)
		s.continued.Store(token, listing{page.objects[limit:], page.version})
		page.objects = page.objects[:limit]
	}

	list, err := listOf(x, page.objects)
	if err != nil {
		return err
	}

	list.SetResourceVersion(strconv.Itoa(page.version))
	list.SetContinue(token)
	x.reply(http.StatusOK, list)
	return nil
}

func listOf(x *exchange, objects []client.Object) (client.ObjectList, error) {
	kind := x.store.kind.GroupVersion().WithKind(x.store.kind.Kind + "List")
	list, err := scheme.Scheme.New(kind)
	if err != nil {
		return nil, err
	}

	if x.onlyMetadata {
		kind = metav1.SchemeGroupVersion.WithKind("PartialObjectMetadataList")
		list = &metav1.PartialObjectMetadataList{}
	}
	list.GetObjectKind().SetGroupVersionKind(kind)

	items := make([]runtime.Object, len(objects))
	for i, o := range objects {
		items[i] = x.view(o)
	}
	return list.(client.ObjectList), meta.SetList(list, items)
}
