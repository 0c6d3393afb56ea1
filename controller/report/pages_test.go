package report_test

import (
	"testing"

	"github.com/mooring-dev/mooring/controller/answers/web/document"
	"github.com/mooring-dev/mooring/controller/report"
)

func TestMain(m *testing.M) {
	report.Pages.Experiment = document.WriteExperiment
	report.Pages.Workflow = document.WriteWorkflow
	report.Pages.Beside = document.Beside

	m.Run()
}
