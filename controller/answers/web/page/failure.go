package page

import (
	"errors"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/controller/api/query"
)

// NotFoundError says what is missing.
type NotFoundError string

func (e NotFoundError) Error() string { return string(e) }

// ErrNotFound does not reveal whether a page is missing or forbidden.
const ErrNotFound NotFoundError = "this object does not exist, or you do not have permission to see it"

// errInvalid is the cause of the errors in a URL that no form has.
var errInvalid = errors.New("invalid address")

// inputError is a wrong input, with the page that has its form.
type inputError struct {
	error
	page Main
}

func statusOf(err error) int {
	_, notFound := errors.AsType[NotFoundError](err)
	switch {
	case notFound:
		return http.StatusNotFound
	case errors.Is(err, query.ErrForbidden), apierrors.IsForbidden(err):
		return http.StatusForbidden
	case errors.Is(err, errInvalid):
		return http.StatusBadRequest
	}
	return http.StatusBadGateway
}

var failureTitles = map[int]string{
	http.StatusNotFound:   "Not found",
	http.StatusForbidden:  "No access to this page",
	http.StatusBadRequest: "Check the address",
	http.StatusBadGateway: "This page cannot be loaded",
}

// Failure returns the page for an error. If the error may pass, the page keeps trying.
func Failure(err error) Main {
	input, ok := errors.AsType[inputError](err)
	if ok {
		return input.page
	}

	status := statusOf(err)
	return Main{
		title:  failureTitles[status],
		status: status,
		static: status != http.StatusBadGateway,
		body: h.Section(h.Class("card failure"),
			h.H1(g.Text(failureTitles[status])),
			h.P(text(sentence(err.Error()))),
			h.P(h.A(h.Href("./"), g.Text("Back to the fleet"))),
		),
	}
}

// invalidInput returns a page with only a form, whose fields say what is wrong.
func invalidInput(title string, form g.Node) Main {
	return Main{
		title:  title,
		status: http.StatusBadRequest,
		static: true,
		body:   g.Group{h.Header(h.Class("title"), h.H1(text(title))), form},
	}
}

// failedInput returns a page with a form, and the reason why its query has failed.
func failedInput(title string, form g.Node, err error) Main {
	m := invalidInput(title, g.Group{form, alert(err.Error())})
	_, rejected := errors.AsType[query.ReplyError](err)
	if !rejected {
		m.status = statusOf(err)
	}
	return m
}

func alert(message string) g.Node {
	return h.P(h.Class("alert"), h.Role("alert"), text(sentence(message)))
}

// emptyInput returns a page with a form that the user has yet to fill in.
func emptyInput(title string, form g.Node, hint string) Main {
	m := invalidInput(title, g.Group{form, empty(hint)})
	m.status = http.StatusOK
	return m
}
