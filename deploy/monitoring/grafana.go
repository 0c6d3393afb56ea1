package monitoring

// These types describe what a dashboard shows. render.go builds it with the Grafana Foundation SDK.

// Dashboard is a Grafana dashboard.
type Dashboard struct {
	UID, Title, Description string
	Variables               []Variable
	Rows                    []Row
}

// Variable is a dashboard variable whose values come from Prometheus. All allows selecting several or
// all values.
type Variable struct {
	Name, Label string
	// The variable takes the values of the label By in the series Metric.
	Metric, By string
	All        bool
}

// Row is a group of panels under one title.
type Row struct {
	Title  string
	Panels []Panel
}

// Kind is a type of panel that comes with Grafana.
type Kind string

// The kinds in use.
const (
	Lines Kind = "timeseries"
	Stat  Kind = "stat"
	Table Kind = "table"
	Heat  Kind = "heatmap"
)

// Panel is one visualization on a dashboard.
type Panel struct {
	Title, Description string
	Kind               Kind
	Unit               string
	Queries            []Query
	// Width and Height are in grid units. A dashboard is 24 units wide, and Height defaults to 8.
	Width, Height int
	// Steps are the color thresholds.
	Steps []Step
	// Top is the maximum of the axis, or 0 for automatic scaling.
	Top   float64
	Stack bool
	// Link is the dashboard that opens when the user clicks a value. It receives the value's labels.
	Link *Link
	// Hide lists columns of a table that are not shown.
	Hide []string
	// Unknown shows a missing value as "unknown".
	Unknown bool
}

// Query is a PromQL expression. In a table, Legend is the column's title.
type Query struct {
	Expr, Legend string
	// Unit is the unit of a table column.
	Unit string
	// Steps are the color thresholds of a table column.
	Steps []Step
}

// Step is a threshold: values of From or more get Color.
type Step struct {
	From  float64
	Color string
}

// Link points to another Mooring dashboard. Vars maps that dashboard's variables to the labels that
// provide their values.
type Link struct {
	Title, UID string
	Vars       map[string]string
}

// lowerIsBetter returns thresholds for a value where lower is better.
func lowerIsBetter(orange, red float64) []Step { return []Step{{orange, "orange"}, {red, "red"}} }

// higherIsBetter returns thresholds for a value where higher is better.
func higherIsBetter(orange, green float64) []Step {
	return []Step{{-1e18, "red"}, {orange, "orange"}, {green, "green"}}
}

// exactlyOne returns thresholds for a count that should be 1. Zero is orange, and two or more is red.
func exactlyOne() []Step { return []Step{{-1e18, "orange"}, {1, "green"}, {2, "red"}} }

// Selectors for the instances, agents and digests that the dashboard variables choose.
const (
	chosen       = `node=~"$node",namespace=~"$namespace",instance=~"$instance"`
	chosenAgent  = `instance=~"$agent"`
	chosenDigest = chosen + `,digest=~"$digest"`
	window       = "$__rate_interval"
)

// members limits an expression to the chosen clusters.
func members(expr string) string {
	return "(" + expr + ") and on (" + byInstance + ") " + clusterInfo + `{cluster=~"$cluster"}`
}

func lines(title, unit string, width int, queries ...Query) Panel {
	return Panel{Title: title, Kind: Lines, Unit: unit, Width: width, Queries: queries}
}

func stat(title, unit string, width int, expr string, steps ...Step) Panel {
	return Panel{Title: title, Kind: Stat, Unit: unit, Width: width, Height: 4, Queries: []Query{{Expr: expr}}, Steps: steps}
}

func q(expr, legend string) Query { return Query{Expr: expr, Legend: legend} }

func (p Panel) about(text string) Panel        { p.Description = text; return p }
func (p Panel) stacked() Panel                 { p.Stack = true; return p }
func (p Panel) upTo(top float64) Panel         { p.Top = top; return p }
func (p Panel) limits(steps []Step) Panel      { p.Steps = steps; return p }
func (p Panel) linked(to Link) Panel           { p.Link = &to; return p }
func (p Panel) hiding(columns ...string) Panel { p.Hide = columns; return p }
func (p Panel) orUnknown() Panel               { p.Unknown = true; return p }
func (p Panel) tall(height int) Panel          { p.Height = height; return p }
func table(title string, width int, queries ...Query) Panel {
	return Panel{Title: title, Kind: Table, Width: width, Queries: queries}
}

func column(expr, name, unit string, steps ...Step) Query {
	return Query{Expr: expr, Legend: name, Unit: unit, Steps: steps}
}

// Links between dashboards. Instance IDs and recorded cluster names include the namespace, so the links
// omit it. Use only labels that the series has: otherwise Grafana passes the unexpanded placeholder.
func toCluster() Link { return Link{"Cluster", uidCluster, map[string]string{"cluster": "cluster"}} }
func toInstance() Link {
	return Link{"Instance", uidInstance, map[string]string{"instance": "instance"}}
}
func toDigest() Link {
	return Link{"Digest", uidDigest, map[string]string{"instance": "instance", "digest": "digest"}}
}
func toAgent() Link { return Link{"Agent", uidAgents, map[string]string{"agent": "instance"}} }

// These UIDs must never change, because users' bookmarks and links contain them.
const (
	uidFleet    = "mooring-fleet"
	uidCluster  = "mooring-cluster"
	uidInstance = "mooring-instance"
	uidDigest   = "mooring-digest"
	uidAgents   = "mooring-agents"
)

// Dashboards returns all dashboards, from the overview to the details.
func Dashboards() []Dashboard {
	return []Dashboard{fleetPage(), clusterPage(), instancePage(), digestPage(), agentsPage()}
}

// locationVariables returns the node and namespace variables, which filter the instances.
func locationVariables() []Variable {
	return []Variable{
		{Name: "node", Label: "Node", Metric: "mooring_instance_info", By: "node", All: true},
		{Name: "namespace", Label: "Namespace", Metric: `mooring_instance_info{node=~"$node"}`, By: "namespace", All: true},
	}
}
