package query

// Readiness says whether a database can run a template.
type Readiness string

// The values, in the order in which a list shows them.
const (
	// Runnable means that the template has passed the checks of a dry run.
	Runnable Readiness = "yes"
	// NotNow means that the obstacle can clear by itself.
	NotNow Readiness = "not now"
	// NotChecked means that the result depends on parameters, or could not be determined.
	NotChecked  Readiness = "unknown"
	NotRunnable Readiness = "no"
)

// TemplateCheck is one entry of the reply to a query of type Templates.
type TemplateCheck struct {
	Name     string    `json:"name"`
	Runnable Readiness `json:"runnable"`
	Reason   string    `json:"reason,omitempty"`
}
