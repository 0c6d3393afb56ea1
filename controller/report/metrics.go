package report

import (
	"github.com/mooring-dev/mooring/agent/agentpb"
	"github.com/mooring-dev/mooring/agent/soak"
)

// Reports use the measurement types of package soak.
type (
	Figure   = soak.Figure
	Figures  = soak.Figures
	Step     = soak.Step
	Measured = soak.Measured
)

// The metrics, which package soak describes.
const (
	Rate            = soak.Rate
	P50             = soak.P50
	P99             = soak.P99
	Errors          = soak.Errors
	Lag             = soak.Lag
	CPU             = soak.CPU
	MemoryInUse     = soak.MemoryInUse
	Connections     = soak.Connections
	Waiting         = soak.Waiting
	ErrorsSeen      = soak.ErrorsSeen
	OldestRunning   = soak.OldestRunning
	RoundTrip       = soak.RoundTrip
	Retransmissions = soak.Retransmissions
	RemoteClients   = soak.RemoteClients
	Load            = soak.Load
	DiskReads       = soak.DiskReads
	Abandoned       = soak.Abandoned
	Resets          = soak.Resets
	FailedConnects  = soak.FailedConnects
)

// Steps calls [soak.Steps].
func Steps(h *agentpb.HistoryReply) []Measured { return soak.Steps(h) }

func number(v float64) string  { return soak.FormatNumber(v) }
func seconds(v float64) string { return soak.FormatSeconds(v) }
