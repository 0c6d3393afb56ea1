package monitoring

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/grafana/grafana-foundation-sdk/go/common"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/heatmap"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
	statpanel "github.com/grafana/grafana-foundation-sdk/go/stat"
	tablepanel "github.com/grafana/grafana-foundation-sdk/go/table"
	"github.com/grafana/grafana-foundation-sdk/go/timeseries"
)

// schemaVersion is the dashboard schema of Grafana 9.0. Later versions migrate it on load.
const schemaVersion = 36

// JSON renders the page for import and for Grafana's sidecar.
func (d Dashboard) JSON() ([]byte, error) {
	//lint:ignore SA1019 Grafana 9 cannot read the second dashboard schema.
	b := dashboard.NewDashboardBuilder(d.Title).Uid(d.UID).Description(d.Description).Tags([]string{"mooring"}).
		Version(1).Tooltip(dashboard.DashboardCursorSyncCrosshair).Refresh("30s").Time("now-1h", "now").Timezone("").
		WithVariable(dashboard.NewDatasourceVariableBuilder("datasource").Label("Data source").Type("prometheus"))
	for _, v := range d.Variables {
		b.WithVariable(v.builder())
	}

	var id uint32
	for _, r := range d.Rows {
		id++
		b.WithRow(dashboard.NewRowBuilder(r.Title).Id(id))
		for _, p := range r.Panels {
			id++
			b.WithPanel(panelBuilder{p, id})
		}
	}

	page, err := b.Build()
	if err != nil {
		return nil, fmt.Errorf("build dashboard %s: %w", d.UID, err)
	}

	// Set these fields directly: the builders have no setters for SchemaVersion and Refresh, and would
	// move the links into a menu.
	page.SchemaVersion = schemaVersion
	page.Links = d.navigation()
	page.Templating.List[0].Refresh = new(dashboard.VariableRefreshOnDashboardLoad)
	text, err := json.MarshalIndent(page, "", " ")
	if err != nil {
		return nil, fmt.Errorf("write dashboard %s: %w", d.UID, err)
	}
	return append(text, '\n'), nil
}

func datasource() common.DataSourceRef {
	return common.DataSourceRef{Type: new("prometheus"), Uid: new("${datasource}")}
}

// navigation links to the other dashboards.
func (d Dashboard) navigation() []dashboard.DashboardLink {
	var links []dashboard.DashboardLink
	for _, l := range []Link{{Title: "Fleet", UID: uidFleet}, toCluster(), toInstance(), toDigest(), toAgent()} {
		if l.UID != d.UID {
			links = append(links, dashboard.DashboardLink{
				Type: dashboard.DashboardLinkTypeLink, Title: l.Title, Url: new("/d/" + l.UID), Icon: "dashboard",
				Tags: []string{}, KeepTime: true, IncludeVars: true,
			})
		}
	}
	return links
}

func (v Variable) builder() *dashboard.QueryVariableBuilder {
	query := fmt.Sprintf("label_values(%s, %s)", v.Metric, v.By)
	b := dashboard.NewQueryVariableBuilder(v.Name).Label(v.Label).Datasource(datasource()).Definition(query).
		Query(dashboard.StringOrMap{Map: map[string]any{"query": query, "refId": v.Name}}).
		Refresh(dashboard.VariableRefreshOnTimeRangeChanged).Sort(dashboard.VariableSortAlphabeticalAsc).
		Multi(v.All).IncludeAll(v.All)
	if v.All {
		// The pattern also matches an absent label.
		b.AllValue(".*").Current(dashboard.VariableOption{
			Selected: new(true),
			Text:     dashboard.StringOrArrayOfString{ArrayOfString: []string{"All"}},
			Value:    dashboard.StringOrArrayOfString{ArrayOfString: []string{"$__all"}},
		})
	}
	return b
}

// panelBuilder implements the SDK's builder interface for a Panel.
type panelBuilder struct {
	Panel
	id uint32
}

func (p panelBuilder) Build() (dashboard.Panel, error) {
	b := dashboard.NewPanelBuilder().Type(string(p.Kind)).Id(p.id).Title(p.Title).Description(p.Description).
		Datasource(datasource()).Span(uint32(p.Width)).Height(uint32(cmp.Or(p.Height, 8))).
		Unit(p.unit()).Min(0)
	for i, query := range p.Queries {
		b.WithTarget(p.target(i, query))
	}
	if p.Unknown {
		b.NoValue("unknown")
	}

	if p.Top != 0 {
		b.Max(p.Top)
	}
	if p.Kind == Table {
		p.addColumns(b)
	}

	panel, err := b.Build()
	if err != nil {
		return panel, err
	}

	defaults := &panel.FieldConfig.Defaults
	defaults.Thresholds = thresholds(p.Steps)
	if p.Link != nil && p.Kind != Table {
		defaults.Links = p.Link.dataLinks("__field.labels")
	}

	panel.Options = p.style(defaults)
	return panel, nil
}

func (p Panel) unit() string { return cmp.Or(p.Unit, "short") }

// style sets the field options of the panel's kind and returns its panel options.
func (p Panel) style(defaults *dashboard.FieldConfig) any {
	switch p.Kind {
	case Lines:
		graph := timeseries.FieldConfig{
			DrawStyle: new(common.GraphDrawStyleLine), LineWidth: new(1.0), FillOpacity: new(8.0),
			ShowPoints: new(common.VisibilityModeNever), SpanNulls: &common.BoolOrFloat64{Bool: new(false)},
			Stacking:        &common.StackingConfig{Mode: new(common.StackingModeNone), Group: new("A")},
			ThresholdsStyle: &common.GraphThresholdsStyleConfig{Mode: common.GraphThresholdsStyleModeOff},
		}
		if p.Stack {
			graph.Stacking.Mode = new(common.StackingModeNormal)
			graph.FillOpacity = new(40.0)
		}

		if len(p.Steps) > 0 {
			graph.ThresholdsStyle.Mode = common.GraphThresholdsStyleModeLine
		}

		defaults.Custom = graph
		defaults.Color = &dashboard.FieldColor{Mode: dashboard.FieldColorModeIdPaletteClassic}
		o := timeseries.NewOptions()
		o.Legend.ShowLegend = true
		o.Legend.DisplayMode = common.LegendDisplayModeTable
		o.Legend.Calcs = []string{"lastNotNull", "max"}
		o.Tooltip.Mode = common.TooltipDisplayModeMulti
		o.Tooltip.Sort = common.SortOrderDescending
		return o
	case Stat:
		defaults.Color = &dashboard.FieldColor{Mode: dashboard.FieldColorModeIdThresholds}
		o := statpanel.NewOptions()
		o.ReduceOptions = common.ReduceDataOptions{Calcs: []string{"lastNotNull"}, Fields: new(""), Values: new(false)}
		o.Orientation = common.VizOrientationAuto
		return o
	case Heat:
		defaults.Color = &dashboard.FieldColor{Mode: dashboard.FieldColorModeIdPaletteClassic}
		o := heatmap.NewOptions()
		o.YAxis = heatmap.YAxisConfig{Unit: new(p.unit()), AxisPlacement: new(common.AxisPlacementLeft)}
		o.RowsFrame = &heatmap.RowsHeatmapOptions{Layout: new(common.HeatmapCellLayoutAuto)}
		o.Color.Mode = new(heatmap.HeatmapColorModeScheme)
		o.Color.Scale = new(heatmap.HeatmapColorScaleExponential)
		o.Tooltip = heatmap.HeatmapTooltip{Mode: common.TooltipDisplayModeSingle, YHistogram: new(false)}
		o.ShowValue = common.VisibilityModeNever
		return o
	}

	defaults.Custom = tablepanel.FieldConfig{Align: common.FieldTextAlignmentAuto, Filterable: new(true)}
	return tablepanel.Options{ShowHeader: true}
}

// thresholds are green below the first step.
func thresholds(steps []Step) *dashboard.ThresholdsConfig {
	list := []dashboard.Threshold{{Color: "green"}}
	for i, s := range steps {
		if i == 0 && s.From < -1e17 {
			list[0].Color = s.Color
			continue
		}
		list = append(list, dashboard.Threshold{Color: s.Color, Value: &s.From})
	}
	return &dashboard.ThresholdsConfig{Mode: dashboard.ThresholdsModeAbsolute, Steps: list}
}

func refID(i int) string { return string(rune('A' + i)) }

func (p Panel) target(i int, query Query) *prometheus.DataqueryBuilder {
	b := prometheus.NewDataqueryBuilder().RefId(refID(i)).Datasource(datasource()).Expr(query.Expr).
		EditorMode(prometheus.QueryEditorModeCode).LegendFormat(query.Legend).Range()
	switch p.Kind {
	case Table:
		b.Format(prometheus.PromQueryFormatTable).Instant().LegendFormat("")
	case Heat:
		b.Format(prometheus.PromQueryFormatHeatmap)
	}
	return b
}

// addColumns joins a table's queries by their labels, and gives the columns their names, units, colors and links.
func (p Panel) addColumns(b *dashboard.PanelBuilder) {
	hidden := map[string]bool{"Time": true}
	names := map[string]string{}
	for _, column := range p.Hide {
		hidden[column] = true
	}

	for i, query := range p.Queries {
		column := "Value #" + refID(i)
		if len(p.Queries) == 1 {
			column = "Value"
		}

		names[column] = query.Legend
		if query.Legend == "" {
			hidden[column] = true
			continue
		}

		properties := []dashboard.DynamicConfigValue{{Id: "unit", Value: query.Unit}}
		if len(query.Steps) > 0 {
			properties = append(properties, dashboard.DynamicConfigValue{Id: "thresholds", Value: thresholds(query.Steps)},
				dashboard.DynamicConfigValue{Id: "custom.displayMode", Value: common.TableCellDisplayModeColorText})
		}
		b.OverrideByName(query.Legend, properties)
	}

	if p.Link != nil {
		for _, variable := range slices.Sorted(maps.Keys(p.Link.Vars)) {
			b.OverrideByName(p.Link.Vars[variable], []dashboard.DynamicConfigValue{{Id: "links", Value: p.Link.dataLinks("__data.fields")}})
		}
	}

	b.Transformations([]dashboard.DataTransformerConfig{
		{Id: "merge", Options: struct{}{}},
		{Id: "organize", Options: map[string]any{"excludeByName": hidden, "indexByName": struct{}{}, "renameByName": names}},
	})
}

// dataLinks returns the link with its variables filled from the labels in scope.
func (l Link) dataLinks(scope string) []dashboard.DashboardLink {
	query := []string{"${datasource:queryparam}", "${__url_time_range}"}
	for _, variable := range slices.Sorted(maps.Keys(l.Vars)) {
		query = append(query, fmt.Sprintf("var-%s=${%s.%s:percentencode}", variable, scope, l.Vars[variable]))
	}
	url := "/d/" + l.UID + "?" + strings.Join(query, "&")
	return []dashboard.DashboardLink{{Type: dashboard.DashboardLinkTypeLink, Title: "Open " + l.Title, Url: &url, Tags: []string{}}}
}
