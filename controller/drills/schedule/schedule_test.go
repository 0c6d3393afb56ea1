package schedule

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestWindowForFindsTheLatestStartAndTheNextWindow(t *testing.T) {
	night := v1alpha1.Window{Days: []v1alpha1.Weekday{"Saturday"}, From: "23:00", To: "02:00"}
	at := func(day, hour, minute int) time.Time { return time.Date(2026, 3, day, hour, minute, 0, 0, time.UTC) } // the 1st is a Sunday
	for _, c := range []struct {
		now          time.Time
		length       time.Duration
		latest, next time.Time
	}{
		{at(1, 1, 0), time.Hour, at(1, 1, 0), at(7, 23, 0)},                 // still Saturday's
		{at(1, 1, 1), time.Hour, time.Time{}, at(7, 23, 0)},                 // it would not be over
		{at(7, 22, 59), time.Minute, time.Time{}, at(7, 23, 0)},             // a minute early
		{at(7, 23, 0), 3 * time.Hour, at(7, 23, 0), at(14, 23, 0)},          // all of it
		{at(7, 22, 0), 3*time.Hour + time.Second, time.Time{}, time.Time{}}, // longer than any
		{at(8, 2, 0), time.Second, time.Time{}, at(14, 23, 0)},              // the first moment after it
		{at(4, 12, 0), time.Minute, time.Time{}, at(7, 23, 0)},              // in the middle of the week
	} {
		latest, next, err := windowFor([]v1alpha1.Window{night}, c.now, c.length)
		require.NoError(t, err)
		require.Equal(t, c.latest, latest, "%v for %v", c.now, c.length)
		require.Equal(t, c.next, next, "%v for %v", c.now, c.length)
	}

	_, _, err := windowFor([]v1alpha1.Window{{From: "7", To: "8"}}, at(1, 1, 0), time.Minute)
	require.ErrorContains(t, err, "not a time of day")
}

func TestRunsInheritTheReportFolder(t *testing.T) {
	const folderLabel = "mooring.dev/folder"
	e := &v1alpha1.ChaosExperiment{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{folderLabel: "audit-2026"}}}
	s := &v1alpha1.ChaosSchedule{ObjectMeta: e.ObjectMeta}
	require.Equal(t, e.Labels, newRun(s, "nightly-1").experiment.Labels, "what a schedule makes lies with it")
	for _, none := range []string{"", "other-report-ffffffff.html", "other-report-ffffffff.json"} {
		s.Labels[folderLabel] = none
		require.Empty(t, newRun(s, "nightly-2").experiment.Labels)
	}
}
