package query

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Path is one request on its way through the gateways and shards of a database.
type Path struct {
	// TraceID is empty if the request has no trace context.
	TraceID string `json:"traceID,omitempty"`
	// Steps are sorted by their start.
	Steps []Record `json:"steps"`
	// Unknown has the layers and shards without a record. Their time is unknown, not short.
	Unknown []UnknownStep `json:"unknown,omitempty"`
}

// UnknownStep is a shard, or the gateways, without a record of the request.
type UnknownStep struct {
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

// Place names the gateway or the shard of a record.
func (r Record) Place() string {
	switch {
	case r.Gateway:
		return "gateway " + r.Member
	case r.Shard != "":
		return r.Member + " of shard " + r.Shard
	}
	return r.Member
}

// Span returns the start of the first step, and the time from then to the end of the last.
func (p *Path) Span() (start time.Time, length time.Duration) {
	start = slices.MinFunc(p.Steps, func(a, b Record) int { return a.Start().Compare(b.Start()) }).Start()
	end := slices.MaxFunc(p.Steps, func(a, b Record) int { return a.End().Compare(b.End()) }).End()
	return start, max(end.Sub(start), time.Microsecond)
}

// Summary says in one line where the time went.
func (p *Path) Summary() string {
	var inGateways, most time.Duration
	var slowest string
	spent := map[string]time.Duration{}
	probable := map[string]bool{}
	for _, s := range p.Steps {
		place := s.Place()
		if s.Gateway {
			inGateways = inGateways + s.Duration()
			place = ""
		} else {
			spent[place] += s.Duration()
			if spent[place] > most {
				slowest = place
				most = spent[place]
			}
		}
		probable[place] = probable[place] || s.Probable
	}

	short := func(d time.Duration) time.Duration { return cmp.Or(d.Round(time.Millisecond), d) }
	if probable[slowest] || probable[""] && slowest != "" {
		slowest += " (a probable match)"
	}

	switch {
	case slowest == "":
		return fmt.Sprintf("the gateway took %v; no shard has a record, so the time in the shards is unknown", short(inGateways))
	case inGateways == 0:
		return fmt.Sprintf("%v in %s", short(most), slowest)
	case 2*most < inGateways:
		return fmt.Sprintf("only %v of the gateway's %v were in %s; the rest was in the gateway, the network or other shards",
			short(most), short(inGateways), slowest)
	}
	return fmt.Sprintf("%v of the gateway's %v were in %s", short(most), short(inGateways), slowest)
}
