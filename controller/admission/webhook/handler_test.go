package webhook

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestStrangeRequestsAreNotAnswered(t *testing.T) {
	reviews := &Handler{busy: make(chan struct{}, 1)}
	var registrar Registrar
	registrar.current.Store(&credentials{path: "/here"})
	h := registrar.Protect(reviews)
	for _, body := range []string{"", "{}", "[]", `{"request": 5}`} {
		out := httptest.NewRecorder()
		h.ServeHTTP(out, httptest.NewRequest(http.MethodPost, "/here", bytes.NewReader([]byte(body))))
		require.Equal(t, http.StatusBadRequest, out.Code, body)
	}

	out := httptest.NewRecorder()
	h.ServeHTTP(out, httptest.NewRequest(http.MethodPost, "/", nil))
	require.Equal(t, http.StatusNotFound, out.Code, "only the API server knows where to ask")
	reviews.busy <- struct{}{}
	out = httptest.NewRecorder()
	h.ServeHTTP(out, httptest.NewRequest(http.MethodPost, "/here", nil))
	require.Equal(t, http.StatusServiceUnavailable, out.Code)
}
