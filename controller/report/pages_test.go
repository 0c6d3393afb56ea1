package report_test

import (
	"github.com/mooring-dev/mooring/controller/answers/web/document"
	"github.com/mooring-dev/mooring/controller/report"
)

func init() {
	report.Pages.Experiment = document.WriteExperiment
	report.Pages.Workflow = document.WriteWorkflow
	report.Pages.Beside = document.Beside
}
