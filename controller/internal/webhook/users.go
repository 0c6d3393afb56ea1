package webhook

import (
	"context"
	"encoding/json"
	"strconv"

	admissionv1 "k8s.io/api/admission/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/internal/requester"
)

// UsersName identifies the webhook that only records users, like Name.
const UsersName = "mooring-users"

// RecordUser remembers the user of a request, and always allows it. It sends no request, so it cannot delay a halt.
func (h *Handler) RecordUser(_ context.Context, q *admissionv1.AdmissionRequest) *admissionv1.AdmissionResponse {
	h.record(q)
	return &admissionv1.AdmissionResponse{Allowed: true}
}

func (h *Handler) record(q *admissionv1.AdmissionRequest) {
	if q.DryRun != nil && *q.DryRun || q.Operation == admissionv1.Update && unchanged(q) {
		return
	}
	was, is := h.decode(q, q.OldObject.Raw), h.decode(q, q.Object.Raw)
	if (was == nil) != (q.Operation == admissionv1.Create) || (is == nil) != (q.Operation == admissionv1.Delete) {
		return
	}
	who := q.UserInfo.Username
	switch {
	case h.fromController(q):
		who = requester.Automatic
	case who == "system:anonymous", who == "system:unsecured": // the latter is the insecure port of old API servers
		who = ""
	case who == requester.Automatic, who == requester.Unknown:
		who = strconv.Quote(who)
	}
	h.requesters.Record(was, is, who)
}

// decode returns nil for an object that is missing or invalid.
func (h *Handler) decode(q *admissionv1.AdmissionRequest, data []byte) client.Object {
	empty, _ := h.kube.Scheme().New(schema.GroupVersionKind(q.Kind))
	o, known := empty.(client.Object)
	if !known || len(data) == 0 || h.Valid != nil && !h.Valid(data) || json.Unmarshal(data, o) != nil {
		return nil
	}
	return o
}
