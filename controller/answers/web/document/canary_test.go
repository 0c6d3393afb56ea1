package document

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTimelineLabelsStayOnThePage(t *testing.T) {
	noon := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	s := timeScale{origin: noon, from: noon, to: noon.Add(241 * time.Second)}

	for after, want := range map[time.Duration]string{3 * time.Minute: `"middle">+3 min`, 4 * time.Minute: `"end">+4 min`} {
		var label strings.Builder
		require.NoError(t, s.label(noon.Add(after)).Render(&label))
		require.Contains(t, label.String(), "text-anchor="+want)
	}
}
