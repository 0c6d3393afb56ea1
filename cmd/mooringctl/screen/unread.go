package screen

import (
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
)

// unknown replaces a value that the agent could not read.
const unknown = "unknown"

// Unread converts an agent's count of unread requests.
func Unread(u *agentpb.Unread) state.Unread {
	return state.Unread{
		Encrypted: u.GetEncrypted(), Compressed: u.GetCompressed(), Textless: u.GetTextless(),
		Paused: u.GetPaused(), Missed: u.GetMissed(),
	}
}

// repliesUnread reports whether a digest includes requests whose replies were not read.
func repliesUnread(digest string, engine state.Engine, u state.Unread) bool {
	compressed := state.DigestUnsampled
	if engine.Wire() == state.WireMongoDB {
		compressed = state.DigestNone
	}
	return digest == state.DigestTLS || digest == compressed && u.Compressed > 0
}

// lowerBound formats a count that may be incomplete.
func lowerBound(v float64, incomplete bool) string {
	switch {
	case !incomplete:
		return units.CompactNumber(v)
	case v == 0:
		return unknown
	}
	return ">=" + units.CompactNumber(v)
}

// gapLines lists what the agent cannot measure for each instance, and how to fix that.
func (f *Frame) gapLines() []string {
	var lines []string
	for _, in := range f.Instances {
		for _, gap := range in.Gaps {
			lines = append(lines, Clean(in.Name+": "+gap.Text), "  "+gap.Remedy)
		}
	}
	return lines
}
