package faultspec

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestWindowWarning(t *testing.T) {
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	evening := []v1alpha1.Window{{From: "22:00", To: "23:00"}}
	saturdayNight := []v1alpha1.Window{{Days: []v1alpha1.Weekday{"Saturday"}, From: "23:00", To: "02:00"}}
	for name, c := range map[string]struct {
		schedule string
		deadline crdtypes.Duration
		windows  []v1alpha1.Window
		warns    bool
	}{
		"no windows":                   {"0 3 * * *", "5m", nil, false},
		"outside":                      {"0 3 * * *", "5m", evening, true},
		"inside":                       {"0 22 * * *", "5m", evening, false},
		"waits for the window":         {"0 3 * * *", "20h", evening, false},
		"deadline ends at the opening": {"55 21 * * *", "5m", evening, true},
		"finishes at the closing":      {"50 22 * * *", "5m", evening, false},
		"finishes too late":            {"51 22 * * *", "5m", evening, true},
		"window is too short":          {"* * * * *", "5m", []v1alpha1.Window{{From: "22:00", To: "22:09"}}, true},
		"after midnight":               {"0 1 * * 0", "5m", saturdayNight, false},
		"wrong day":                    {"0 1 * * 6", "5m", saturdayNight, true},
		"only in some months":          {"0 23 1 * *", "5m", saturdayNight, false},
		"second window":                {"0 22 * * *", "5m", append(saturdayNight, evening...), false},
		"invalid":                      {"0 99 * * *", "5m", evening, false},
	} {
		s := &v1alpha1.ChaosScheduleSpec{Schedule: c.schedule, TimeZone: "Asia/Tokyo", StartingDeadline: &c.deadline, Windows: c.windows}
		require.Equal(t, c.warns, WindowWarning(s, now, 10*time.Minute) != "", name)
	}
}
