package agent

import (
	"github.com/mooring-dev/mooring/agent/change"
	"github.com/mooring-dev/mooring/bpf"
)

// clockHandler carries out changes of class Clock. A rule needs no pre-image: without its probes
// the clock is right.
type clockHandler struct{ *bpf.ClockFaults }

func (h clockHandler) Prepare(c *change.Change) error { return h.Check(*c.Clock) }

func (h clockHandler) Apply(c change.Change) error { return h.Set(*c.Clock) }

func (h clockHandler) Revert(c change.Change) error { return h.Remove(*c.Clock) }
