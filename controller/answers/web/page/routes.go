package page

import (
	"cmp"
	"context"
	"net/url"
	"regexp"
	"strings"
	"time"
)

// route is one kind of page.
type route struct {
	// pattern is the path. A segment in braces is a part, which must have the form in partForms.
	pattern string
	page    func(Source, context.Context, request) (Main, error)
	// menu is the page's label in the navigation bar, if it has one.
	menu string
	// needs hides that label from the users who cannot open the page.
	needs Access
}

// routes are those of the controller and of kubectl mooring ui, in the order of the navigation bar.
func routes() []route {
	return []route{
		{pattern: "/", page: Source.fleetPage, menu: "Fleet"},
		{pattern: "/databases/{namespace}/{database}", page: Source.databasePage},
		{pattern: "/databases/{namespace}/{database}/statements/{digest}", page: Source.databasePage},
		{pattern: "/databases/{namespace}/{database}/indexes", page: Source.indexPlanPage},
		{pattern: "/databases/{namespace}/{database}/compare", page: Source.comparisonPage},

		{pattern: "/instances/{namespace}/{pod}", page: Source.instancePage},
		{pattern: "/instances/{namespace}/{pod}/statements/{digest}", page: Source.instancePage},
		{pattern: "/instances/{namespace}/{pod}/compare", page: Source.comparisonPage},
		{pattern: "/instances/{namespace}/{pod}/numa", page: Source.numaPage},

		{pattern: "/inspection", page: Source.inspectionPage, menu: "Inspection"},
		{pattern: "/capacity", page: Source.capacityPage, menu: "Capacity"},
		{pattern: "/capacity/fit", page: Source.fitPage},
		{pattern: "/capacity/loss", page: Source.lossPage},
		{pattern: "/records", page: Source.recordsPage, menu: "Records"},

		{pattern: "/nodes", page: Source.nodesPage, menu: "Nodes", needs: SeesNodes},
		{pattern: "/nodes/{node}", page: Source.nodePage},

		{pattern: "/experiments", page: Source.experimentsPage, menu: "Experiments", needs: SeesDrills},
		{pattern: "/experiments/{namespace}/{name}", page: Source.experimentPage},
		{pattern: "/reports", page: Source.reportsPage, menu: "Reports", needs: SeesDrills},
		{pattern: "/reports/{namespace}/{name}/{format}", page: Source.experimentReport},
		{pattern: "/reports/{namespace}/{name}/beside/{other}", page: Source.twoRunsPage},
		{pattern: "/drills/{namespace}/{name}/{format}", page: Source.workflowReport},
	}
}

var objectName = regexp.MustCompile(`^[a-z0-9.-]{1,253}$`)

var partForms = map[string]*regexp.Regexp{
	"namespace": regexp.MustCompile(`^[a-z0-9-]{1,63}$`),
	"database":  regexp.MustCompile(`^[\w.-]{1,253}$`),
	"digest":    regexp.MustCompile(`^[\w-]{1,64}$`),
	"format":    regexp.MustCompile(`^(html|json)$`),
	"pod":       objectName,
	"node":      objectName,
	"name":      objectName,
	"other":     objectName,
}

// request is an address that matches a route.
type request struct {
	// path is relative to the fleet page.
	path  string
	parts map[string]string
	query url.Values
	// now has the zone in which the page shows times.
	now time.Time
	// list is the prefix of the parameters that page and sort a list, if the page has several.
	list string
}

// part returns "" if the route has no such part.
func (r request) part(name string) string { return r.parts[name] }

// address returns the page's own, with some parameters replaced. An empty value removes one.
func (r request) address(changes map[string]string) string {
	parameters := map[string]string{}
	for name := range r.query {
		parameters[name] = r.query.Get(name)
	}
	for name, value := range changes {
		parameters[name] = value
	}
	return withQuery(cmp.Or(r.path, "./"), parameters)
}

func match(u *url.URL) (route, request, bool) {
	path := strings.TrimSuffix(strings.TrimPrefix(u.Path, "/"), "/")
	for _, candidate := range routes() {
		parts, ok := candidate.partsOf(path)
		if ok {
			r := request{
				path:  path,
				parts: parts,
				query: u.Query(),
			}
			return candidate, r, true
		}
	}
	return route{}, request{}, false
}

func (x route) partsOf(path string) (map[string]string, bool) {
	wanted := strings.Split(x.pattern[1:], "/")
	segments := strings.Split(path, "/")
	if len(segments) != len(wanted) {
		return nil, false
	}

	parts := map[string]string{}
	for i, segment := range segments {
		name := strings.Trim(wanted[i], "{}")
		switch {
		case name == wanted[i] && name == segment:
		case name != wanted[i] && partForms[name].MatchString(segment):
			parts[name] = segment
		default:
			return nil, false
		}
	}
	return parts, true
}

// NamespaceOf returns the namespace that a page shows, or "" for all.
func NamespaceOf(u *url.URL) string {
	_, r, _ := match(u)
	return cmp.Or(r.part("namespace"), newForm(u.Query()).name("namespace"))
}
