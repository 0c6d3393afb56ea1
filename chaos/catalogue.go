package chaos

// Tier is the level of kernel support that a kind of fault requires. The agent probes what a node
// supports; see Kind.Needs.
type Tier string

// The tiers.
const (
	// Base works on any supported kernel, including with cgroup v1.
	Base Tier = "base"
	// Packets requires BPF programs on network interfaces, and netem to delay packets.
	Packets Tier = "packets"
	// Uprobes requires BPF uprobes and a kernel without lockdown.
	Uprobes Tier = "uprobes"
	// Unified requires cgroup v2.
	Unified Tier = "unified"
	// Hooks requires BPF programs on kernel functions, which a hardened kernel can forbid.
	Hooks Tier = "hooks"
)

// tiers lists the capabilities that require more than Base.
var tiers = map[string]Tier{
	"net-delay": Packets, "net-loss": Packets, "node-isolate": Packets,
	"memory-pressure": Unified,
	"io-error":        Hooks, "disk-corruption": Hooks, "start-denied": Hooks,
	"clock-skew": Uprobes,
}

// Tier returns the level of kernel support that this kind requires.
func (k Kind) Tier() Tier {
	if t, more := tiers[k.Needs]; more {
		return t
	}
	return Base
}

// Resumable reports whether an experiment can inject the fault again for its remaining time after an
// agent or container restart ends it early.
func (k Kind) Resumable() bool { return k.Lasts() && !k.OutsidePods }

// Lasts reports whether the fault stays active for its duration, rather than being a single action.
func (k Kind) Lasts() bool { return k.Recoverable() && k.Ending != SelfStarting }
