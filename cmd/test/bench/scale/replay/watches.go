package replay

import (
	"net/http"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/streaming"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// A stream is the response to a watch.
type stream struct {
	*exchange
	wanted selection
	events streaming.Encoder
}

// follow serves a watch until its client leaves.
func follow(x *exchange, wanted selection, options metav1.ListOptions) error {
	frames := x.format.StreamSerializer
	s := &stream{x, wanted, streaming.NewEncoder(frames.NewFrameWriter(x.w), frames.Serializer)}
	x.w.Header().Set("Content-Type", x.format.MediaType+";stream=watch")

	version, _ := strconv.Atoi(options.ResourceVersion) // 0 without one
	streamsList := ptr.Deref(options.SendInitialEvents, false)
	if version == 0 || streamsList {
		var existing []client.Object
		existing, version = x.store.snapshot(wanted)
		for _, o := range existing {
			s.send(watch.Added, x.view(o))
		}
	}

	if streamsList {
		err := s.endList(version)
		if err != nil {
			return err
		}
	}

	s.sendChanges(version)
	return nil
}

// endList sends the bookmark that ends a streaming list.
func (s *stream) endList(version int) error {
	empty, err := scheme.Scheme.New(s.store.kind)
	if err != nil {
		return err
	}

	bookmark := empty.(client.Object)
	bookmark.GetObjectKind().SetGroupVersionKind(s.store.kind)
	bookmark.SetResourceVersion(strconv.Itoa(version))
	bookmark.SetAnnotations(map[string]string{metav1.InitialEventsAnnotationKey: "true"})
	s.send(watch.Bookmark, s.view(bookmark))
	return nil
}

func (s *stream) sendChanges(version int) {
	for {
		changes, changed, err := s.store.since(version)
		if err != nil {
			s.send(watch.Error, statusOf(err))
			return
		}

		for _, c := range changes {
			s.sendChange(c)
		}
		version += len(changes)
		s.w.(http.Flusher).Flush()

		select {
		case <-changed:
		case <-s.r.Context().Done():
			return
		}
	}
}

// sendChange reports an object that enters or leaves the selection as added or deleted.
func (s *stream) sendChange(c change) {
	was := s.wanted.has(c.old)
	is := !c.deleted && s.wanted.has(c.object)

	switch {
	case was && is:
		s.send(watch.Modified, s.view(c.object))
	case is:
		s.send(watch.Added, s.view(c.object))
	case was:
		s.send(watch.Deleted, s.view(c.object))
	}
}

func (s *stream) send(kind watch.EventType, o runtime.Object) {
	encoded, err := runtime.Encode(s.format.Serializer, o)
	if err == nil {
		err = s.events.Encode(&metav1.WatchEvent{Type: string(kind), Object: runtime.RawExtension{Raw: encoded}})
	}
	if err != nil {
		panic(http.ErrAbortHandler) // the client must not miss an event and continue
	}
}
