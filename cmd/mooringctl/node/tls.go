package node

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

// tlsNote explains why statement text in TLS connections is incomplete or needs uprobes, or returns "".
func tlsNote(x *agentpb.TLSText) string {
	const subject = "statement text in TLS connections "
	var clients string
	if x.GetNeededBy() != "" {
		clients = " for " + x.GetNeededBy()
	}

	on := x.GetState() == state.TLSTextOn
	sampled := x.GetState() == state.TLSTextSampled
	switch {
	case x == nil || on && clients == "":
		return ""
	case sampled && clients != "":
		return subject + "is sampled with uprobes" + clients
	case sampled:
		return subject + "is sampled"
	case on && strings.Contains(x.GetMethod(), "uprobes"):
		return subject + "is read with uprobes" + clients
	}
	return subject + "is not captured" + clients + ": " + x.GetDetail()
}

// printTLS prints how the instances whose TLS is read are read.
func (c *client) printTLS(in []*agentpb.Instance) error {
	in = slices.DeleteFunc(slices.Clone(in), func(i *agentpb.Instance) bool { return i.GetTlsText().GetMethod() == "" })
	if len(in) == 0 {
		return nil
	}
	fmt.Fprintln(c.out)
	t := screen.Table(c.out, "INSTANCE", "TLS TEXT", "METHOD", "NEEDS UPROBES", "DETAIL")
	for _, i := range in {
		x := i.GetTlsText()
		screen.CleanRow(t, i.GetName(), x.GetState(), x.GetMethod(), x.GetNeededBy(), x.GetDetail())
	}
	return t.Flush()
}
