package incidents

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

// Statistics is active.Prober.Statistics.
type Statistics func(id string, e state.Engine, text string) (lines []string, measured bool)

// notAboutCost has the kinds whose statement is not named for the work that it does.
var notAboutCost = []string{
	explain.KindLock, explain.KindTransaction, explain.KindErrors, explain.KindLogin, explain.KindDrop, explain.KindPrivilege,
	explain.KindIdle, explain.KindCommit, explain.KindDeadlock, explain.KindNetwork, explain.KindStanding,
	explain.KindSensitive,
}

// statistics is what the server has reported about a digest.
type statistics struct {
	digest   string
	lines    []string
	measured bool
}

func (m *Monitor) statisticsOf(f *explain.Finding, h *trendbook.History) statistics {
	s := statistics{digest: f.Digest}
	if m.Statistics != nil && f.Digest != "" && f.Until.IsZero() && !slices.Contains(notAboutCost, f.Kind) {
		s.lines, s.measured = m.Statistics(h.ID, state.Engine(h.Engine), h.Texts[f.Digest])
	}
	return s
}

func (s statistics) addTo(f *explain.Finding) {
	if s.lines != nil && s.digest == f.Digest {
		f.Statistics = s.lines
	}
}

// AddStatistics adds the server's statistics to the ongoing findings about a statement.
func (m *Monitor) AddStatistics(findings []explain.Finding, h *trendbook.History) {
	for i := range findings {
		m.statisticsOf(&findings[i], h).addTo(&findings[i])
	}
}

// recordStatistics keeps an incident's first measurement, because a later one can include calls after the fix.
func (m *Monitor) recordStatistics(e episodes, h *trendbook.History, now time.Time) {
	for i := range e {
		in := &e[i]
		if !in.Seen.Equal(now) {
			continue
		}
		if s := m.statisticsOf(&in.Finding, h); s.lines != nil && (!in.statistics.measured || s.digest != in.statistics.digest) {
			in.statistics = s
		}
		in.statistics.addTo(&in.Finding)
	}
}
