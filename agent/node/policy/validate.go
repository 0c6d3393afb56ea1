package policy

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/pool"
	"github.com/mooring-dev/mooring/numa"
)

// document is one policy, with its declarations sorted by pod UID.
type document struct {
	// Digest is the digest that the controller sent, followed by agentpb.Partial if declarations were
	// ignored.
	Digest   string           `json:"digest"`
	Declared []state.Declared `json:"declared"`
	// LeftOut has one error message for each ignored declaration.
	LeftOut []string `json:"leftOut,omitempty"`
	// Lines are the thresholds of the node's NodePool. If nil, the agent's defaults apply.
	Lines *pool.Rules `json:"lines,omitempty"`
	// Isolation is nil unless the NodePool has isolation settings.
	Isolation *state.IsolationRules `json:"isolation,omitempty"`
	Gateways  []state.GatewayTexts  `json:"gateways,omitempty"`
	Conflicts []state.PodPolicies   `json:"conflicts,omitempty"`
	Unmatched []string              `json:"unmatched,omitempty"`
}

// coresValues lists the core allocation modes that a policy can request.
var coresValues = []string{string(numa.SharedCores), string(numa.OwnCores), string(numa.OneThread)}

// CoresValues returns the valid values of a declaration's Cores.
func CoresValues() []string { return slices.Clone(coresValues) }

// Ignored explains why a declaration is ignored.
func Ignored(d state.Declared, why error) string {
	return state.Truncate(fmt.Sprintf("pod %q, declared by policy %q, is ignored: %s", d.Namespace+"/"+d.Pod, d.Policy, units.OneLine(why)),
		maxIgnoredText, "")
}

func (p *document) equal(o *document) bool {
	return p != nil && p.Digest == o.Digest && slices.Equal(p.Declared, o.Declared) && slices.Equal(p.LeftOut, o.LeftOut) &&
		reflect.DeepEqual(p.Lines, o.Lines) &&
		reflect.DeepEqual(p.Isolation, o.Isolation) && slices.Equal(p.Gateways, o.Gateways) &&
		reflect.DeepEqual(p.Conflicts, o.Conflicts) && slices.Equal(p.Unmatched, o.Unmatched)
}

// notes returns up to maxIgnoredNotes messages about ignored declarations, and a count of the rest.
func (p *document) notes() []string {
	if more := len(p.LeftOut) - maxIgnoredNotes; more > 0 {
		return append(slices.Clone(p.LeftOut[:maxIgnoredNotes]), fmt.Sprintf("%d more declarations are ignored", more))
	}
	return p.LeftOut
}

// check validates the digest and the size of a policy.
func (p *document) check() error {
	if !madeOf(strings.TrimSuffix(p.Digest, agentpb.Partial), 128, "._:+=-") {
		return errors.New("the digest must be 1 to 128 letters, digits or ._:+=-")
	}
	if n := len(p.Declared) + len(p.LeftOut); n > maxDeclared {
		return fmt.Errorf("it declares %d instances, but the maximum per node is %d", n, maxDeclared)
	}
	return nil
}

// dropInvalid moves invalid declarations from Declared to LeftOut, so that one tenant's mistake does not block
// other tenants. It drops invalid thresholds in the same way.
func (p *document) dropInvalid() {
	uids := map[string]int{}
	names := map[string]int{}
	for _, d := range p.Declared {
		uids[d.PodUID]++
		names[d.Namespace+"/"+d.Pod]++
	}

	p.Declared = slices.DeleteFunc(p.Declared, func(d state.Declared) bool {
		err := checkDeclared(d)
		switch {
		case err != nil:
		case uids[d.PodUID] > 1:
			err = fmt.Errorf("%d declared pods have the same uid %q", uids[d.PodUID], d.PodUID)
		case names[d.Namespace+"/"+d.Pod] > 1:
			err = errors.New("it is declared more than once")
		default:
			return false
		}

		p.LeftOut = append(p.LeftOut, Ignored(d, err))
		return true
	})
	if p.Lines != nil {
		if err := p.Lines.Check(); err != nil || p.Lines.Class == "" {
			p.LeftOut = append(p.LeftOut, state.Truncate(fmt.Sprintf("the thresholds of NodePool %q are ignored: %s", p.Lines.From,
				units.OneLine(cmp.Or(err, errors.New("no density class is specified")))), maxIgnoredText, ""))
			p.Lines = nil
		}
	}

	if err := checkIsolation(p.Isolation); err != nil {
		note := fmt.Sprintf("the isolation settings of NodePool %q are ignored: %v", p.Isolation.NodePool, err)
		p.LeftOut = append(p.LeftOut, state.Truncate(note, maxIgnoredText, ""))
		p.Isolation = nil
	}
	if len(p.LeftOut) > 0 && !strings.HasSuffix(p.Digest, agentpb.Partial) {
		p.Digest += agentpb.Partial
	}
}

// checkDeclared validates one declaration. Names are checked strictly, because they become parts of
// paths and IDs.
func checkDeclared(d state.Declared) error {
	namespace, resource, ok := strings.Cut(d.Policy, "/")
	switch {
	case !isName(d.Namespace):
		return fmt.Errorf("namespace %q is not a DNS name", d.Namespace)
	case !isName(d.Pod):
		return fmt.Errorf("pod name %q is not a DNS name", d.Pod)
	case !madeOf(d.PodUID, 128, "_.-") || strings.HasPrefix(d.PodUID, "."):
		return fmt.Errorf("pod uid %q cannot be part of a path", d.PodUID)
	case d.Container != "" && !isName(d.Container):
		return fmt.Errorf("container name %q is not a DNS name", d.Container)
	case !ok || !isName(namespace) || !isName(resource):
		return fmt.Errorf("policy %q is not namespace/name", d.Policy)
	case !slices.Contains(discovery.Engines(), d.Engine):
		return fmt.Errorf("engine %q must be one of %q", d.Engine, discovery.Engines())
	case d.Gateway != (state.GatewayProcess{}) && !d.Engine.Gateway():
		return fmt.Errorf("engine %q is not a gateway: remove gateway, or use an engine such as %s", d.Engine, state.MySQLGateway)
	case d.Engine.Traits().Generic && (d.Gateway.Executable == "" || d.Gateway.Port == 0):
		return fmt.Errorf("engine %q requires gateway.executable and gateway.port", d.Engine)
	case !slices.Contains(state.Placements(), d.NUMA):
		return fmt.Errorf("numa %q must be one of %q", d.NUMA, state.Placements())
	case !slices.Contains(coresValues, d.Cores) || d.Cores != "" && !d.OneNode():
		return fmt.Errorf("cores %q with numa %q is invalid: cores must be one of %q, and dedicated cores require a single NUMA node",
			d.Cores, d.NUMA, coresValues)
	case !slices.Contains([]string{"", "primary", "replica"}, d.Role):
		return fmt.Errorf("role %q must be primary, replica or empty", d.Role)
	case d.Probe != (state.ProbeSpec{}) && activeprobe.CheckSpec(d.Probe) != nil:
		return fmt.Errorf("probe: %w", activeprobe.CheckSpec(d.Probe))
	case d.Probe.Secret != "" && !isName(d.Probe.Secret):
		return fmt.Errorf("secret name %q is not a DNS name", d.Probe.Secret)
	case len(d.Cluster) > maxCluster || !utf8.ValidString(d.Cluster) || strings.ContainsFunc(d.Cluster, unicode.IsControl):
		return fmt.Errorf("cluster %q is not a name of at most %d bytes", d.Cluster, maxCluster)
	}

	if err := CheckStatements(d.Statements); err != nil {
		return fmt.Errorf("statements: %w", err)
	}
	return checkLimits(d.Limits)
}

// isName reports whether s is a Kubernetes object name (a DNS subdomain).
func isName(s string) bool {
	return madeOf(s, 253, ".-") && s == strings.ToLower(s) && !strings.ContainsAny(s[:1]+s[len(s)-1:], ".-")
}

// madeOf reports whether s is non-empty, within the length limit, and contains only ASCII letters,
// digits and the given extra characters.
func madeOf(s string, longest int, more string) bool {
	return s != "" && len(s) <= longest && !strings.ContainsFunc(s, func(r rune) bool {
		return !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune(more, r))
	})
}

// ParseAudit converts the names of audit classes to a set.
func ParseAudit(names []string) (state.Audit, error) {
	known := state.AuditClasses()
	var set state.Audit
	for _, n := range names {
		class, ok := known[n]
		if !ok {
			return 0, fmt.Errorf("audit class %q must be one of %q", n, slices.Sorted(maps.Keys(known)))
		}
		set |= class
	}
	return set, nil
}

// CheckStatements validates a statements policy.
func CheckStatements(s state.StatementsPolicy) error {
	const longest = 24 * time.Hour
	switch {
	case s.Top < 0 || s.Top > state.MaxTop:
		return fmt.Errorf("top %d must be 0 to %d", s.Top, state.MaxTop)
	case s.Slow < 0 || s.Slow > longest:
		return fmt.Errorf("slow threshold %v must be 0 to %v", s.Slow, longest)
	case s.Audit >= state.AuditAll<<1:
		return fmt.Errorf("audit classes %#x are unknown", uint8(s.Audit))
	}
	return checkRecords(s)
}
