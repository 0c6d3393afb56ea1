package celrules

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"

	"k8s.io/apimachinery/pkg/watch"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Transport rewrites the Mooring objects in the API server's responses; see the package comment.
func (e *Enforcer) Transport(next http.RoundTripper) http.RoundTripper { return transport{e, next} }

type transport struct {
	enforcer *Enforcer
	next     http.RoundTripper
}

func (t transport) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.next.RoundTrip(request)
	onlyMetadata := strings.Contains(request.Header.Get("Accept"), "as=PartialObjectMetadata") // no spec, and often no JSON
	if err != nil || response.StatusCode >= http.StatusMultipleChoices || onlyMetadata ||
		!strings.Contains(request.URL.Path, "/apis/"+v1alpha1.GroupName+"/") {
		return response, err
	}
	response.Body = &viewReader{enforcer: t.enforcer, Closer: response.Body, documents: json.NewDecoder(response.Body)}
	response.ContentLength = -1
	response.Header.Del("Content-Length")
	return response, nil
}

// viewReader rewrites one JSON document at a time, so that it also works for a watch.
type viewReader struct {
	io.Closer
	enforcer  *Enforcer
	documents *json.Decoder
	unread    []byte
}

func (v *viewReader) Read(p []byte) (int, error) {
	if len(v.unread) == 0 {
		var document json.RawMessage
		if err := v.documents.Decode(&document); err != nil {
			return 0, err
		}
		rewritten, err := v.enforcer.rewrite(document)
		if err != nil {
			return 0, err
		}
		v.unread = append(rewritten, '\n')
	}

	n := copy(p, v.unread)
	v.unread = v.unread[n:]
	return n, nil
}

// rewrite applies Enforcer.view to each object in a document, which is a single object, a list or a
// watch event.
func (e *Enforcer) rewrite(document []byte) ([]byte, error) {
	var envelope struct {
		APIVersion string            `json:"apiVersion,omitempty"`
		Kind       string            `json:"kind,omitempty"`
		Metadata   json.RawMessage   `json:"metadata,omitempty"`
		Items      []json.RawMessage `json:"items,omitempty"`
		Type       watch.EventType   `json:"type,omitempty"`
		Object     json.RawMessage   `json:"object,omitempty"`
	}
	err := json.Unmarshal(document, &envelope)
	switch {
	case err != nil || envelope.Type == watch.Bookmark:
		return document, err
	case envelope.Object != nil:
		envelope.Object, err = e.rewrite(envelope.Object)
		if err != nil {
			return nil, err
		}
	case len(envelope.Items) > 0:
		for i, item := range envelope.Items {
			envelope.Items[i], err = e.view(strings.TrimSuffix(envelope.Kind, "List"), item)
			if err != nil {
				return nil, err
			}
		}
	default:
		return e.view(envelope.Kind, document)
	}
	return json.Marshal(envelope)
}
